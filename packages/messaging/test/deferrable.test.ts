/** Deferrable datagrams, which hosts read only when they wake up for another reason. */
import { describe, expect, test } from 'vitest';
import { canWait } from '../src/wire/packet.ts';
import type { Cluster } from './harness/cluster.ts';
import { settledCluster } from './harness/settled.ts';

const heartbeatMs = 50;
const quietMs = 2000;

/** Counts the datagrams sent within `ms`, and how many of them are deferrable. */
function sentIn(cluster: Cluster, ms: number): { readonly all: number; readonly patient: number } {
  const sent = { all: 0, patient: 0 };
  cluster.filter = (_from, _to, _link, _via, bytes) => {
    sent.all += 1;
    if (canWait(bytes)) sent.patient += 1;
    return true;
  };
  cluster.run(ms);
  cluster.filter = undefined;
  return sent;
}

describe('in an idle cluster', () => {
  test.for([3, 8, 16])('%i nodes send only deferrable datagrams, and wake once per heartbeat', (nodes) => {
    const cluster = settledCluster({ nodes });
    cluster.run(quietMs);
    const ticks = new Map<number, Set<number>>();
    for (const machine of cluster.machines.values()) {
      const { engine } = machine;
      if (engine === undefined) throw new Error('a node is down');
      const woken = new Set<number>();
      ticks.set(machine.id, woken);
      const step = engine.step.bind(engine);
      engine.step = (input, now) => {
        woken.add(now);
        return step(input, now);
      };
    }
    const { all, patient } = sentIn(cluster, 10_000);
    expect(patient).toBe(all);
    for (const woken of ticks.values()) expect(woken.size).toBeLessThanOrEqual((1.1 * 10_000) / heartbeatMs);
  });

  test('the round-trip time excludes the time for which datagrams were deferred', () => {
    const cluster = settledCluster({ nodes: 3, delayMs: [4, 0] });
    cluster.run(20_000);
    const [machine] = cluster.machines.values();
    const trips = machine?.engine
      ?.status(cluster.now as never)
      .peers.flatMap(({ links }) => links.map(({ rttMs }) => rttMs ?? 0));
    for (const rtt of trips ?? []) expect(rtt).toBeCloseTo(8, 0);
  });
});

test('messages, crashes and leaves are not deferred', () => {
  const cluster = settledCluster({ nodes: 3 });
  cluster.run(quietMs);
  cluster.submit(2);
  expect(
    cluster.runUntil(() => [1, 2, 3].every((id) => cluster.machine(id).deliveries.length === 1), 1000),
  ).toBeLessThan(10);
  cluster.run(quietMs);
  cluster.input(cluster.machine(3), { type: 'leave', reason: 'test' });
  expect(cluster.runUntil(() => cluster.machine(1).view?.members.length === 2, 1000)).toBeLessThan(heartbeatMs);
});

test('an older release, which rejects deferrable datagrams, can still join', () => {
  const cluster = settledCluster({ nodes: 3 });
  cluster.crash(3);
  cluster.run(5000);
  expect(sentIn(cluster, 1000).patient).toBeGreaterThan(0);
  cluster.filter = (_from, to, _link, _via, bytes) => to !== 3 || !canWait(bytes);
  cluster.start(3);
  expect(cluster.runUntil(() => cluster.isSettled(), 1500)).toBeDefined();
});
