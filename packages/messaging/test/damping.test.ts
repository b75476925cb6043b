/** A node that comes and goes is kept out; meanwhile both it and the others go on working. */
import { describe, expect, test } from 'vitest';
import type { Cluster } from './harness/cluster.ts';
import { membersAt, settledCluster } from './harness/settled.ts';

const statusAt = (cluster: Cluster, id: number) => cluster.machine(id).engine?.status(cluster.now as never);

/** The last node dies so often that its next return has to wait a minute; it is a member. */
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

/** For twenty seconds these nodes are in one view each, and in no change of it. */
function expectRest(cluster: Cluster, ids: readonly number[]): void {
  const isChanging = (): boolean => ids.some((id) => statusAt(cluster, id)?.mode !== 'operational');
  expect(cluster.runUntil(isChanging, 20_000)).toBeUndefined();
}

describe('a node that is kept out', () => {
  test('works alone, knows who keeps it out, and is let in when the time is over', () => {
    const cluster = keptOut(3);
    expectRest(cluster, [1, 2, 3]);
    expect(membersAt(cluster, 3)).toEqual([3]);
    expect(statusAt(cluster, 3)?.peers.map(({ keepsOut }) => keepsOut)).toEqual([true, true]);
    expect(cluster.runUntil(() => cluster.isSettled(), 37_000)).toBeDefined();
    expect(statusAt(cluster, 3)?.peers.map(({ keepsOut }) => keepsOut)).toEqual([undefined, undefined]);
    cluster.finish();
  });

  test.for([400, 450, 500, 600, 800])('leaves the view that went on without it, after a cut of %i ms', (ms) => {
    const cluster = afterSixLosses(3);
    for (const other of [1, 2]) cluster.cut(3, other);
    cluster.run(ms + 400);
    cluster.heal();
    cluster.run(5000);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
    expect(membersAt(cluster, 3)).toEqual([3]);
    expectRest(cluster, [1, 2, 3]);
    cluster.finish();
  });

  test('does not hold the cluster up through a member that has restarted and knows nothing of it', () => {
    const cluster = keptOut(5);
    cluster.crash(4);
    cluster.run(1000);
    cluster.start(4);
    cluster.run(8000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3, 4]);
    expectRest(cluster, [1, 2, 3, 4, 5]);
    expect(cluster.runUntil(() => cluster.isSettled(), 30_000)).toBeDefined();
    cluster.finish();
  });

  test('comes in at once where it is needed for quorum', () => {
    const cluster = keptOut(3);
    cluster.crash(1);
    expect(cluster.runUntil(() => cluster.isSettled(), 2000)).toBeDefined();
    expect(membersAt(cluster, 3)).toEqual([2, 3]);
    cluster.finish();
  });
});
