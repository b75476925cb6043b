import { healthCheckMeta } from '@systole/cib';
import { unhealthyExitCode } from '@systole/ra';
import { expect, test } from 'vitest';
import type { Execute, OperationEnded } from '../src/index.ts';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

const meta = { [healthCheckMeta.target]: 'http://me:hunter22@localhost/', [healthCheckMeta.timeoutMs]: '5000' };

/** Runs a monitor whose agent succeeds, and whose check exits with `code`. */
function monitor(host: VirtualHost, code: number, expectedExitCode = 0): OperationEnded['record'] | undefined {
  host.give(execute('monitor', { intervalMs: 10_000, meta, expectedExitCode }));
  host.finish('web', expectedExitCode);
  return endedOf(host.finish('web', code, { stderr: 'ocf-exit-reason:hunter22 was refused' }))[0]?.record;
}

function started(fields: Partial<Execute> = { meta }): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('start', fields));
  while (host.agents.length > 0) host.finish('web', 0);
  return host;
}

test('a start completes when its check passes, within the same timeout', () => {
  const host = new VirtualHost();
  host.give(execute('start', { meta }));
  expect(endedOf(host.finish('web', 0))).toEqual([]);
  const { argv, environment, timeoutMs, id } = host.processOf('web');
  expect(timeoutMs).toBe(19_995);
  expect(JSON.stringify([argv, environment])).not.toContain('hunter22');
  expect(host.disk.get('web')?.inFlight?.processId).toBe(id);
  expect(endedOf(host.finish('web', 0))).toMatchObject([{ hasSucceeded: true }]);
});

test.each([
  ['a probe', execute('monitor', { meta }), 0],
  ['a failed start', execute('start', { meta }), 1],
  ['a monitor that finds no process', execute('monitor', { meta, intervalMs: 1000 }), 7],
  ['a monitor of the Stopped role', execute('monitor', { meta, intervalMs: 1000, expectedExitCode: 7 }), 7],
])('%s runs no check', (_name, request, exitCode) => {
  const host = new VirtualHost();
  host.give(request);
  expect(endedOf(host.finish('web', exitCode))).toMatchObject([{ record: { exitCode } }]);
});

test('a failed check is an error in the current role, never "not running", and reveals no secret', () => {
  const exitReason = 'health check failed: ****** was refused';
  expect(monitor(started(), unhealthyExitCode)).toMatchObject({ exitCode: 1, exitReason });
  expect(monitor(started(), unhealthyExitCode, 8)?.exitCode).toBe(9);
});

test('a check that is added to a running resource only degrades it until it has passed once', () => {
  const host = started({});
  expect([unhealthyExitCode, 0, unhealthyExitCode].map((code) => monitor(host, code)?.exitCode)).toEqual([190, 0, 1]);
});

test('a broken checker does not fail the resource', () => {
  expect(monitor(started(), 127)?.exitCode).toBe(190);
});

test('a stop does not wait for a hung check', () => {
  const host = started();
  host.give(execute('monitor', { intervalMs: 10_000, meta }));
  host.finish('web', 0);
  host.give(execute('stop'));
  expect(host.killed).toEqual([host.processOf('web').id]);
  expect(endedOf(host.finish('web', { type: 'signalled', signal: 'SIGKILL' }))).toEqual([]);
  expect(host.agents).toEqual(['web stop']);
});
