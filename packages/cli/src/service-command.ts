/**
 * The program with which the daemon runs a `service` command for the API and the console. It is a client of the daemon, like the
 * shell, so that no planning blocks the daemon. It reads the request from standard input, and writes one line of JSON while it
 * waits for its turn, when a procedure or job has started, and when the command has ended.
 */
import process from 'node:process';
import { json } from 'node:stream/consumers';
import type { ActionProgress, ServiceCommand, ServiceCommandReport } from '@systole/api';
import type { SeenService } from '@systole/services/definition/concurrent-edit';
import { equivalentCommand } from '@systole/services/definition/equivalents';
import type { Definition } from '@systole/services/definition/options';
import { deploy } from './commands/service/deploy.ts';
import { run } from './commands/service/jobs.ts';
import { expectedMatch, matchDefinition } from './commands/service/match.ts';
import { publishFiles } from './commands/service/publish.ts';
import { remove } from './commands/service/remove.ts';
import { Context } from './shell/context.ts';
import { expectedFailure } from './shell/failure.ts';
import { readOptions } from './shell/options.ts';
import { terminal } from './shell/terminal.ts';

type Input = ServiceCommand & {
  readonly definition?: Definition;
  readonly seen?: SeenService;
  readonly socket: string;
};

const {
  verb,
  name,
  definition = {},
  seen,
  release,
  reviewed,
  isDryRun = false,
  isForced = false,
  socket,
} = (await json(process.stdin)) as Input;

let text = '';
let match: ServiceCommandReport['match'];
let digests: ServiceCommandReport['digests'];
const captured = {
  ...terminal,
  isInteractive: false,
  isTerminal: false,
  out: (part: string) => void (text += part),
  error: () => undefined,
};
const context = new Context({ ...readOptions([]).options, isForced, isDryRun }, captured, socket);

const write = (line: object): void => terminal.out(`${JSON.stringify(line)}\n`);

const report = (hasEnded: boolean, progress?: ActionProgress): void =>
  write({
    ok: true,
    value: {
      hasEnded,
      text: text.trimEnd(),
      remarks: context.remarks,
      steps: context.steps,
      match,
      digests,
      ...progress,
    },
  });

const commands: Readonly<Record<Input['verb'], () => Promise<void>>> = {
  deploy: () => deploy(context, [name, ...Object.entries(release ?? {}).map(([key, value]) => `--${key}=${value}`)]),
  publish: async () => void (digests = await publishFiles(context, { name, reviewed })),
  run: () => run(context, name, () => report(false)),
  remove: () => remove(context, name),
  match: async () => {
    const { configuration } = await context.client.cib();
    match = expectedMatch(configuration, name, definition);
    const command = equivalentCommand(configuration, name, definition);
    const { action, differences, text: answer } = await matchDefinition(context, name, definition, command, seen);
    [text, match] = [answer, { action, differences }];
  },
};

try {
  context.onProcedure = (runId) => report(false, { runId });
  context.onWait = (waitsFor) => report(false, { waitsFor });
  await commands[verb]();
  report(true);
} catch (error) {
  const { code, message, details } = expectedFailure(error);
  write({ ok: false, code: code === 'usage' ? 'invalid' : code, message, details });
}
