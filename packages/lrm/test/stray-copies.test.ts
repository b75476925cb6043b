/** The probe of a stopped resource that the host suspects of running. */
import { expect, test } from 'vitest';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

const suspected = { type: 'straySuspected', resource: 'web' } as const;

function stopped(): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('stop'));
  host.finish('web', 0);
  return host;
}

test('runs once, and reports who started the copy without counting a failure', () => {
  const host = stopped();
  host.give(suspected);
  host.give(suspected);
  expect(host.agents).toEqual(['web monitor']);
  const exitReason = 'started outside the cluster: at boot';
  expect(endedOf(host.finish('web', 0, { stderr: `ocf-exit-reason:${exitReason}` }))).toMatchObject([
    { hasSucceeded: true, record: { id: 'web_last_0', operation: 'monitor', exitCode: 0, exitReason } },
  ]);
  host.give(suspected);
  expect(host.agents).toEqual([]);
});

test('is skipped for a resource that is unknown or starting', () => {
  const host = stopped();
  host.give({ ...suspected, resource: 'other' });
  host.give(execute('start'));
  host.give(suspected);
  host.finish('web', 0);
  expect(host.agents).toEqual([]);
});
