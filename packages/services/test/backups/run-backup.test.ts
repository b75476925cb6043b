import type { BackupRow } from '@systole/api';
import { emptyCib, type JobRun } from '@systole/cib';
import { expect, test } from 'vitest';
import type { Duty } from '../../src/backups/schedule.ts';
import { runBackup } from '../../src/execution/backups.ts';
import type { Session } from '../../src/execution/watch.ts';

const run = (id: string, result?: JobRun['result']): JobRun =>
  ({ id, node: 'n1', startedAt: 10, ...(result && { result, endedAt: 20 }) }) as JobRun;
const old = run('old', 'succeeded');
const base = {
  service: 'db',
  location: '/mnt',
  periods: [{ from: 0, to: 60 }],
  runs: [old],
  tests: [old],
  problems: [],
};
const row = (more: Partial<BackupRow> = {}): BackupRow => ({ ...base, node: 'n1', ...more });

/** Each observation gets the next row. */
function execute(duty: Duty, ...rows: BackupRow[]) {
  const steps = runBackup(duty, { command: { name: 'db' }, before: { present: { timeZone: 'UTC' } } } as Session);
  const requests: unknown[] = [];
  const observation = () => ({ cib: emptyCib, status: { backups: [rows.shift() ?? expect.unreachable()] } });
  let next = steps.next();
  while (next.done !== true) {
    if (next.value.name === 'request') requests.push(next.value.args);
    next = steps.next(next.value.name === 'observe' ? observation() : undefined);
  }
  return { ...next.value, requests };
}

test('a backup is answered by the end of a new run, and not by an earlier one', () => {
  const done = run('new', 'succeeded');
  expect(execute('backup', row(), row(), row({ runs: [run('new'), old] }), row({ runs: [done, old] }))).toMatchObject({
    requests: [['backUpService', { name: 'db' }]],
    facts: { run: done },
    text: expect.stringMatching(/^The backup of db succeeded.*\ndb: restorable from 1970/u) as string,
  });
});

test('a restore test fails with its own run, whatever the backups do', () => {
  const later = row({ runs: [run('a', 'succeeded')], tests: [run('b', 'failed'), old] });
  expect(() => execute('test', row(), later)).toThrow(/^The restore test of db failed/u);
});

test('the command does not wait for a service that has stopped', () => {
  expect(() => execute('backup', row(), base)).toThrow('db has stopped');
});
