import { describe, expect, test } from 'vitest';
import type { WitnessView } from '../src/witness/claim.ts';
import {
  decodeHeader,
  decodeUpToDateRecord,
  decodeSlot,
  encodeHeader,
  encodeSlot,
  type Slot,
  SLOT_BYTES,
} from '../src/witness/slot.ts';
import { baseOf, longest, viewOf, WitnessWorld } from './witness-world.ts';

const nodes = [1, 2, 3, 4];
const voterSet = baseOf(nodes);

describe.for(['disk', 'http'] as const)('a witness on %s', (kind) => {
  test('grants its vote to the requesting view, and keeps renewing it', () => {
    const world = new WitnessWorld(kind, nodes);
    for (const node of [1, 2]) world.view(node, viewOf(5, [1, 2], voterSet));
    world.run(60_000);
    expect(new Set(world.grants.map(({ node }) => node))).toEqual(new Set([1]));
    for (const [index, { at }] of world.grants.entries()) {
      expect(at).toBeLessThan(world.grants[index - 1]?.until ?? Infinity);
    }
    expect(world.grants.at(-1)?.until).toBeGreaterThan(world.now);
  });

  test('votes for only one of two halves, the one with the tie-breaker node', () => {
    const world = new WitnessWorld(kind, nodes, 1, { tieBreaker: 'highest' });
    for (const node of [1, 2]) world.view(node, viewOf(6, [1, 2], voterSet));
    for (const node of [3, 4]) world.view(node, viewOf(7, [3, 4], voterSet));
    world.run(10_000);
    expect(new Set(world.grants.map(({ node }) => node))).toEqual(new Set([3]));
    expect(
      world.verdicts.some(({ node, vote, reason }) => node === 1 && vote === 'deny' && reason.endsWith('node 3, 4')),
    ).toBe(true);
  });

  test('votes for a partition with less than half of the votes only with last_man_standing', () => {
    for (const [algorithm, expected] of [
      ['ffsplit', 0],
      ['lastManStanding', 1],
    ] as const) {
      const world = new WitnessWorld(kind, nodes, 1, { algorithm });
      world.view(4, viewOf(6, [4], voterSet));
      world.run(3000);
      expect(Math.min(1, world.grants.length)).toBe(expected);
    }
  });

  test.for([
    { isolated: 1, others: [2, 3, 4], winner: 2 },
    { isolated: 4, others: [1, 2, 3], winner: 1 },
  ])(
    'with last_man_standing, does not vote for isolated node $isolated while the majority is still forming its view',
    ({ isolated, others, winner }) => {
      const world = new WitnessWorld(kind, nodes, 1, { algorithm: 'lastManStanding', votes: 3 });
      const weighted = { ...voterSet, deviceVotes: 3 };
      world.view(isolated, viewOf(6, [isolated], weighted));
      world.view(winner, viewOf(6, others, weighted, false));
      world.run(600);
      world.view(winner, viewOf(6, others, weighted));
      world.run(5000);
      expect(new Set(world.grants.map(({ node }) => node))).toEqual(new Set([winner]));
    },
  );

  test('with last_man_standing, prefers the minority with the tie-breaker node if there is no majority', () => {
    const world = new WitnessWorld(kind, nodes, 1, { algorithm: 'lastManStanding', tieBreaker: 'highest' });
    for (const node of nodes) world.view(node, viewOf(6, [node], voterSet));
    world.run(5000);
    expect(new Set(world.grants.map(({ node }) => node))).toEqual(new Set([4]));
  });

  test('is not claimed by a view that is quorate without it, so survivors of its first member need not wait', () => {
    const world = new WitnessWorld(kind, nodes);
    for (const node of nodes) world.view(node, viewOf(5, nodes, voterSet));
    world.run(10_000);
    expect(world.grants).toEqual([]);
    expect(world.verdicts.at(-1)?.reason).toContain('is not needed');
    world.crash(1);
    world.crash(2);
    const asked = world.now;
    world.view(3, viewOf(6, [3, 4], voterSet));
    world.run(2000);
    expect(world.grants[0]?.at).toBeLessThan(asked + 1500);
  });

  test('lets the lease expire once the vote is no longer needed', () => {
    const world = new WitnessWorld(kind, nodes);
    world.view(1, viewOf(5, [1, 2], voterSet));
    world.run(4000);
    world.view(1, viewOf(6, nodes, voterSet));
    const { length } = world.grants;
    world.run(30_000);
    expect(world.grants).toHaveLength(length);
  });

  test('follows its holder to a new view immediately, and reports how long the previous view may still rely on it', () => {
    const world = new WitnessWorld(kind, nodes);
    world.view(1, viewOf(5, [1, 2], voterSet));
    world.run(4000);
    const asked = world.now;
    world.view(1, viewOf(6, [1, 2], voterSet));
    world.run(1000);
    const moved = world.grants.find(({ view }) => view === 6);
    expect(moved?.at).toBeLessThan(asked + 500);
    const before = world.grants.findLast(({ view }) => view === 5);
    expect(moved?.exclusiveAfterMs).toBeGreaterThanOrEqual((before?.until ?? 0) - (moved?.at ?? 0));
  });

  test('moves to another holder only after the lease has expired', () => {
    const world = new WitnessWorld(kind, nodes);
    world.view(1, viewOf(5, [1, 2], voterSet));
    world.view(3, viewOf(6, [3, 4], voterSet));
    world.run(5000);
    world.crash(1);
    world.run(longest[kind] + 10_000);
    world.checkExclusive();
    expect(world.grants.at(-1)?.node).toBe(3);
  });

  test('is lost in time if the path hangs, and delayed requests do no harm', () => {
    const world = new WitnessWorld(kind, nodes);
    world.view(1, viewOf(5, [1, 2], voterSet));
    world.view(3, viewOf(6, [3, 4], voterSet));
    world.run(5000);
    world.hang(1, true);
    world.run(longest[kind] + 10_000);
    expect(world.grants.at(-1)?.node).toBe(3);
    world.hang(1, false);
    world.run(longest[kind] + 10_000);
    world.checkExclusive();
    expect(world.grants.at(-1)?.node).toBe(3);
  });

  test('treats the lease of a previous incarnation as another node’s', () => {
    const world = new WitnessWorld(kind, nodes);
    world.view(1, viewOf(5, [1, 2], voterSet));
    world.run(4000);
    world.crash(1);
    world.start(1);
    const before = world.grants.length;
    world.view(1, viewOf(9, [1, 2], voterSet));
    world.run(kind === 'disk' ? 5000 : 15_000);
    expect(world.grants).toHaveLength(before);
    world.run(longest[kind]);
    expect(world.grants.length).toBeGreaterThan(before);
  });

  test('never grants its vote twice under crashes, hangs, torn writes and restarts', () => {
    for (let seed = 1; seed <= 150; seed++) {
      const world = new WitnessWorld(kind, nodes, seed, { algorithm: seed % 3 === 0 ? 'ffsplit' : 'lastManStanding' });
      world.latencyMs = [5, 50, 800, 2400][seed % 4] ?? 5;
      const leaders = [1, 2, 3];
      let number = 10;
      for (let turn = 0; turn < 40; turn++) {
        const node = leaders[world.random.integer(3)] as number;
        const chance = world.random.integer(10);
        if (chance === 0) world.crash(node);
        else if (chance === 1 && !world.isUp(node)) world.start(node);
        else if (chance === 2) world.hang(node, world.random.integer(2) === 0);
        else if (chance === 3 && kind === 'disk') world.tear(node);
        else if (chance < 7 && world.isUp(node)) world.view(node, viewOf((number += 1), [node, 4], voterSet));
        world.run(world.random.integer(4000));
      }
      world.checkExclusive();
      world.latencyMs = 5;
      for (const node of leaders) {
        world.hang(node, false);
        if (world.isUp(node)) world.crash(node);
      }
      world.start(2);
      world.view(2, viewOf(number + 1, [2, 4], voterSet));
      world.run(longest[kind] + 20_000);
      world.checkExclusive();
      expect(world.grants.at(-1)?.view, `seed ${seed}`).toBe(number + 1);
    }
  });
});

describe.for(['disk', 'http'] as const)(
  'a witness on %s that notes which nodes hold the latest acknowledged change',
  (kind) => {
    const two = baseOf([1, 2]);
    const alone = (node: number, number: number, more: Partial<WitnessView> = {}): WitnessView => ({
      ...viewOf(number, [node], two),
      ...more,
    });
    const last = (world: WitnessWorld, node: number) => world.verdicts.findLast((verdict) => verdict.node === node);

    /** Node 1 holds the vote alone and acknowledges a change. Then its power fails. */
    function acknowledgedBy1(): WitnessWorld {
      const world = new WitnessWorld(kind, [1, 2]);
      world.view(1, alone(1, 5));
      world.run(3000);
      expect(last(world, 1)).toMatchObject({ vote: 'grant', isNoted: false });
      world.view(1, alone(1, 5, { acknowledgesAlone: true }));
      world.run(100);
      expect(last(world, 1)).toMatchObject({ vote: 'grant', isNoted: true });
      world.crash(1);
      return world;
    }

    test('votes for no view that lacks the change', () => {
      const world = acknowledgedBy1();
      world.view(2, alone(2, 9));
      world.run(longest[kind] + 10_000);
      expect(last(world, 2)).toMatchObject({ vote: 'deny', newestOn: [1] });
      world.start(1);
      world.view(1, alone(1, 10));
      world.run(longest[kind]);
      expect(last(world, 1)?.vote).toBe('grant');
    });

    test('votes for either node if nothing was acknowledged alone', () => {
      const world = new WitnessWorld(kind, [1, 2]);
      world.view(1, alone(1, 5));
      world.run(3000);
      world.crash(1);
      world.view(2, alone(2, 9));
      world.run(longest[kind] + 10_000);
      expect(last(world, 2)?.vote).toBe('grant');
    });

    test('votes without delay for a node that merged with a noted one, even if their view did not need the vote', () => {
      const world = acknowledgedBy1();
      world.start(1);
      world.run(longest[kind]);
      for (const node of [1, 2]) world.view(node, { ...viewOf(11, [1, 2], two), storedOn: [1, 2] });
      world.run(longest[kind]);
      expect(last(world, 1)?.reason).toContain('is not needed');
      world.crash(1);
      world.view(2, alone(2, 12));
      world.run(2500);
      expect(last(world, 2)?.vote).toBe('grant');
    });

    test.for([true, false])('counts a merged node only once it has stored the CIB; vote needed: %s', (isNeeded) => {
      const world = acknowledgedBy1();
      world.start(1);
      world.run(longest[kind]);
      for (const node of [1, 2]) world.view(node, { ...viewOf(11, [1, 2], two), isNeeded, storedOn: [1] });
      world.run(longest[kind] + 10_000);
      world.crash(1);
      world.view(2, alone(2, 12));
      world.run(longest[kind] + 10_000);
      expect(last(world, 2)).toMatchObject({ vote: 'deny', newestOn: [1] });
    });

    test.for([4, 5])('makes view %i re-form after view 5 held the vote, even if that slot is torn', (number) => {
      const world = new WitnessWorld(kind, [1, 2]);
      world.view(1, alone(1, 5));
      world.run(3000);
      world.crash(1);
      if (kind === 'disk') world.tear(1);
      world.view(2, alone(2, number));
      world.run(longest[kind] + 10_000);
      expect(last(world, 2)).toMatchObject({ vote: 'wait', mustExceed: 5 });
      expect(world.verdicts.filter(({ node, vote }) => node === 2 && vote === 'grant')).toEqual([]);
      world.view(2, alone(2, 6));
      world.run(2500);
      expect(last(world, 2)?.vote).toBe('grant');
    });

    test('does not vote for a node that does not remember the noted view', () => {
      const world = new WitnessWorld(kind, [1, 2]);
      for (const node of [1, 2]) world.view(node, { ...viewOf(11, [1, 2], two), storedOn: [1, 2] });
      world.run(1000);
      for (const node of [1, 2]) world.crash(node);
      world.start(1);
      world.view(1, alone(1, 12, { lineage: 7 }));
      world.run(longest[kind] + 10_000);
      expect(last(world, 1)).toMatchObject({ vote: 'deny', newestOn: [2] });
      expect(world.grants).toEqual([]);
      world.start(2);
      world.view(2, alone(2, 12, { lineage: 11 }));
      world.run(2500);
      expect(last(world, 2)?.vote).toBe('grant');
    });

    test('notes every view in which the same nodes acknowledge alone', () => {
      const world = acknowledgedBy1();
      world.start(1);
      world.view(1, alone(1, 8, { lineage: 5 }));
      world.run(longest[kind]);
      expect(last(world, 1)).toMatchObject({ vote: 'grant', isNoted: false });
      world.view(1, alone(1, 8, { acknowledgesAlone: true }));
      world.run(100);
      expect(last(world, 1)).toMatchObject({ vote: 'grant', isNoted: true });
      world.view(1, alone(1, 9, { lineage: 5 }));
      world.run(longest[kind]);
      expect(last(world, 1)).toMatchObject({ vote: 'deny', newestOn: [2] });
    });

    test('makes a re-created cluster continue above the noted view number', () => {
      const world = new WitnessWorld(kind, [1, 2]);
      const both = (number: number): void => {
        for (const node of [1, 2]) world.view(node, { ...viewOf(number, [1, 2], two), storedOn: [1, 2] });
        world.run(4000);
      };
      both(400);
      both(500);
      both(2);
      expect(last(world, 1)).toMatchObject({ vote: 'wait', mustExceed: 500 });
      both(501);
      world.crash(1);
      world.view(2, alone(2, 502, { lineage: 501 }));
      world.run(2500);
      expect(last(world, 2)?.vote).toBe('grant');
    });

    test('votes for a view that an operator has told to proceed, and notes that view as the newest', () => {
      const world = acknowledgedBy1();
      world.view(2, alone(2, 9, { goesOnWithout: true }));
      world.run(longest[kind] + 10_000);
      expect(last(world, 2)?.vote).toBe('grant');
      world.crash(2);
      world.start(1);
      world.view(1, alone(1, 10));
      world.run(longest[kind] + 10_000);
      expect(last(world, 1)).toMatchObject({ vote: 'deny', newestOn: [2] });
    });

    test('never lets a later view miss an acknowledged change under hangs, crashes and torn writes', () => {
      let all = 0;
      for (let seed = 1; seed <= 60; seed += 1) {
        const world = new WitnessWorld(kind, [1, 2], seed, { algorithm: 'lastManStanding' });
        world.latencyMs = [5, 50, 800][seed % 3] ?? 5;
        /** The last change that each node has on disk. */
        const has = new Map([1, 2].map((node) => [node, 0]));
        let acknowledged = 0;
        let number = 10;
        let seen = 0;
        for (let turn = 0; turn < 40; turn += 1) {
          const node = 1 + world.random.integer(2);
          const chance = world.random.integer(10);
          if (chance === 0) world.crash(node);
          else if (chance === 1 && !world.isUp(node)) world.start(node);
          else if (chance === 2) world.hang(node, world.random.integer(2) === 0);
          else if (chance === 3 && kind === 'disk' && !world.isUp(node)) world.tear(node);
          else if (chance < 8 && world.isUp(node))
            world.view(node, alone(node, (number += 1), { acknowledgesAlone: true }));
          world.run(world.random.integer(4000));
          for (const { node: holder, vote, isNoted } of world.verdicts.slice(seen)) {
            if (vote !== 'grant') continue;
            expect(has.get(holder), `seed ${seed}, turn ${turn}, node ${holder}`).toBe(acknowledged);
            if (isNoted === true) has.set(holder, (acknowledged += 1));
          }
          seen = world.verdicts.length;
        }
        all += acknowledged;
      }
      expect(all).toBeGreaterThan(500);
    });
  },
);

describe('a disk slot', () => {
  const slot: Slot = {
    node: 65_535,
    incarnation: 2 ** 48 - 1,
    promised: 2 ** 47,
    accepted: 2 ** 40 + 3,
    view: { number: 2 ** 45, hash: 0xffffffff },
    members: Array.from({ length: 32 }, (_, index) => index + 1),
    base: { generation: 3, revision: 2 ** 31 },
    sequence: 0xffffffff,
  };

  test('round-trips, and is rejected if corrupted', () => {
    const bytes = encodeSlot(slot);
    expect(decodeSlot(bytes)).toEqual(slot);
    expect(decodeSlot(new Uint8Array(SLOT_BYTES))).toBe('empty');
    for (const at of [0, 4, 46, 47, 500, 2047, SLOT_BYTES - 1]) {
      const spoilt = Uint8Array.from(bytes);
      spoilt[at] = (spoilt[at] ?? 0) ^ 0x40;
      expect(decodeSlot(spoilt)).toBe('torn');
    }
    expect(decodeSlot(bytes.subarray(1))).toBe('torn');
  });

  test('may have a record, which is readable even if the rest is torn', () => {
    const all = Array.from({ length: 64 }, (_, index) => index + 1);
    const newest = { number: 2 ** 40, ballot: 2 ** 33 + 1, nodes: all, since: 2 ** 44 + 5 };
    const bytes = encodeSlot({ ...slot, newest });
    expect(decodeSlot(bytes)).toEqual({ ...slot, newest });
    bytes.fill(0xee, 512, 1024);
    expect(decodeSlot(bytes)).toBe('torn');
    expect(decodeUpToDateRecord(bytes)).toEqual(newest);
    bytes[2060] = 7;
    expect(decodeUpToDateRecord(bytes)).toBeUndefined();
    expect(decodeUpToDateRecord(new Uint8Array(SLOT_BYTES))).toBeUndefined();
  });

  test('is preceded by a header that names the cluster and its nodes', () => {
    const header = { cluster: 'demo', nodes: [7, 300] };
    expect(decodeHeader(encodeHeader(header))).toEqual(header);
    expect(decodeHeader(new Uint8Array(SLOT_BYTES))).toBeUndefined();
    const spoilt = encodeHeader(header);
    spoilt[40] = (spoilt[40] ?? 0) ^ 1;
    expect(decodeHeader(spoilt)).toBeUndefined();
  });
});
