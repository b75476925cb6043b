/**
 * One test for each pitfall P1 to P14 in DESIGN.md. Random faults find these cases once in a thousand seeds, or never.
 */
import { describe, expect, test } from 'vitest';
import { Cluster } from './harness/cluster.ts';
import { PuppetTheatre } from './harness/puppets.ts';
import { changesSince, settledCluster } from './harness/settled.ts';
import { framesIn, rewrite } from './harness/wire-tap.ts';

describe('activation', () => {
  test('P1: an ordered entry that arrives before the activation activates the view', () => {
    const cluster = new Cluster({ nodes: 3 });
    cluster.filter = (_from, to, _link, _via, bytes) =>
      to !== 3 ||
      rewrite(bytes, (frame) =>
        frame.type === 'heartbeat' ? { ...frame, active: false } : frame.type !== 'activation',
      );
    cluster.startAll();
    cluster.runUntil(() => cluster.machine(1).active && cluster.machine(1).view?.members.length === 3, 3000);
    expect(cluster.machine(3).active).toBe(false);
    cluster.submit(1);
    cluster.run(30);
    expect(cluster.machine(3).active).toBe(true);
    expect(cluster.machine(3).deliveries).toHaveLength(1);
    cluster.finish();
  });

  test("P4: a lost activation is inferred from any member's heartbeat", () => {
    const cluster = new Cluster({ nodes: 3 });
    cluster.filter = (_from, to, _link, _via, bytes) => to !== 3 || rewrite(bytes, ({ type }) => type !== 'activation');
    cluster.startAll();
    expect(cluster.runUntil(() => cluster.isSettled(), 800)).toBeDefined();
  });

  test('P6: entries of a view whose activation was lost are delivered in an active view', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.run(200);
    const first = theatre.proposal(2, 50, [2, 1, 3]);
    theatre.send(2, first);
    const [promise] = theatre.takeOf('promise');
    theatre.send(
      2,
      theatre.installation(first, [{ view: promise?.report.view ?? first.attempt, members: [1], cut: 0 }]),
    );
    expect(theatre.engine.status(theatre.now as never).active).toBe(false);
    // The others activate, order an entry and lose node 3. This node receives only the next proposal.
    const second = theatre.proposal(2, 51, [2, 1]);
    theatre.send(2, second);
    const entry = {
      rank: 0,
      local: 1,
      service: 'agreed',
      kind: 'application',
      first: true,
      last: true,
      bytes: Buffer.from('late'),
    } as const;
    const holders = [{ node: 2, received: 1, ranges: [] }];
    theatre.send(2, {
      type: 'recoveryPlan',
      attempt: second.attempt,
      groups: [{ view: first.attempt, members: [2, 1], cut: 1, holders }],
    });
    expect(theatre.takeOf('gap')).toHaveLength(1);
    theatre.send(2, { type: 'ordered', view: first.attempt, first: 1, stable: 0, durable: 0, entries: [entry] });
    expect(theatre.takeOf('recovered')).toHaveLength(1);
    theatre.effects = [];
    theatre.send(2, theatre.installation(second, [{ view: first.attempt, members: [2, 1], cut: 1 }]));
    const types = theatre.effects
      .map(({ type }) => type)
      .filter((type) => ['viewActive', 'deliver', 'viewEnding', 'view'].includes(type));
    expect(types).toEqual(['viewActive', 'deliver', 'viewEnding', 'view']);
  });
});

describe('identity', () => {
  test('P2: a node that left is readmitted, because the leave applied to its previous incarnation', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.input(cluster.machine(3), { type: 'leave', reason: 'test' });
    cluster.run(700);
    expect(cluster.machine(1).view?.members.map(({ node }) => node)).toEqual([1, 2]);
    cluster.start(3);
    expect(cluster.runUntil(() => cluster.isSettled(), 2000)).toBeDefined();
    cluster.finish();
  });

  test('a restart within 10 ms is never mistaken for the same incarnation', () => {
    const cluster = settledCluster({ nodes: 3 });
    const before = cluster.now;
    cluster.crash(2);
    cluster.at(cluster.now + 5, () => cluster.start(2));
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeLessThan(700);
    const sizes = cluster
      .machine(1)
      .views.filter(({ at }) => at > before)
      .map(({ view }) => view.members.length);
    expect(sizes).toEqual([2, 3]);
    cluster.finish();
  });
});

describe('numbers', () => {
  test('P3: an equal number from another initiator is refused', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.run(200);
    theatre.send(2, theatre.proposal(2, 40, [2, 1, 3]));
    expect(theatre.takeOf('promise')).toHaveLength(1);
    theatre.send(3, theatre.proposal(3, 40, [3, 1, 2]));
    const [refusal] = theatre.take().filter((frame) => frame.type === 'refusal');
    expect(refusal).toMatchObject({ why: 'stale' });
    theatre.send(3, theatre.proposal(3, 41, [3, 1, 2]));
    expect(theatre.takeOf('promise')).toHaveLength(1);
  });
});

describe('frozen', () => {
  test('P5: watermarks in heartbeats have no effect after a promise', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    const view = theatre.join(2, [2, 1, 3]);
    const entry = (local: number) =>
      ({
        rank: 0,
        local,
        service: 'safe',
        kind: 'application',
        first: true,
        last: true,
        bytes: Buffer.from(`m${local}`),
      }) as const;
    theatre.send(2, {
      type: 'ordered',
      view,
      first: 1,
      stable: 0,
      durable: 0,
      entries: [entry(1), entry(2), entry(3)],
    });
    theatre.effects = [];
    const next = theatre.proposal(2, 101, [2, 1]);
    theatre.send(2, next);
    theatre.overrides = { view, members: [2, 1, 3], active: true, highest: 3, stable: 3, durable: 3 };
    theatre.run(100);
    theatre.send(3, { type: 'tail', view, highest: 3, stable: 3, durable: 3, receiptWanted: true });
    expect(theatre.effects.filter(({ type }) => type === 'deliver')).toEqual([]);
    // The cut is 2. Only this node held the third entry, so it is not delivered.
    theatre.send(2, theatre.installation(next, [{ view, members: [2, 1], cut: 2 }]));
    const delivered = theatre.effects.flatMap((effect) =>
      effect.type === 'deliver' ? [[effect.sequence, effect.transitional]] : [],
    );
    expect(delivered).toEqual([
      [1, true],
      [2, true],
    ]);
  });
});

describe('order', () => {
  test('P7: no message is delayed by seconds at one percent loss', () => {
    const cluster = settledCluster({ nodes: 3, seed: 3, loss: 0.01 });
    const submittedAt = new Map<string, number>();
    cluster.watch = (machine, effect) => {
      if (effect.type !== 'deliver' || machine.id !== effect.origin) return;
      const at = submittedAt.get(String(effect.handle)) ?? 0;
      expect(cluster.now - at).toBeLessThan(250);
    };
    for (let turn = 0; turn < 1500; turn++) {
      const handle = cluster.submit(2);
      submittedAt.set(String(handle), cluster.now);
      if (turn % 4 === 0) cluster.run(1);
    }
    cluster.run(500);
    expect(cluster.machine(2).deliveries).toHaveLength(1500);
    cluster.finish();
  });

  test("P10: the sequencer's own traffic does not starve the others", () => {
    const cluster = settledCluster({ nodes: 3 });
    const sequencer = cluster.machine(1).view?.members[0]?.node ?? 1;
    for (let turn = 0; turn < 100; turn++) {
      for (let burst = 0; burst < 8; burst++) for (const id of [1, 2, 3]) cluster.submit(id);
      for (let more = 0; more < 40; more++) cluster.submit(sequencer);
      cluster.run(1);
    }
    cluster.run(20);
    const counts = [1, 2, 3]
      .filter((id) => id !== sequencer)
      .map((id) => cluster.machine(1).deliveries.filter(({ origin }) => origin === id).length);
    for (const count of counts) expect(count).toBe(800);
    cluster.finish();
  });
});

describe('detection', () => {
  test('P8: a ring of four working paths settles', () => {
    const cluster = settledCluster({ nodes: 4 });
    cluster.cutBoth(1, 3);
    cluster.cutBoth(2, 4);
    cluster.run(2500);
    const since = cluster.now;
    cluster.run(2000);
    expect(changesSince(cluster, since)).toBe(0);
    for (const { view, active } of cluster.up) {
      expect(active).toBe(true);
      expect(view?.members.length).toBeLessThanOrEqual(2);
    }
    cluster.finish();
  });

  test('P9: an attempt does not wait for a member that reports that it cannot reach the initiator', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.join(2, [1, 2, 3]);
    theatre.unheard.add(3);
    theatre.run(400, [2]); // node 3 times out, so this node, the sequencer, starts an attempt with node 2
    expect(theatre.takeOf('proposal').length).toBeGreaterThan(0);
    const started = theatre.now;
    theatre.unheard.add(1);
    for (; theatre.now < started + 1000; theatre.run(10, [2])) {
      if (theatre.effects.some((effect) => effect.type === 'report' && effect.event === 'attemptAbandoned')) break;
    }
    expect(theatre.now - started).toBeLessThan(200);
  });

  test('P11: twenty percent loss causes no view change among five nodes', () => {
    const cluster = settledCluster({ nodes: 5, seed: 4 });
    cluster.loss = 0.2;
    const since = cluster.now;
    cluster.run(30_000);
    expect(changesSince(cluster, since)).toBe(0);
  });

  test('P12: a stall in the first two seconds slows detection for at most ten seconds', () => {
    const cluster = new Cluster({ nodes: 3 }).startAll();
    cluster.at(600, () => cluster.pause(3, 300));
    cluster.runUntil(() => cluster.isSettled() && cluster.now > 10_000, 12_000);
    cluster.run(500);
    cluster.crash(3);
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeLessThanOrEqual(450);
  });

  test('P13: pauses of up to 250 ms, every 400 ms, cause no view change', () => {
    const cluster = settledCluster({ nodes: 5, seed: 6 });
    cluster.run(3000);
    const since = cluster.now;
    for (let at = 0; at < 30_000; at += 400) {
      cluster.at(since + at, () => cluster.pause(1 + cluster.random.integer(5), 50 + cluster.random.integer(201)));
    }
    cluster.run(30_000);
    expect(changesSince(cluster, since)).toBe(0);
  });

  test('P14: half of the nodes failing together are removed in one view change', () => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = settledCluster({ nodes: 6, seed, delayMs: [0, 3] });
      cluster.run(seed * 37);
      const since = cluster.now;
      cluster.partition([1, 2, 3], [4, 5, 6]);
      cluster.run(450);
      const attempts = cluster.up.flatMap(({ reports }) =>
        reports.filter(({ event, at }) => event === 'attempt' && at > since),
      );
      expect(attempts).toHaveLength(2);
      expect(changesSince(cluster, since)).toBe(6);
      for (const { view, active } of cluster.up) {
        expect(view?.members).toHaveLength(3);
        expect(active).toBe(true);
      }
    }
  });
});

test('the harness can inspect its datagrams', () => {
  const seen = new Set<string>();
  const cluster = new Cluster({ nodes: 2 });
  cluster.filter = (_from, _to, _link, _via, bytes) => {
    for (const { type } of framesIn(bytes)) seen.add(type);
    return true;
  };
  cluster.startAll().run(1500);
  expect([...seen]).toEqual(
    expect.arrayContaining([
      'heartbeat',
      'proposal',
      'promise',
      'installation',
      'installed',
      'activation',
      'ping',
      'pong',
    ]),
  );
});
