import type { EventRow, StatusReport } from '@systole/api';
import { summarizeLosses } from '@systole/status/resilience/summary';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { createClusterMetrics } from '../../src/http/cluster-metrics.ts';

const row = (id: string, nodes: readonly string[], flags: readonly string[] = []) => ({
  id,
  rsc: id,
  role: nodes.length === 0 ? 'Stopped' : 'Started',
  nodes,
  managed: true,
  failed: false,
  flags,
});

const report = {
  nodes: [
    { name: 'n1', kind: 'member', state: 'online', isDc: true },
    { name: 'n2', kind: 'member', state: 'offline', isDc: false },
  ],
  resources: [
    row('www', ['n1']),
    row('db', []),
    row('old', [], ['disabled']),
    row('standby', [], ['awaits-ticket']),
    { ...row('box-0', ['n1']), inside: 'cache' },
    row('web:0', ['n1']),
    row('web:1', ['n3']),
    { ...row('pg', ['n3']), role: 'Unpromoted', replication: { state: 'broken', lagSeconds: 45 } },
  ],
  services: [
    {
      name: 'shop',
      state: 'degraded',
      isCloned: true,
      resources: ['shop', 'web'],
      addresses: [],
      instances: [
        { node: 'n1', state: 'healthy' },
        { node: 'n2', state: 'failed' },
        { node: 'n3', state: 'healthy' },
      ],
    },
    {
      name: 'wiki',
      state: 'unknown',
      isUnmonitored: true,
      isCloned: false,
      resources: ['wiki'],
      addresses: [],
      instances: [{ node: 'n1', state: 'unknown', isUnmonitored: true }],
    },
  ],
  failures: [{ resource: 'db', node: 'n1', operation: 'start', intervalMs: 0, count: 3, last: 1 }],
  troubles: [{ code: 'node.offline', level: 'error', text: 'n2 is offline', about: { node: 'n2' }, cures: [] }],
} as Partial<StatusReport> as StatusReport;

function cluster(
  isLeading = true,
  resilience = summarizeLosses([{ kind: 'node', name: 'n1', isSurvived: false, problems: [] }], []),
) {
  const listeners: ((event: EventRow) => void)[] = [];
  const state = { isLeading };
  const metrics = createClusterMetrics({
    own: new Registry(),
    cluster: () => 'shop',
    status: () => Promise.resolve(report),
    resilience: () => Promise.resolve(resilience),
    configured: () => [
      { name: 'www', isWanted: true },
      { name: 'standby', isWanted: true },
      { name: 'cache', isWanted: true },
      { name: 'spread', isWanted: true },
    ],
    isLeading: () => state.isLeading,
    listen: (listener) => void listeners.push(listener),
  });
  const happen = (event: string, at: number, fields: EventRow['fields'] = {}, subsystem = 'crm'): void =>
    listeners.forEach((listen) => listen({ number: 1, at, level: 'info', subsystem, event, text: '', fields }));
  const value = async (series: string): Promise<number | undefined> => {
    const line = (await metrics()).split('\n').find((one) => one.startsWith(`systole_${series} `));
    return line === undefined ? undefined : Number(line.split(' ').at(-1));
  };
  return { state, metrics, happen, value };
}

test("the DC reports the cluster's metrics", async () => {
  const { value } = cluster();
  expect(await value('node_online{node="n2",cluster="shop"}')).toBe(0);
  expect(await value('resource_running{resource="www",cluster="shop"}')).toBe(1);
  expect(await value('resource_running{resource="web",cluster="shop"}')).toBe(2);
  expect(await value('resource_wanted{resource="db",cluster="shop"}')).toBe(1);
  expect(await value('resource_wanted{resource="old",cluster="shop"}')).toBe(0);
  expect(await value('resource_failures{resource="db",node="n1",cluster="shop"}')).toBe(3);
  expect(await value('trouble{code="node.offline",level="error",resource="",node="n2",cluster="shop"}')).toBe(1);
});

test('a service has a series for each state, and counts its instances by state', async () => {
  const { value } = cluster();
  expect(await value('service_state{service="shop",state="degraded",cluster="shop"}')).toBe(1);
  expect(await value('service_state{service="shop",state="down",cluster="shop"}')).toBe(0);
  expect(await value('service_instances{service="shop",state="healthy",cluster="shop"}')).toBe(2);
  expect(await value('service_instances{service="shop",state="failed",cluster="shop"}')).toBe(1);
});

test.each(['service_state', 'service_instances'])('%s does not report maintenance as unknown', async (metric) => {
  const { value } = cluster();
  expect(await value(`${metric}{service="wiki",state="unmonitored",cluster="shop"}`)).toBe(1);
  expect(await value(`${metric}{service="wiki",state="unknown",cluster="shop"}`)).toBe(0);
});

test('a replica has a series for each state, and one for its lag', async () => {
  const { value } = cluster();
  expect(await value('replica_state{resource="pg",node="n3",state="broken",cluster="shop"}')).toBe(1);
  expect(await value('replica_state{resource="pg",node="n3",state="in-sync",cluster="shop"}')).toBe(0);
  expect(await value('replica_lag_seconds{resource="pg",node="n3",cluster="shop"}')).toBe(45);
  expect(await value('replica_lag_bytes{resource="pg",node="n3",cluster="shop"}')).toBeUndefined();
});

test('a clone without running instances is reported, although it has no status row', async () => {
  const { value } = cluster();
  expect(await value('resource_running{resource="spread",cluster="shop"}')).toBe(0);
  expect(await value('resource_wanted{resource="spread",cluster="shop"}')).toBe(1);
});

test('neither a resource at a passive site nor one inside a bundle appears to be down', async () => {
  const { value } = cluster();
  expect(await value('resource_wanted{resource="standby",cluster="shop"}')).toBe(0);
  expect(await value('resource_running{resource="cache",cluster="shop"}')).toBe(1);
});

test('other nodes report no cluster metrics, and drop earlier values', async () => {
  const { state, metrics } = cluster();
  expect(await metrics()).toContain('resource="www"');
  state.isLeading = false;
  expect(await metrics()).not.toContain('resource="www"');
});

test("recovery time is measured from the lost node's last heartbeat until the cluster is idle", async () => {
  const { happen, value } = cluster();
  happen('node.lost', 10_000, { node: 'n2', silentMs: 400 });
  happen('node.lost', 10_500, { node: 'n3', silentMs: 100 });
  happen('cluster.settled', 12_600);
  happen('cluster.settled', 99_000);
  expect(await value('recovery_seconds_sum{cluster="shop"}')).toBe(3);
  expect(await value('recovery_seconds_count{cluster="shop"}')).toBe(1);
});

test('the DC counts fencing operations, starting from zero', async () => {
  const { state, happen, value } = cluster();
  const fenced = 'fencing_total{outcome="ok",cluster="shop"}';
  expect(await value(fenced)).toBe(0);
  happen('node.fenced', 1);
  state.isLeading = false;
  happen('node.fenced', 2);
  expect(await value(fenced)).toBe(1);
  happen('fencing.failed', 3, {}, 'stonith');
  happen('fencing.failed', 3);
  expect(await value('fencing_total{outcome="failed",cluster="shop"}')).toBe(1);
});

test('reports which losses the cluster would survive', async () => {
  expect(await cluster().metrics()).toContain('systole_survives_loss{kind="node",name="n1",cluster="shop"} 0');
});

test.for([
  ['resilient', 1],
  ['degraded', 0],
  ['unknown', undefined],
] as const)('a predicted survival in a cluster that is %s has the value %s', async ([state, expected]) => {
  const predicted = summarizeLosses([{ kind: 'node', name: 'n1', isSurvived: true, problems: [] }], []);
  const { value } = cluster(true, { ...predicted, state });
  expect(await value('survives_loss{kind="node",name="n1",cluster="shop"}')).toBe(expected);
});
