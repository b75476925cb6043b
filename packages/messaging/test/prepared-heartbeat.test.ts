/** Prepared heartbeats reduce the sender's work and make no difference to its peers. */
import type { Instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { readHeader } from '../src/wire/packet.ts';
import { aLink, type Cluster } from './harness/cluster.ts';
import { settledCluster } from './harness/settled.ts';

const heartbeatMs = 50;
/** Offsets across a period of four heartbeats. */
const phases = Array.from({ length: 40 }, (_, index) => 5 * index);

function quietCluster(options = {}): Cluster {
  return settledCluster({ nodes: 3, ...options }).run(2000);
}

function engineOf(cluster: Cluster, id: number) {
  const { engine } = cluster.machine(id);
  if (engine === undefined) throw new Error(`node ${id} is down`);
  return engine;
}

/** Counts the heartbeats that node 1 sends within `ms`, and how many of them were prepared. */
function heartbeatsIn(cluster: Cluster, ms: number): { readonly all: number; readonly prepared: number } {
  const engine = engineOf(cluster, 1);
  const sent = (): number => engine.status(cluster.now as Instant).counters['heartbeatsSent'] ?? 0;
  const before = sent();
  const step = engine.step.bind(engine);
  let prepared = 0;
  engine.step = (input, now) => {
    if (input.type === 'tick' && engine.isHeartbeatPrepared(now)) prepared += 1;
    return step(input, now);
  };
  cluster.run(ms);
  return { all: sent() - before, prepared };
}

describe('three of four heartbeats are prepared', () => {
  test('in an idle cluster, without changing the heartbeat rate', () => {
    expect(heartbeatsIn(quietCluster(), 10_000)).toEqual({ all: 200, prepared: 150 });
  });

  test.for([
    ['if datagrams are read on arrival', { isHasty: true }],
    [
      'if the timeout is only a few heartbeats',
      { configuration: { timing: { heartbeatMs: 100, suspectMs: 400, suspectMaxMs: 2000 } } },
    ],
    ['on a lossy link', { loss: 0.2 }],
  ] as const)('but not %s', ([, options]) => {
    expect(heartbeatsIn(quietCluster(options).run(5000), 5000).prepared).toBe(0);
  });
});

test('a discarded one does not count as loss, and its nonce is not reused', () => {
  const cluster = quietCluster();
  const counters: number[] = [];
  cluster.filter = (from, to, _link, _via, bytes) => {
    const header = readHeader(bytes);
    if (from === 1 && to === 2 && typeof header !== 'string') counters.push(header.counter);
    return true;
  };
  for (const phase of phases) {
    cluster.run(500 + phase);
    cluster.submit(1);
  }
  cluster.run(500);

  expect(new Set(counters).size).toBe(counters.length);
  const links = engineOf(cluster, 2)
    .status(cluster.now as Instant)
    .peers.flatMap((peer) => peer.links);
  expect(links.map(({ loss }) => loss)).toEqual([0, 0]);
});

test.for(phases)('a crash at %i ms into a round is detected just as quickly', (phase) => {
  const cluster = quietCluster().run(phase);
  cluster.crash(3);
  const tookMs = cluster.runUntil(() => cluster.machine(1).view?.members.length === 2, 1000);
  expect(tookMs).toBeGreaterThan(350 - heartbeatMs);
  expect(tookMs).toBeLessThan(375);
});

test.for(phases)('a pause of 290 ms at %i ms into a round causes no view change', (phase) => {
  const cluster = quietCluster().run(phase);
  const before = cluster.machine(1).view;
  cluster.pause(3, 290);
  cluster.run(2000);
  expect(cluster.machine(1).view).toBe(before);
});

describe.for([2, 3])('with %i nodes', (nodes) => {
  /** Expects that `disturb` changes no node's view, and never interrupts the quorum of node 1. */
  function expectUndisturbed(phase: number, disturb: (cluster: Cluster) => void): void {
    const cluster = quietCluster({ nodes, links: [aLink(0, { mode: 'auto' })] }).run(phase);
    const views = () => [1, 2].map((id) => cluster.machine(id).view);
    const quorum = () => engineOf(cluster, 1).status(cluster.now as Instant).quorum;
    const before = { views: views(), quorum: quorum() };
    disturb(cluster);
    cluster.run(2000);
    expect({ views: views(), quorum: quorum() }).toEqual(before);
  }

  test.for([
    ['of all nodes', () => true],
    ['from one node', (from: number) => from === 2],
    ['to one node', (_from: number, to: number) => to === 2],
  ] as const)('losing the multicast %s at any point of a round disturbs nothing', ([, isLost]) => {
    for (const phase of phases)
      expectUndisturbed(phase, (cluster) => {
        cluster.filter = (from, to, _link, via) => via !== 'multicast' || !isLost(from, to);
      });
  });

  test("a peer's pause of 290 ms at any point of a round disturbs nothing", () => {
    for (const phase of phases) expectUndisturbed(phase, (cluster) => cluster.pause(2, 290));
  });

  test('an outage of the network for 250 ms at any point of a round disturbs nothing', () => {
    for (const phase of phases)
      expectUndisturbed(phase, (cluster) => {
        const until = cluster.now + 250;
        cluster.filter = () => cluster.now >= until;
      });
  });
});
