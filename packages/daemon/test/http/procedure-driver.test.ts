import { diff, withProcedure } from '@systole/cib';
import type { Logger } from '@systole/linux/system/log';
import { progressOf, withProgress } from '@systole/procedures/driven-record';
import type { Task } from '@systole/procedures/task';
import { expect, test, vi } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { procedureDriver } from '../../src/startup/procedure-driver.ts';
import { OneNode } from './one-node.ts';

/** Runs a procedure until it ends or fails. */
async function driven(kind: string, input: unknown, ...failing: readonly string[]) {
  const one = new OneNode();
  const executed: string[] = [];
  const execute = ({ name }: Task): Promise<string> => {
    executed.push(name.replace('postgresql-', ''));
    return failing.includes(executed.at(-1) ?? '')
      ? Promise.reject(new Error(`${name} failed`))
      : Promise.resolve('null');
  };
  const warn = vi.fn<Logger['warn']>();
  const driver = procedureDriver(one.backend, { execute }, { warn });
  const common = { runId: 'a', node: 'n1', holder: 'n1', user: 'root', command: 'postgresql setup', startedAt: 0 };
  const stored = { ...common, kind, step: 'starting', data: { input: JSON.stringify(input) } };
  const configuration = configured('primitive db ocf:systole:dummy', one.node.cib.configuration);
  await one.client('root').replace(configuration, { override: 'force' });
  const { cib } = one.node;
  await one.client('root').change(diff(cib, withProcedure(cib, withProgress(stored, { position: 0 }))));
  const procedure = await vi.waitUntil(
    () => {
      driver.run();
      const now = one.node.cib.status.procedure;
      return now !== undefined && (now.failure !== undefined || progressOf(now)?.hasEnded === true) && now;
    },
    { timeout: 20_000, interval: 5 },
  );
  expect(warn).not.toHaveBeenCalled();
  return { executed, step: procedure.step, failure: procedure.failure, cause: progressOf(procedure)?.rollback?.cause };
}

const standby = (...edits: readonly unknown[]) => ({ server: {}, change: { edits } });

test('the daemon executes each step once', async () => {
  expect(await driven('postgresql-standby', standby())).toEqual({
    executed: ['prepare-standby', 'stop'],
    step: 'finished',
  });
});

test('a task that has failed is undone too', async () => {
  expect(await driven('postgresql-standby', standby(), 'prepare-standby')).toEqual({
    executed: ['prepare-standby', 'restore-standby'],
    step: 'rolled back',
    cause: 'postgresql-prepare-standby failed',
  });
});

test('an edit that the cluster refuses is rolled back', async () => {
  const invalid = { type: 'insert', path: ['configuration', 'resources'], value: { id: 'nonsense' } };
  expect(await driven('postgresql-standby', standby(invalid))).toMatchObject({
    executed: ['prepare-standby', 'stop', 'restore-standby'],
    step: 'rolled back',
  });
});

test('a rollback that fails keeps the turn', async () => {
  expect(await driven('postgresql-standby', standby(), 'stop', 'restore-standby')).toMatchObject({
    failure: 'postgresql-restore-standby failed',
    cause: 'postgresql-stop failed',
  });
});

test('a step that cannot be undone is not reported as rolled back', async () => {
  const encryption = { resource: 'db', primary: 'n1', standbys: [], before: null };
  expect(await driven('postgresql-encrypt', encryption, 'require-tls')).toEqual({
    executed: ['await-tls', 'require-tls'],
    step: 'changing pg_hba.conf on n1',
    failure: 'postgresql-require-tls failed',
  });
});
