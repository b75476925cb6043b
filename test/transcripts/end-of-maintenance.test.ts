/** A service that an operator has moved by hand during maintenance is not started a second time when that ends. */
import { expect, test } from 'vitest';
import { notedCopies } from '../../packages/crm/src/status/second-copies.ts';
import { OperatedCluster } from './operated-cluster.ts';

async function running(): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  const text = `property fencing-enabled=false
    primitive web ocf:test:Service op monitor interval=2s
    primitive other ocf:test:Service op monitor interval=2s
    group site web
    location first site 100: n2`;
  expect(await cluster.shell('configure load update -', text)).toBeUndefined();
  expect(cluster.running).toContain('web on n2');
  return cluster;
}

const ways = [
  ['maintenance on', 'maintenance off'],
  ['resource maintenance site on', 'resource maintenance site off'],
  ['resource unmanage site', 'resource manage site'],
  ['node maintenance n2', 'node ready n2'],
  ['configure rsc_defaults is-managed=false', 'configure rsc_defaults is-managed=true'],
] as const;

/** Moves `web` by hand. Afterwards, `copiesMax` is the number of copies that any start has led to. */
function moveByHand(cluster: OperatedCluster): { readonly copiesMax: number } {
  cluster.running.delete('web on n2');
  cluster.running.add('web on n1');
  const seen = { copiesMax: 0 };
  cluster.failsToStart = (resource) => {
    if (resource === 'web') seen.copiesMax = Math.max(seen.copiesMax, 1 + copiesOfWeb(cluster).length);
    return false;
  };
  cluster.nodes.run(5000);
  return seen;
}

const copiesOfWeb = ({ running: all }: OperatedCluster): readonly string[] =>
  [...all].filter((one) => one.startsWith('web'));

async function expectOneCopy(cluster: OperatedCluster, seen: { readonly copiesMax: number }): Promise<void> {
  expect(seen.copiesMax).toBeLessThanOrEqual(1);
  expect(copiesOfWeb(cluster)).toHaveLength(1);
  expect(cluster.nodes.node('n1').cib.status.unmanaged).toBeUndefined();
  await cluster.shell('status');
  expect(cluster.output.out).not.toContain('twice');
  expect(notedCopies(cluster.nodes.node('n1').cib)).toEqual([]);
}

test.for(ways)('%s: the moved copy stops first', async ([begin, end]) => {
  const cluster = await running();
  expect(await cluster.shell(begin)).toBeUndefined();
  const seen = moveByHand(cluster);
  expect(await cluster.shell(end)).toBeUndefined();
  cluster.nodes.run(10_000);
  await expectOneCopy(cluster, seen);
});

const rules = [
  'property $id=window rule date lt END maintenance-mode=true',
  'rsc_defaults $id=window rule date lt END is-managed=false',
  'group site web meta rule date lt END maintenance=true',
  'node n2 attributes rule date lt END maintenance=true',
];

test.for(rules)('%s: the moved copy stops first when the time is up', async (text) => {
  const cluster = await running();
  const end = `${new Date(cluster.nodes.wall() + 30_000).toISOString().slice(0, 19)}Z`;
  expect(await cluster.shell('configure load update -', text.replace('END', end))).toBeUndefined();
  const seen = moveByHand(cluster);
  expect(copiesOfWeb(cluster)).toEqual(['web on n1']);
  cluster.nodes.run(40_000);
  await expectOneCopy(cluster, seen);
});

test('the moved copy stops first if a setting of the group ends with its membership', async () => {
  const cluster = await running();
  expect(await cluster.shell('resource unmanage site')).toBeUndefined();
  const seen = moveByHand(cluster);
  expect(await cluster.shell('configure load update -', 'group site other meta is-managed=true')).toBeUndefined();
  cluster.nodes.run(10_000);
  await expectOneCopy(cluster, seen);
});

test('a second copy that was started by hand is reported', async () => {
  const cluster = await running();
  expect(await cluster.shell('maintenance on')).toBeUndefined();
  cluster.running.add('web on n1');
  expect(await cluster.shell('maintenance off')).toBeUndefined();
  cluster.nodes.run(10_000);
  expect(notedCopies(cluster.nodes.node('n1').cib)).toMatchObject([{ resource: 'web', nodes: ['n1', 'n2'] }]);
});

test('a move is not reported as a second copy if the new node is probed during maintenance', async () => {
  const cluster = await running();
  expect(await cluster.shell('maintenance on')).toBeUndefined();
  const seen = moveByHand(cluster);
  expect(await cluster.shell('resource refresh web n1')).toBeUndefined();
  expect(await cluster.shell('maintenance off')).toBeUndefined();
  cluster.nodes.run(10_000);
  await expectOneCopy(cluster, seen);
});

test.for(ways)('%s: nothing restarts if nothing was moved', async ([begin, end]) => {
  const cluster = await running();
  const before = [...cluster.actions];
  for (const command of [begin, end]) expect(await cluster.shell(command)).toBeUndefined();
  cluster.nodes.run(10_000);
  expect(cluster.actions).toEqual(before);
});

test.for(['forever', 'reboot'])('a copy on a node in maintenance until %s is found afterwards', async (lifetime) => {
  const cluster = await running();
  const attribute = `crm_attribute -N n1 -n maintenance -l ${lifetime}`;
  expect(await cluster.tool(`${attribute} -v true`)).toBeUndefined();
  cluster.running.add('web on n1');
  expect(await cluster.tool(`${attribute} -D`)).toBeUndefined();
  cluster.nodes.run(10_000);
  expect([...cluster.running].filter((one) => one.startsWith('web'))).toEqual(['web on n2']);
});

test('after a switchover by hand, nothing is promoted until the new primary has reported its role', async () => {
  const cluster = new OperatedCluster();
  const text = `property fencing-enabled=false
    primitive db ocf:test:Service op monitor interval=2s role=Promoted op monitor interval=3s role=Unpromoted
    clone replicas db meta promotable=true
    location first replicas role=Promoted 100: n1`;
  expect(await cluster.shell('configure load update -', text)).toBeUndefined();
  for (const node of ['n1', 'n2'])
    expect(await cluster.tool(`crm_attribute -N ${node} -n master-db -l reboot -v 10`)).toBeUndefined();
  expect(cluster.actions).toContain('promote db on n1');
  expect(await cluster.shell('maintenance on')).toBeUndefined();
  const { runAgent } = cluster.nodes;
  runAgent('n1', 'demote', 'db');
  runAgent('n2', 'promote', 'db');
  cluster.actions.length = 0;
  cluster.nodes.runAgent = (node, action, resource) =>
    node === 'n2' && action === 'monitor' ? undefined : runAgent(node, action, resource);
  expect(await cluster.shell('maintenance off')).toBeUndefined();
  cluster.nodes.run(5000);
  expect(cluster.actions.filter((one) => one.startsWith('promote'))).toEqual([]);
});

test('a move is not reported as a second copy if the probe answers before the monitor', async () => {
  const cluster = await running();
  expect(await cluster.shell('maintenance on')).toBeUndefined();
  moveByHand(cluster);
  const { runAgent } = cluster.nodes;
  cluster.nodes.runAgent = (node, action, resource) =>
    node === 'n2' && action === 'monitor' ? undefined : runAgent(node, action, resource);
  expect(await cluster.shell('maintenance off')).toBeUndefined();
  cluster.nodes.run(5000);
  expect(notedCopies(cluster.nodes.node('n1').cib)).toEqual([]);
});

test('every member records what is in maintenance, in case it becomes the DC', async () => {
  const cluster = await running();
  expect(await cluster.shell('resource maintenance site on')).toBeUndefined();
  for (const node of ['n1', 'n2', 'n3'])
    expect(cluster.nodes.node(node).cib.status.unmanaged).toEqual({ resources: ['web'], nodes: [] });
});

test('the moved copy stops first if cibadmin ends maintenance', async () => {
  const cluster = await running();
  expect(await cluster.shell('maintenance on')).toBeUndefined();
  const seen = moveByHand(cluster);
  const xml =
    '<crm_config><cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>';
  expect(await cluster.tool(['cibadmin', '--replace', '--scope', 'crm_config', '--xml-text', xml])).toBeUndefined();
  cluster.nodes.run(10_000);
  await expectOneCopy(cluster, seen);
});
