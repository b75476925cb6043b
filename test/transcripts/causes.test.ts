/** What the status and the alerts report about a service that is down, on complete nodes in virtual time. */
import { afterEach, expect, test, vi } from 'vitest';
import { OutageWatch } from '../../packages/crm/src/dc/outage-watch.ts';
import { OperatedCluster } from './operated-cluster.ts';

afterEach(() => void vi.restoreAllMocks());

async function clusterWith(script: string): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  const input = `property fencing-enabled=false\n${script}`;
  expect(await cluster.shell('--force configure load update -', input)).toBeUndefined();
  return cluster;
}

async function statusOf(cluster: OperatedCluster): Promise<string> {
  await cluster.shell('status');
  return cluster.output.out.replaceAll(/\s+/gu, ' ');
}

test('anti-colocation is the cause only if it leaves no node', async () => {
  const cluster = await clusterWith(`primitive db ocf:systole:dummy
primitive app ocf:systole:dummy
colocation apart -inf: app db`);
  for (const node of ['n2', 'n3']) await cluster.shell(`--force node standby ${node}`);
  expect(await statusOf(cluster)).toMatch(
    /app must not run with db on n1 \(colocation apart\), and n2 and n3 are in standby.*systole node online n2/u,
  );
  await cluster.shell('--force configure location never app -inf: n2');
  await cluster.shell('node online n2');
  expect(await statusOf(cluster)).toContain('no node is eligible');
});

test('a missing promotion score is the cause only if no node has one', async () => {
  const cluster = await clusterWith('primitive db ocf:systole:dummy\nclone dbs db meta promotable=true');
  expect(await statusOf(cluster)).toContain('its agent has not set a promotion score');
  expect(await cluster.tool('crm_attribute -N n1 -l reboot -n master-db --update=-1')).toBeUndefined();
  expect(await statusOf(cluster)).toContain('it is running but has no promoted instance');
});

test('a retry neither counts as a recovery nor restarts the duration of the outage', async () => {
  const cluster = await clusterWith('primitive app ocf:systole:dummy op monitor interval=1s meta self-healing=true');
  let starts = 0;
  // The start fails on each node, and then hangs.
  cluster.nodes.runAgent = (_node, action) => {
    if (action === 'start') return ++starts > 3 ? undefined : 1;
    return action === 'monitor' ? 7 : 0;
  };
  cluster.nodes.run(10_000);
  expect(await statusOf(cluster)).toMatch(/app is starting on n\d: it failed to start.*Retries continue/u);
});

test.for([
  ['cannot start', true, undefined],
  ['dies immediately', true, 0],
  ['dies after 2 s', true, 2000],
  ['dies after 2 s', false, 2000],
] as const)(
  'a service that %s on every node is one outage (self-healing=%s)',
  { timeout: 120_000 },
  async ([, isSelfHealing, lifeMs]) => {
    const cluster = await clusterWith(`alert pager /bin/true
primitive app ocf:systole:dummy op monitor interval=5s meta self-healing=${isSelfHealing}`);
    const { nodes, running } = cluster;
    const { mock } = vi.spyOn(OutageWatch.prototype, 'delivered');
    const alerts = (): readonly string[] =>
      mock.calls
        .filter((_, index) => mock.contexts[index] === mock.contexts[0])
        .flatMap(([{ begun, ended }]) => [...begun.map(() => 'down'), ...ended.map(() => 'up')]);
    const healthy = nodes.runAgent;
    let diesAt = 0;
    nodes.agentMs = 50;
    nodes.runAgent = (node, action, resource) => {
      if (nodes.now() >= diesAt) running.clear();
      if (action !== 'start') return healthy(node, action, resource);
      diesAt = nodes.now() + (lifeMs ?? 0);
      return lifeMs === undefined ? 1 : healthy(node, action, resource);
    };
    nodes.run(150_000);
    expect(alerts()).toEqual(['down']);
    if (lifeMs === undefined)
      expect(await statusOf(cluster)).toContain('To find the cause, run: systole history resource app');
    nodes.runAgent = healthy;
    nodes.run(100_000);
    expect(alerts()).toEqual(['down', 'up']);
  },
);
