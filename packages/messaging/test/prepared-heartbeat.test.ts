/** Prepared heartbeats halve the sender's work and make no difference to its peers. */
import type { Instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { readHeader } from '../src/wire/packet.ts';
import type { Cluster } from './harness/cluster.ts';
import { settledCluster } from './harness/settled.ts';

const heartbeatMs = 50;
/** Offsets across a period of two heartbeats. */
const phases = Array.from({ length: 20 }, (_, index) => 5 * index);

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

describe('every second heartbeat is prepared', () => {
  test('in an idle cluster, without changing the heartbeat rate', () => {
    expect(heartbeatsIn(quietCluster(), 10_000)).toEqual({ all: 200, prepared: 100 });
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
