/** Flap damping delays a node's return. Both the node and the other members must keep working in the meantime. */
import { describe, expect, test } from 'vitest';
import type { Cluster } from './harness/cluster.ts';
import { membersAt, settledCluster } from './harness/settled.ts';

const statusAt = (cluster: Cluster, id: number) => cluster.machine(id).engine?.status(cluster.now as never);

/** Crashes the last node until its next return would be delayed by a minute. It is a member at the end. */
function afterSixLosses(nodes: number): Cluster {
  const cluster = settledCluster({ nodes });
  for (let round = 0; round < 6; round++) {
    cluster.crash(nodes);
    cluster.run(1000);
    cluster.start(nodes);
    expect(cluster.runUntil(() => cluster.isSettled(), 35_000)).toBeDefined();
  }
  return cluster;
}

function keptOut(nodes: number): Cluster {
  const cluster = afterSixLosses(nodes);
  cluster.crash(nodes);
  cluster.run(1000);
  cluster.start(nodes);
  return cluster.run(5000);
}

/** Checks that these nodes have no view change for twenty seconds. */
function expectStable(cluster: Cluster, ids: readonly number[]): void {
  const isChanging = (): boolean => ids.some((id) => statusAt(cluster, id)?.mode !== 'operational');
  expect(cluster.runUntil(isChanging, 20_000)).toBeUndefined();
}

describe('a quarantined node', () => {
  test('runs alone, knows which node refuses it, and is readmitted when the delay expires', () => {
    const cluster = keptOut(3);
    expectStable(cluster, [1, 2, 3]);
    expect(membersAt(cluster, 3)).toEqual([3]);
    expect(statusAt(cluster, 3)?.peers.map(({ keepsOut }) => keepsOut)).toEqual([true, true]);
    expect(cluster.runUntil(() => cluster.isSettled(), 37_000)).toBeDefined();
    expect(statusAt(cluster, 3)?.peers.map(({ keepsOut }) => keepsOut)).toEqual([undefined, undefined]);
    cluster.finish();
  });

  test.for([400, 450, 500, 600, 800])('leaves the view that excluded it, after a partition of %i ms', (ms) => {
    const cluster = afterSixLosses(3);
    for (const other of [1, 2]) cluster.cut(3, other);
    cluster.run(ms + 400);
    cluster.heal();
    cluster.run(5000);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
    expect(membersAt(cluster, 3)).toEqual([3]);
    expectStable(cluster, [1, 2, 3]);
    cluster.finish();
  });

  test('does not stall the cluster through a restarted member that is unaware of the quarantine', () => {
    const cluster = keptOut(5);
    cluster.crash(4);
    cluster.run(1000);
    cluster.start(4);
    cluster.run(8000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3, 4]);
    expectStable(cluster, [1, 2, 3, 4, 5]);
    expect(cluster.runUntil(() => cluster.isSettled(), 30_000)).toBeDefined();
    cluster.finish();
  });

  test('is readmitted immediately if it is needed for quorum', () => {
    const cluster = keptOut(3);
    cluster.crash(1);
    expect(cluster.runUntil(() => cluster.isSettled(), 2000)).toBeDefined();
    expect(membersAt(cluster, 3)).toEqual([2, 3]);
    cluster.finish();
  });
});
