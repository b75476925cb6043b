/** `configure undo` reverts all commits of a procedure as one change. */
import { defined } from '@systole/kernel';
import { diff, type Origin, withProcedure } from '@systole/cib';
import { newProcedure } from '@systole/procedures/driven-record';
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const command = 'service set web --env KEY=******';

/** Commits a new rack for n1, as a step of the run `runId` if there is one. */
function commit(
  cluster: OperatedCluster,
  rack: string,
  text: string,
  runId?: string,
  user = 'root',
  origin?: Origin,
): void {
  const { cib } = cluster.nodes.node('n1');
  const attributes = [{ id: 'n1-attributes', pairs: [{ id: 'n1-rack', name: 'rack', value: rack }] }];
  const nodes = cib.configuration.nodes.map((node) => (node.name === 'n1' ? { ...node, attributes } : node));
  const edited = { ...cib, configuration: { ...cib.configuration, nodes } };
  const claim = { kind: 'service-set', node: 'n1', command, input: rack };
  const after =
    runId === undefined
      ? edited
      : withProcedure(edited, newProcedure(claim, { runId, user, holder: 'n1' }, cluster.nodes.wall()));
  expect(
    cluster.nodes.ask('n1', { type: 'change', change: diff(cib, after), user, command: text, ...defined({ origin }) })
      .ok,
  ).toBe(true);
}

function release(cluster: OperatedCluster): void {
  const { cib } = cluster.nodes.node('n1');
  const change = diff(cib, withProcedure(cib, undefined));
  expect(cluster.nodes.ask('n1', { type: 'change', change, user: 'root' }).ok).toBe(true);
}

function prepared(): OperatedCluster {
  const cluster = new OperatedCluster();
  commit(cluster, 'original', 'node attribute');
  return cluster;
}

test('each undo reverts one run, even if two runs have the same command line', async () => {
  const cluster = prepared();
  for (const runId of ['first', 'second']) {
    commit(cluster, 'interim', `${command}: changing web`, runId);
    commit(cluster, 'automatic', 'restart finished', undefined, 'systole');
    commit(cluster, runId, `${command}: changing web`, runId);
    release(cluster);
  }
  expect(await cluster.shell('configure undo')).toBeUndefined();
  expect(cluster.output.out).toContain(`undone: ${command} (`);
  expect(cluster.configuration).toContain('rack=first');
  expect(await cluster.shell('configure undo')).toBeUndefined();
  expect(cluster.configuration).toContain('rack=original');
});

test('a command that executes its own steps is also reverted as a whole', async () => {
  const cluster = prepared();
  const origin = {
    type: 'service',
    verb: 'remove',
    service: 'web',
    run: { runId: 'a', command: 'service remove web' },
  } as const;
  commit(cluster, 'stopped', 'service remove web: stopping web', undefined, 'root', origin);
  commit(cluster, 'deleted', 'service remove web: deleting web', undefined, 'root', origin);
  expect(await cluster.shell('configure undo')).toBeUndefined();
  expect(cluster.configuration).toContain('rack=original');
});

test('a run is not reverted while it is in progress, after its rollback, or across another change', async () => {
  const cluster = prepared();
  commit(cluster, 'interim', `${command}: changing web`, 'first');
  expect(await cluster.shell('configure undo')).toMatch(/still in progress.*cluster cancel/);
  commit(cluster, 'original', `${command}: rolling back: changing web`, 'first');
  release(cluster);
  expect(await cluster.shell('configure undo')).toMatch(
    /nothing to undo; to revert "node attribute", run: systole history restore \d+$/,
  );
  commit(cluster, 'interim', `${command}: changing web`, 'second');
  commit(cluster, 'other', 'node attribute');
  commit(cluster, 'final', `${command}: changing web`, 'second');
  release(cluster);
  expect(await cluster.shell('configure undo')).toMatch(/overlapped with another change.*history restore/);
  expect(cluster.configuration).toContain('rack=final');
});

test('undo reverts a restore, and then the change before it', async () => {
  const cluster = new OperatedCluster();
  commit(cluster, 'a', 'node attribute');
  const { epoch } = cluster.nodes.node('n1').cib.version;
  for (const rack of ['b', 'c']) commit(cluster, rack, 'node attribute');
  expect(await cluster.shell(`history restore ${epoch}`)).toBeUndefined();
  for (const rack of ['a', 'c', 'b']) {
    expect(cluster.configuration).toContain(`rack=${rack}`);
    expect(await cluster.shell('configure undo')).toBeUndefined();
  }
});

test('a restore keeps a protection that was added later, and an undo reverts the command that added it', async () => {
  const cluster = new OperatedCluster();
  commit(cluster, 'a', 'node attribute');
  const { epoch } = cluster.nodes.node('n1').cib.version;
  const protect = () => cluster.shell('--force configure property enable-acl=true');
  expect(await protect()).toBeUndefined();
  expect(await cluster.shell('configure undo')).toBeUndefined();
  expect(cluster.configuration).not.toContain('enable-acl');
  expect(await protect()).toBeUndefined();
  commit(cluster, 'b', 'node attribute');
  expect(await cluster.shell(`--force history restore ${epoch}`)).toBeUndefined();
  expect(cluster.output.error).toContain(`not in configuration ${epoch}, and left unchanged: property enable-acl`);
  expect(cluster.configuration).toMatch(/^(?=.*rack=a)(?=.*enable-acl=true)/su);
});

test('a restore does not separate a resource from its file system, on any route', async () => {
  const cluster = new OperatedCluster();
  const load = (text: string) => cluster.shell('--force configure load update -', text);
  expect(await load('property fencing-enabled=false\nprimitive web systemd:web')).toBeUndefined();
  const { epoch } = cluster.nodes.node('n1').cib.version;
  const disk = 'primitive disk ocf:heartbeat:Filesystem params device=/dev/sdb directory=/srv fstype=ext4';
  expect(await load(`${disk}\ngroup site disk web`)).toBeUndefined();
  const refusal = `configuration ${epoch} would let web start without its storage disk`;
  expect(await cluster.shell(`--force history restore ${epoch}`)).toContain(refusal);
  expect((await cluster.post('/v1/cib/undo', { epoch })).error?.message).toContain(refusal);
});
