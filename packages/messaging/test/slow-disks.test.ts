/** Membership and quorum with slow, hung and failed disks, and the time limit of a membership change. */
import { describe, expect, test } from 'vitest';
import type { Instant, QuorumPolicy } from '@systole/kernel';
import type { EngineStatus } from '../src/context/contract.ts';
import { reservedViews } from '../src/quorum/saved-record.ts';
import type { Cluster } from './harness/cluster.ts';
import { majorityPolicy } from './harness/majority-policy.ts';
import { PuppetTheatre } from './harness/puppets.ts';
import { membersAt, settledCluster } from './harness/settled.ts';

const viewAt = (cluster: Cluster, id: number): number => cluster.machine(id).view?.tag.number ?? 0;

function settle(cluster: Cluster): void {
  cluster.run(1);
  expect(cluster.runUntil(() => cluster.isSettled(), 8000)).toBeDefined();
  cluster.run(300);
}

describe.each([
  ['5 s', 5000],
  ['forever', Infinity],
])('with saves that take %s', (_name, saveMs) => {
  test.each([1, 2])('on node %i, the survivors of a crash hold quorum as soon as with fast disks', (slow) => {
    const recovery = (ms: number | undefined): number | undefined => {
      const cluster = settledCluster({ nodes: 3, saveMs: 0 });
      cluster.machine(slow).saveMs = ms;
      cluster.crash(3);
      const tookMs = cluster.runUntil(() => cluster.isSettled(), 2000);
      cluster.run(30_000);
      expect(membersAt(cluster, 1)).toEqual([1, 2]);
      expect(cluster.machine(1).quorums.at(-1)?.state).toBe('held');
      cluster.finish();
      return tookMs;
    };
    expect(recovery(saveMs)).toBeLessThanOrEqual((recovery(0) ?? 0) + 60);
  });

  test('on one node, it keeps quorum through a rolling restart of the others', () => {
    const cluster = settledCluster({ nodes: 3 });
    const since = cluster.now;
    cluster.machine(3).saveMs = saveMs;
    for (const id of [1, 2, 1]) {
      cluster.crash(id);
      settle(cluster);
      cluster.start(id);
      settle(cluster);
    }
    expect(cluster.machine(3).quorums.filter(({ at, state }) => at > since && state === 'lost')).toEqual([]);
    expect(viewAt(cluster, 3)).toBeLessThan(reservedViews);
    cluster.finish();
  });
});

test('a node that could be quorate alone joins a peer after a slow start, without a jump of the view numbers', () => {
  const policy = (nodes: readonly number[]): QuorumPolicy => ({
    ...majorityPolicy(nodes),
    enough: (members, _memory, deviceGranted) => members.length + Number(deviceGranted) >= 2,
  });
  const cluster = settledCluster({ nodes: 3, policy });
  cluster.crash(2);
  cluster.machine(2).saveMs = 5000;
  cluster.partition([1, 3], [2]);
  cluster.start(2);
  cluster.run(5800);
  cluster.heal();
  settle(cluster);
  expect(viewAt(cluster, 1)).toBeLessThan(reservedViews);
});

describe('a node that restarts after views that never reached its disk', () => {
  /** Nodes 1 and 3 go through several views without node 2; node 3 saves none of them. */
  function unsavedViews(): Cluster {
    const cluster = settledCluster({ nodes: 3 });
    cluster.crash(2);
    cluster.machine(3).saveMs = Infinity;
    settle(cluster);
    for (let round = 0; round < 4; round++) {
      cluster.partition([1], [3]);
      cluster.run(1500);
      cluster.heal();
      settle(cluster);
    }
    return cluster;
  }

  test('forms no quorate view with a lower number after the only other member of those views has failed', () => {
    const cluster = unsavedViews();
    const forgotten = viewAt(cluster, 1);
    expect(cluster.machine(3).saved?.highestNumber).toBeLessThan(forgotten - 4);
    for (const id of [1, 3]) cluster.crash(id);
    cluster.machine(3).saveMs = undefined;
    for (const id of [2, 3]) cluster.start(id);
    settle(cluster);
    expect(viewAt(cluster, 2)).toBeGreaterThan(forgotten);
  });

  test('stops counting a failed disk once the view numbers exceed its reservation', () => {
    const cluster = unsavedViews();
    cluster.crash(1);
    cluster.run(1000);
    cluster.start(1);
    cluster.run(5000);
    expect(membersAt(cluster, 3)).toEqual([1, 3]);
    expect(cluster.machine(3).engine?.status(cluster.now as Instant).quorum).toMatchObject({
      state: 'uncertain',
      reason: expect.stringContaining('waiting for the disk'),
    });
    cluster.run(20_000);
    for (const id of [1, 3]) expect(cluster.machine(id).quorum).toBe('lost');
    cluster.start(2);
    settle(cluster);
    expect(cluster.machine(3).quorum).toBe('held');
  });
});

test('a durable message that too few disks store delays later messages for half a second, and stays unconfirmed', () => {
  const cluster = settledCluster({ nodes: 2 });
  const confirmed: number[] = [];
  cluster.watch = (_machine, effect) => void (effect.type === 'durable' && confirmed.push(effect.sequence));
  cluster.machine(2).diskWorks = false;
  for (const service of ['durable', 'agreed', 'durable', 'agreed'] as const) cluster.submit(1, service);
  const { deliveries, view } = cluster.machine(1);
  expect(cluster.runUntil(() => deliveries.length === 4, 5000)).toBeLessThan(550);
  expect(deliveries.map(({ isUnconfirmed }) => isUnconfirmed)).toEqual([true, undefined, true, undefined]);
  cluster.run(5000);
  expect(confirmed).toEqual([]);
  if (view === undefined) throw new Error('no view');
  for (const sequence of [1, 3]) {
    cluster.laws.persisted(2, view.tag, sequence);
    cluster.input(cluster.machine(2), { type: 'persisted', view: view.tag, sequence, ok: true });
  }
  cluster.run(200);
  expect(confirmed).toEqual([4, 4]);
  cluster.finish();
});

describe('a membership change that does not finish', () => {
  // The puppets send heartbeats but respond to nothing else.
  const statusOf = ({ engine, now }: PuppetTheatre): EngineStatus => engine.status(now as Instant);

  test('continues without the nodes that do not respond', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.join(2, [2, 1, 3]);
    theatre.input({ type: 'quorumMemory', memory: statusOf(theatre).memory });
    theatre.run(9000);
    expect(statusOf(theatre)).toMatchObject({ mode: 'promised', quorum: { state: 'uncertain' } });
    theatre.run(3000);
    expect(statusOf(theatre)).toMatchObject({ mode: 'operational', quorum: { state: 'lost' } });
  });

  test('ends in a singleton view after 20 s if an initiator keeps proposing and never installs', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.join(2, [2, 1, 3]);
    let number = 200;
    const keepProposing = (seconds: number): void => {
      for (let second = 0; second < seconds; second++) {
        theatre.send(2, theatre.proposal(2, (number += 10), [2, 1, 3]));
        theatre.run(1000);
      }
    };
    keepProposing(19);
    expect(statusOf(theatre)).toMatchObject({ mode: 'promised', quorum: { state: 'uncertain' } });
    keepProposing(9);
    expect(statusOf(theatre)).toMatchObject({ mode: 'operational', view: { members: [{ node: 1 }] } });
    expect(statusOf(theatre).quorum.state).toBe('lost');
    keepProposing(4);
    expect(statusOf(theatre)).toMatchObject({ mode: 'promised', quorum: { state: 'lost' } });
  });
});

test('a node whose first save never completes can still leave', () => {
  const cluster = settledCluster({ nodes: 3 });
  cluster.crash(3);
  cluster.machine(3).saveMs = Infinity;
  cluster.start(3);
  cluster.run(1000);
  cluster.input(cluster.machine(3), { type: 'leave', reason: 'SIGTERM' });
  cluster.run(10);
  expect(cluster.machine(3).hasLeft).toBe(true);
});
