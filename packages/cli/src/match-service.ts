/**
 * The program with which the daemon serves `POST /v1/services/definition`. It runs the code of `systole apply` as a client of the
 * daemon, so that no planning blocks the daemon. It reads the request from standard input, and writes one line as its answer.
 */
import process from 'node:process';
import { json } from 'node:stream/consumers';
import type { ServiceMatch, ServiceMatchRequest } from '@systole/api';
import type { Definition } from '@systole/services/definition/options';
import { matchDefinition } from './commands/service/match.ts';
import { Context } from './shell/context.ts';
import { expectedFailure } from './shell/failure.ts';
import { readOptions } from './shell/options.ts';
import { terminal } from './shell/terminal.ts';

type Input = ServiceMatchRequest & { readonly definition: Definition; readonly socket: string };

const { name, definition, isDryRun = false, isForced = false, socket } = (await json(process.stdin)) as Input;
const silent = { ...terminal, isInteractive: false, isTerminal: false, error: () => undefined };
const contextFor = (dryRun: boolean): Context =>
  new Context({ ...readOptions([]).options, isForced, isDryRun: dryRun }, silent, socket);

let hasAnswered = false;

function answer(line: object): void {
  if (!hasAnswered) terminal.out(`${JSON.stringify(line)}\n`);
  hasAnswered = true;
}

try {
  const preview = contextFor(true);
  const { action, differences } = await matchDefinition(preview, name, definition, '');
  const value: ServiceMatch = { action, differences, remarks: preview.remarks };
  if (!isDryRun && action !== 'unchanged') {
    const context = contextFor(false);
    // From then on, the procedure's outcome reports a failure.
    context.onProcedure = (runId) => answer({ ok: true, value: { ...value, runId } });
    await matchDefinition(context, name, definition, `service ${action === 'added' ? 'add' : 'set'} ${name} (API)`);
  }
  answer({ ok: true, value });
} catch (error) {
  const { code, message, details } = expectedFailure(error);
  answer({ ok: false, code: code === 'usage' ? 'invalid' : code, message, details });
}
