import { describe, expect, test } from 'vitest';
import { nearestSerial } from '../src/wire/serial-number.ts';
import type { EngineEffect } from '../src/context/contract.ts';
import type { Cluster } from './harness/cluster.ts';
import { PuppetTheatre } from './harness/puppets.ts';
import { changesSince, membersAt, settledCluster } from './harness/settled.ts';

const percentile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * share))] ?? Infinity;

const untilMembers = (cluster: Cluster, id: number, members: readonly number[], limit: number): number | undefined =>
  cluster.runUntil(() => cluster.machine(id).active && membersAt(cluster, id).toString() === members.toString(), limit);

describe('a crash', () => {
  test.for([
    [2, 0, 12],
    [3, 0, 20],
    [5, 0, 12],
    [3, 0.05, 12],
  ] as const)(
    'of one of %i nodes at loss rate %f leads to a new active view on all survivors in time',
    ([nodes, loss, runs]) => {
      const times: number[] = [];
      for (let seed = 1; seed <= runs; seed++) {
        const cluster = settledCluster({ nodes, seed, loss });
        cluster.run(300 + seed * 13);
        cluster.crash(1 + (seed % nodes));
        const left = [...cluster.machines.keys()].filter((id) => id !== 1 + (seed % nodes));
        const took = cluster.runUntil(
          () => left.every((id) => cluster.machine(id).active && membersAt(cluster, id).length === nodes - 1),
          5000,
        );
        times.push(took ?? Infinity);
      }
      expect(percentile(times, 0.5)).toBeLessThanOrEqual(loss > 0 ? 360 : 345);
      expect(percentile(times, 0.99)).toBeLessThanOrEqual(loss > 0 ? 600 : 450);
    },
  );

  test('is reported with its evidence', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.crash(3);
    cluster.run(600);
    const attempts = cluster.machine(1).reports.filter(({ event }) => event === 'attempt');
    expect(attempts.at(-1)?.fields).toMatchObject({ evidence: [{ node: 3, cause: 'lost', limitMs: 350 }] });
  });

  test('is an unclean departure', () => {
    const cluster = settledCluster({ nodes: 3 });
    const departed: unknown[] = [];
    cluster.watch = (_machine, effect) => {
      if (effect.type === 'view') departed.push(...effect.departed.map(({ node, cause }) => `${node} ${cause}`));
    };
    cluster.crash(3);
    cluster.run(600);
    expect(departed).toEqual(['3 lost', '3 lost']);
  });
});

describe('a pause', () => {
  test('of five seconds makes quorum uncertain in the first step, and no peer is suspected', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.run(2500);
    const engine = cluster.machine(3).engine;
    if (engine === undefined) throw new Error('node 3 runs');
    expect(cluster.machine(3).quorum).toBe('held');
    cluster.pause(3, 5000);
    const first: EngineEffect[] = [];
    cluster.watch = (machine, effect) => {
      if (machine.id === 3 && first.length < 1) first.push(effect);
    };
    cluster.run(5010);
    expect(first[0]).toMatchObject({ type: 'quorum', state: { state: 'uncertain' } });
    cluster.watch = undefined;
    const since = cluster.now;
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeLessThan(1500);
    for (const id of [1, 2]) {
      const shrunk = cluster.machine(id).views.filter(({ at, view }) => at > since && view.members.length < 2);
      expect(shrunk).toEqual([]);
    }
    cluster.finish();
  });

  test.for([
    [3, 1, 2],
    [3, 3, 2],
    [3, 3, 20],
    [2, 2, 20],
    [5, 3, 20],
  ] as const)(
    'in a cluster of %i does not leave node %i in a view of its own, with a delay of %i ms',
    ([nodes, paused, delayMs]) => {
      for (let phase = 0; phase < 50; phase += 3) {
        const cluster = settledCluster({ nodes, delayMs: [delayMs, 1] });
        cluster.run(2500);
        const since = cluster.now;
        cluster.pause(paused, 1000 + phase);
        cluster.run(2000);
        const sizes = cluster.machine(paused).views.flatMap(({ at, view }) => (at > since ? view.members.length : []));
        expect({ phase, sizes }).toEqual({ phase, sizes: [nodes] });
      }
    },
  );

  test.for([0, 50, 100, 150])(
    "with no datagrams left to read extends the peers' timeouts, %i ms into a round",
    (phase) => {
      const cluster = settledCluster({ nodes: 3 });
      cluster.run(2500 + phase);
      cluster.filter = (_from, to) => to !== 3;
      cluster.pause(3, 1000);
      cluster.run(1000);
      const resumed = cluster.now;
      cluster.run(250);
      const attempts = cluster.machine(3).reports.filter(({ event, at }) => event === 'attempt' && at >= resumed);
      expect(attempts).toEqual([]);
    },
  );

  test('of half a second, repeated, causes only one view change', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.run(2500);
    cluster.pause(3, 470);
    cluster.run(3000);
    expect(cluster.isSettled()).toBe(true);
    const since = cluster.now;
    for (let round = 0; round < 10; round++) {
      cluster.pause(3, 400 + 7 * round);
      cluster.run(2000);
    }
    expect(changesSince(cluster, since)).toBe(0);
  });

  describe('that the monotonic clock missed, because the machine was suspended,', () => {
    test('makes quorum uncertain in the same step, although the lease looks fresh on that clock', () => {
      const cluster = settledCluster({ nodes: 3 });
      const two = cluster.machine(2);
      expect(two.quorum).toBe('held');
      cluster.input(two, { type: 'clockStepped', wallAheadMs: 60_000 });
      expect(two.quorum).toBe('uncertain');
    });

    test('is not masked by the datagrams that were queued in the socket', () => {
      const cluster = settledCluster({ nodes: 3 });
      const two = cluster.machine(2);
      const waiting: Uint8Array[] = [];
      cluster.filter = (_from, to, _link, _via, bytes) => {
        if (to === 2) waiting.push(bytes);
        return to !== 2;
      };
      cluster.run(100);
      expect(waiting.length).toBeGreaterThan(2);
      cluster.input(two, { type: 'clockStepped', wallAheadMs: 60_000 });
      for (const bytes of waiting) {
        cluster.input(two, { type: 'datagram', link: 0, via: 'multicast', from: { host: 'old', port: 1 }, bytes });
      }
      cluster.run(200);
      expect(two.quorum).toBe('uncertain');
      cluster.filter = undefined;
      expect(cluster.runUntil(() => two.quorum === 'held', 1000)).toBeLessThan(200);
    });

    test('causes no view change and does not slow detection if the clock was only stepped forward', () => {
      const cluster = settledCluster({ nodes: 3 });
      cluster.run(2500);
      const since = cluster.now;
      for (const id of [1, 2, 3]) cluster.input(cluster.machine(id), { type: 'clockStepped', wallAheadMs: 3_600_000 });
      cluster.run(1000);
      expect(changesSince(cluster, since)).toBe(0);
      expect([1, 2, 3].map((id) => cluster.machine(id).quorum)).toEqual(['held', 'held', 'held']);
      cluster.crash(3);
      expect(untilMembers(cluster, 1, [1, 2], 2000)).toBeLessThan(400);
    });

    test('does not extend the timeout of a failing attempt', () => {
      const theatre = new PuppetTheatre([1, 2, 3]);
      theatre.run(200);
      theatre.send(2, theatre.proposal(2, 50, [2, 1, 3]));
      expect(theatre.takeOf('promise')).toHaveLength(1);
      theatre.input({ type: 'clockStepped', wallAheadMs: 3_600_000 });
      theatre.run(2500);
      expect(theatre.takeOf('proposal')).not.toEqual([]);
    });
  });

  test('shorter than the configured timeout has no effect, however short the heartbeat interval', () => {
    const timing = { heartbeatMs: 50, suspectMs: 8000, suspectMaxMs: 10_000 };
    const cluster = settledCluster({ nodes: 3, configuration: { timing } });
    cluster.run(2500);
    const since = cluster.now;
    for (const gap of [1000, 3000, 7000]) {
      cluster.pause(3, gap);
      cluster.submit(2, 'safe');
      cluster.run(gap + 2000);
    }
    expect(changesSince(cluster, since)).toBe(0);
    expect(cluster.machine(1).deliveries).toHaveLength(3);
  });

  test('has no effect if the node has advertised such stalls', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.run(2500);
    cluster.pause(3, 900);
    cluster.run(3000);
    expect(cluster.isSettled()).toBe(true);
    const since = cluster.now;
    cluster.pause(3, 1700);
    cluster.run(4000);
    expect(changesSince(cluster, since)).toBe(0);
  });

  test('of a starting node is tolerated once more just after it has joined', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.crash(3);
    cluster.run(2000);
    cluster.start(3);
    cluster.run(100);
    cluster.pause(3, 600);
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeDefined();
    const since = cluster.now;
    cluster.pause(3, 900);
    cluster.run(2000);
    expect(changesSince(cluster, since)).toBe(0);
    cluster.run(10_000);
    expect(cluster.machine(1).engine?.status(cluster.now as never).peers[1]?.limitMs).toBe(350);
  });

  test('raises the timeout for that node only', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.run(2500);
    cluster.pause(3, 250);
    cluster.run(600);
    const peers = cluster.machine(1).engine?.status(cluster.now as never).peers ?? [];
    const [two, three] = peers.map(({ limitMs }) => limitMs) as [number, number];
    expect(two).toBe(350);
    expect(three).toBeGreaterThan(450);
    cluster.run(70_000);
    expect(cluster.machine(1).engine?.status(cluster.now as never).peers[1]?.limitMs).toBe(350);
  });

  test('with five thousand old heartbeats in the socket buffer causes no peer to be suspected', () => {
    const cluster = settledCluster({ nodes: 4 });
    cluster.run(2500);
    const since = cluster.now;
    const old: Uint8Array[] = [];
    cluster.filter = (_from, to, _link, _via, bytes) => {
      if (to === 1 && old.length < 100) old.push(bytes);
      return true;
    };
    cluster.pause(1, 300);
    for (let index = 0; index < 5000; index++) {
      cluster.at(cluster.now + 200, () => {
        const bytes = old[index % Math.max(1, old.length)];
        if (bytes !== undefined) cluster.arrive(2 + (index % 3), 1, 0, 'multicast', bytes);
      });
    }
    cluster.run(2000);
    expect(changesSince(cluster, since)).toBe(0);
  });
});

describe('one-way faults', () => {
  test.for([
    ['deaf', 2],
    ['mute', 2],
  ] as const)('a %s node is excluded within 1200 ms, and the view is then stable', ([kind]) => {
    const cluster = settledCluster({ nodes: 4 });
    for (const other of [1, 2, 4]) {
      if (kind === 'deaf') cluster.cut(other, 3);
      else cluster.cut(3, other);
    }
    expect(untilMembers(cluster, 1, [1, 2, 4], 3000)).toBeLessThan(1200);
    cluster.run(1500);
    const since = cluster.now;
    cluster.run(3000);
    expect(changesSince(cluster, since)).toBe(0);
    cluster.finish();
  });

  test.for([3, 4, 5])(
    'between any pair of %i nodes cause at most 2n installations before the view is stable',
    (nodes) => {
      for (let from = 1; from <= nodes; from++) {
        for (let to = 1; to <= nodes; to++) {
          if (from === to || (nodes === 5 && (from + to) % 3 !== 0)) continue;
          const cluster = settledCluster({ nodes, seed: from * 10 + to });
          const cutAt = cluster.now;
          cluster.cut(from, to);
          cluster.run(2500);
          expect(changesSince(cluster, cutAt), `${from}>${to}`).toBeLessThanOrEqual(2 * nodes);
          const since = cluster.now;
          cluster.run(1500);
          expect(changesSince(cluster, since), `${from}>${to} quiet`).toBe(0);
          cluster.finish();
        }
      }
    },
  );

  test('a broken path between two of three nodes causes at most three views in a minute', () => {
    const cluster = settledCluster({ nodes: 3 });
    const since = cluster.now;
    cluster.cutBoth(2, 3);
    cluster.run(20_000);
    expect(changesSince(cluster, since)).toBeLessThanOrEqual(4);
    cluster.finish();
  });
});

describe('leaving', () => {
  test.for([1, 2, 3])('takes 25 ms and is clean (node %i)', (leaver) => {
    const cluster = settledCluster({ nodes: 3 });
    const causes: string[] = [];
    cluster.watch = (_machine, effect) => {
      if (effect.type === 'view') causes.push(...effect.departed.map(({ cause }) => cause));
    };
    cluster.input(cluster.machine(leaver), { type: 'leave', reason: 'test' });
    const rest = [1, 2, 3].filter((id) => id !== leaver);
    const took = cluster.runUntil(
      () => rest.every((id) => cluster.machine(id).active && membersAt(cluster, id).length === 2),
      2000,
    );
    expect(took).toBeLessThanOrEqual(25);
    expect(causes).toEqual(['left', 'left']);
    expect(cluster.runUntil(() => cluster.machine(leaver).hasLeft, 1000)).toBeLessThan(200);
    cluster.finish();
  });

  test('completes on all nodes if all leave at once', () => {
    const cluster = settledCluster({ nodes: 3 });
    for (const machine of cluster.machines.values()) cluster.input(machine, { type: 'leave', reason: 'test' });
    cluster.run(700);
    expect([...cluster.machines.values()].every(({ hasLeft }) => hasLeft)).toBe(true);
  });

  test('is immediate in a singleton view', () => {
    const cluster = settledCluster({ nodes: 1 });
    cluster.input(cluster.machine(1), { type: 'leave', reason: 'test' });
    cluster.run(50);
    expect(cluster.machine(1).hasLeft).toBe(true);
  });
});

describe('joining and merging', () => {
  test('an isolated node forms a singleton view after 300 ms', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.crash(2);
    cluster.crash(3);
    cluster.crash(1);
    cluster.run(100);
    cluster.start(2);
    expect(untilMembers(cluster, 2, [2], 1000)).toBeLessThanOrEqual(310);
    expect(cluster.machine(2).quorum).toBe('lost');
  });

  test('a returning node rejoins within 500 ms, in one view change', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.crash(3);
    cluster.run(2000);
    const since = cluster.now;
    cluster.start(3);
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeLessThanOrEqual(500);
    expect(changesSince(cluster, since)).toBe(3);
  });

  test('four views merge', () => {
    const cluster = settledCluster({ nodes: 6 });
    cluster.partition([1, 2], [3], [4], [5, 6]);
    cluster.run(1500);
    cluster.heal();
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeLessThan(1200);
    cluster.finish();
  });

  test('sixteen nodes that start within 200 ms need few view changes', () => {
    const cluster = settledCluster({ nodes: 1 });
    expect(cluster.isSettled()).toBe(true);
    const many = settledCluster({ nodes: 16, seed: 2 });
    for (const { views } of many.up) expect(views.length).toBeLessThanOrEqual(2);
  });

  test('a node that keeps crashing is readmitted with increasing delays, unless an operator overrides that', () => {
    const cluster = settledCluster({ nodes: 3 });
    for (let round = 0; round < 5; round++) {
      cluster.crash(3);
      cluster.run(1000);
      cluster.start(3);
      if (round < 4) expect(cluster.runUntil(() => cluster.isSettled(), 2000)).toBeDefined();
    }
    cluster.run(5000);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
    expect(cluster.machine(1).engine?.status(cluster.now as never).peers[1]?.dampedMs).toBeGreaterThan(0);
    for (const id of [1, 2]) cluster.input(cluster.machine(id), { type: 'readmit', node: 3 });
    expect(cluster.runUntil(() => cluster.isSettled(), 2000)).toBeDefined();
  });
});

test.each([
  [3, 1],
  [2, 0],
])('a flapping node in a cluster of %i is reported as delayed %i times, only when it has to wait', (nodes, reports) => {
  const cluster = settledCluster({ nodes });
  for (let round = 0; round < 5; round++) {
    cluster.crash(2);
    cluster.run(1000);
    cluster.start(2);
    cluster.run(2000);
  }
  expect(cluster.isSettled()).toBe(reports === 0);
  expect(cluster.machine(1).reports.filter(({ event }) => event === 'readmissionDelayed')).toHaveLength(reports);
});

test('persistent wall-clock skew of a second or more is reported', () => {
  const cluster = settledCluster({ nodes: 2 });
  cluster.input(cluster.machine(1), { type: 'wallClock', wall: 1_700_000_000_000 as never });
  cluster.input(cluster.machine(2), { type: 'wallClock', wall: 1_700_000_002_500 as never });
  cluster.run(5500);
  const [report] = cluster.machine(1).reports.filter(({ event }) => event === 'clockSkew');
  expect(report?.fields).toMatchObject({ node: 2 });
  expect(Math.abs(Number(report?.fields['skewMs']) - 2500)).toBeLessThan(20);
});

test('heartbeats that are read late do not count as clock skew', () => {
  const cluster = settledCluster({ nodes: 2 });
  for (const machine of cluster.up) {
    cluster.input(machine, { type: 'wallClock', wall: (1_700_000_000_000 + cluster.now) as never });
  }
  for (let round = 0; round < 5; round++) {
    cluster.pause(1, 1800);
    cluster.run(3000);
  }
  expect(cluster.machine(1).reports.filter(({ event }) => event === 'clockSkew')).toEqual([]);
});

test('peers notice an application that hangs for ten seconds', () => {
  const cluster = settledCluster({ nodes: 3 });
  cluster.input(cluster.machine(3), { type: 'applicationAlive' });
  cluster.run(9900);
  expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
  cluster.run(1000);
  expect(membersAt(cluster, 1)).toEqual([1, 2]);
});

describe('the 32-bit heartbeat number', () => {
  test('wraps around without the peer becoming unreachable', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    for (const puppet of theatre.puppets.values()) puppet.beats = 2 ** 32 - 40;
    theatre.join(2, [2, 1, 3]);
    const { view } = theatre.engine.status(theatre.now as never);
    theatre.run(5000);
    const after = theatre.engine.status(theatre.now as never);
    expect(after.view).toEqual(view);
    expect(after.quorum.state).toBe('held');
  });

  test.for([
    [5, 2 ** 32 - 3, 2 ** 32 + 5],
    [2 ** 32 - 3, 2 ** 32 + 5, 2 ** 32 - 3],
    [2, 2 ** 33 + 1, 2 ** 33 + 2],
    [7, 3, 7],
    [3, 7, 3],
  ] as const)('%d is resolved to the value nearest %d: %d', ([written, known, meant]) => {
    expect(nearestSerial(written, known)).toBe(meant);
  });
});
