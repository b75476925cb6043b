/** A running cluster receives the datagrams of one that was restored from its backup. */
import type { Instant } from '@systole/kernel';
import { expect, test } from 'vitest';
import type { Cluster } from './harness/cluster.ts';
import { changesSince, membersAt, settledCluster } from './harness/settled.ts';

const statuses = (cluster: Cluster) => cluster.up.map(({ engine }) => engine?.status(cluster.now as Instant));

function restoredCluster(running: readonly number[], hasResources: boolean): Cluster {
  const cluster = settledCluster({ nodes: 3, seed: 2 });
  for (const machine of cluster.up) {
    cluster.crash(machine.id);
    machine.saved = machine.saved && { ...machine.saved, generation: 2 };
  }
  for (const id of running) {
    cluster.start(id);
    cluster.input(cluster.machine(id), { type: 'resources', present: hasResources });
  }
  cluster.run(5000);
  return cluster;
}

/** Delivers the restored cluster's datagrams to the old machines for three seconds. */
function connect(restored: Cluster, old: Cluster): void {
  const from = { host: 'spare', port: 5400 };
  restored.filter = (_sender, _receiver, link, via, bytes) => {
    for (const machine of old.up) old.input(machine, { type: 'datagram', link, via, from, bytes: bytes.slice() });
    return true;
  };
  for (let ms = 0; ms < 3000; ms += 10) for (const cluster of [restored, old]) cluster.run(10);
}

test.for([
  ['quorum', [1], true],
  ['resources', [1, 2], false],
] as const)('a restored cluster without %s is ignored and reported', ([, running, hasResources]) => {
  const old = settledCluster({ nodes: 3 });
  const since = old.now;
  connect(restoredCluster(running, hasResources), old);
  expect(changesSince(old, since)).toBe(0);
  for (const status of statuses(old)) {
    expect(status?.quorum.state).toBe('held');
    expect(status?.rejectedSenders).toContainEqual({ reason: 'laterGeneration', node: 1, host: 'spare' });
  }
});

test('old machines yield in singleton views, which deliver messages, and resume after a restart', () => {
  const old = settledCluster({ nodes: 3 });
  connect(restoredCluster([1, 2], true), old);
  for (const { id } of old.up) old.submit(id, 'safe');
  old.run(30_000);
  expect(statuses(old)).toMatchObject(
    [1, 2, 3].map((node) => ({ view: { members: [{ node }] }, quorum: { state: 'lost', isSuperseded: true } })),
  );
  expect(old.up.map(({ deliveries }) => deliveries.length)).toEqual([1, 1, 1]);

  for (const { id } of old.up) old.crash(id);
  old.startAll().run(5000);
  expect(old.up.map(({ quorum }) => quorum)).toEqual(['held', 'held', 'held']);
});

test('an empty node that has met an old machine without quorum stays out of the restored cluster', () => {
  const cluster = settledCluster({ nodes: 5 });
  for (const machine of cluster.up) {
    cluster.crash(machine.id);
    if (machine.id <= 3) machine.saved = machine.saved && { ...machine.saved, generation: 2 };
  }
  cluster.machine(5).saved = undefined;
  for (const id of [4, 5]) cluster.start(id);
  cluster.run(5000);
  expect(membersAt(cluster, 5)).toEqual([4, 5]);

  for (const id of [4, 5]) cluster.crash(id);
  for (const id of [1, 2, 3, 5]) cluster.start(id);
  cluster.run(5000);
  expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
  expect(membersAt(cluster, 5)).toEqual([5]);
});
