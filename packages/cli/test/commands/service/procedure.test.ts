/** Ctrl-C during a `service` command. The daemon is a fake that rolls back as soon as it is asked to. */
import process from 'node:process';
import { type Procedure, withProcedure } from '@systole/cib';
import { newProcedure, progressOf, withProgress } from '@systole/procedures/driven-record';
import { expect, test, vi } from 'vitest';
import { cluster, factsOf, fence } from '../../../../status/test/resilience-support.ts';
import { runService } from '../../../src/commands/service/command.ts';
import { Context } from '../../../src/shell/context.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { quietTerminal } from '../../support.ts';

test('an interrupted command that was rolled back has failed, and its outcome is not unknown', async () => {
  const cib = cluster([fence]);
  const claim = { kind: 'example', node: 'n1', command: 'apply', input: {} };
  let procedure: Procedure | undefined;
  const client = {
    cib: () => (procedure === undefined ? cib : withProcedure(cib, procedure)),
    status: () => ({
      ...factsOf(cib).report,
      procedure,
      quorate: true,
      cibVersion: '0.0.0',
      transition: { state: 'idle' },
    }),
    getNetwork: () => ({}),
    request: () =>
      Promise.resolve({
        results: [{ messages: [], plan: { work: { type: 'procedure', claim, report: { verb: 'changed' } } } }],
      }),
    startProcedure: ({ runId }: { readonly runId: string }) => {
      procedure = newProcedure(claim, { runId, user: 'root', holder: 'n1' }, Date.now());
      process.emit('SIGINT');
    },
    controlProcedure: () => {
      const begun = procedure ?? expect.unreachable();
      const progress = progressOf(begun) ?? expect.unreachable();
      procedure = withProgress(begun, {
        ...progress,
        hasEnded: true,
        isCancelled: true,
        rollback: { cause: 'cancelled', undone: 0 },
      });
    },
  };
  const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
  vi.spyOn(context, 'client', 'get').mockReturnValue(client as unknown as Context['client']);
  await expect(
    runService(context, { verb: 'set', name: 'web', definition: {}, commandLine: 'apply' }),
  ).rejects.toMatchObject({
    code: 'failed',
    message: 'interrupted\nweb was not changed.',
  });
});
