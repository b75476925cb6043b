/** Histories in which the record of a failure is the only evidence, or is outdated. */
import { expect, test } from 'vitest';
import { execute, next, running } from '../support/running.ts';

const web = 'primitive web ocf:test:web';

test('a monitor that has failed from its first run is not started again in every transition', () => {
  const cluster = running(`${web} op monitor interval=10s on-fail=ignore`);
  cluster.editRecords('n1', 'web', ({ intervalMs }) =>
    intervalMs > 0 ? { id: 'web_last_failure_0', exitCode: 1 } : {},
  );
  expect(next(cluster).actions).toEqual([]);
});

test('an expired failed start is probed before a start elsewhere, despite an earlier probe', () => {
  const cluster = running(`${web} meta failure-timeout=1min`).editRecords('n2', 'web', () => ({ id: 'web_monitor_0' }));
  cluster.inject({ results: ['web_start_0@n2=1'] }).now += 3_600_000;
  expect(next(cluster).actions).not.toContain('monitor web n2');
  cluster.configure('location away web inf: n3');
  expect(next(cluster).actions).toContain('monitor web n2');
});

test('a failure with on-fail=block does not expire', () => {
  const cluster = running(`${web} meta failure-timeout=1min op monitor interval=10s on-fail=block`);
  const monitor = next(cluster.erase('n1')).find('monitor/10000 web n1');
  cluster.settle().complete(monitor, 1).now += 3_600_000;
  expect(next(cluster).actions).toEqual([]);
});

test('a migration that was resumed in a later transition is complete, even if its record is still open', () => {
  const cluster = running(`${web} meta allow-migrate=true`).configure('location moved web inf: n2');
  execute(cluster, 'migrate_to web n1', 'migrate_from web n2', 'stop web n1');
  for (const node of ['n1', 'n2'])
    cluster.editNode(node, ({ history }) => ({
      history: history.map((one) => ({
        ...one,
        operations: one.operations.map(({ isClosed: _isClosed, ...record }) => ({
          ...record,
          transitionKey: `1:${record.operation === 'migrate_to' ? 3 : 5}:${record.exitCode}:dc`,
        })),
      })),
    }));
  expect(next(cluster).changes).toEqual([]);
});

test('a parameter that no agent can receive does not restart the resource', () => {
  expect(next(running(`${web} params 1=first`)).actions).toEqual([]);
});

test('a resource that was recovered on the target of a failed migration is left alone, even if the record is still open', () => {
  const cluster = running(`${web} meta allow-migrate=true`).configure('location away web inf: n2');
  cluster.complete(next(cluster).find('migrate_to web n1'), 1).settle();
  cluster.editNode('n1', ({ history }) => ({
    history: history.map((one) => ({
      ...one,
      operations: one.operations.map(({ isClosed: _isClosed, ...record }) =>
        record.operation === 'migrate_to' ? { ...record, transitionKey: '1:3:0:dc' } : record,
      ),
    })),
  }));
  expect(next(cluster).changes).toEqual([]);
});

test('a bundled primitive that runs again after a hard error is left running', () => {
  const cluster = running(`${web}\nbundle box podman image=web replicas=1 network control-port=3121 primitive web`);
  const start = next(cluster.inject({ results: ['web_monitor_10000@box-0=7'] })).find('start web:0 box-0');
  cluster.inject({ results: ['web_monitor_10000@box-0=5'] }).complete(start);
  expect(next(cluster).changes).not.toContain('stop web:0 box-0');
});
