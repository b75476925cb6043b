import { describe, expect, test } from 'vitest';
import type { WitnessView } from '../src/witness/claim.ts';
import { baseOf, longest, viewOf, WitnessWorld } from './witness-world.ts';

const two = baseOf([1, 2]);
const left = (view: WitnessView): WitnessView => ({ ...view, hasLeft: true, isNeeded: false });

describe.for(['disk', 'http'] as const)('the lease of a witness on %s', (kind) => {
  function heldBy1(): WitnessWorld {
    const world = new WitnessWorld(kind, [1, 2]);
    world.view(1, viewOf(5, [1], two));
    world.run(4000);
    expect(world.grants.at(-1)?.node).toBe(1);
    return world;
  }

  /** The first grant that node 2 gets within the 2 s that a new view waits. */
  function claimedBy2(world: WitnessWorld, more: Partial<WitnessView> = {}) {
    world.view(2, { ...viewOf(9, [2], two), ...more });
    world.run(2000);
    return world.grants.find(({ node }) => node === 2);
  }

  test('is released when the vote is no longer needed, so that its holder may fail', () => {
    const world = heldBy1();
    for (const node of [1, 2]) world.view(node, viewOf(6, [1, 2], two));
    world.run(100);
    world.crash(1);
    expect(claimedBy2(world)).toMatchObject({ exclusiveAfterMs: 0 });
  });

  test('is released by a node that leaves, even for a node that starts later', () => {
    const world = heldBy1();
    world.view(1, left(viewOf(5, [1], two)));
    world.run(100);
    world.crash(1);
    world.start(2);
    expect(claimedBy2(world)).toMatchObject({ exclusiveAfterMs: 0 });
  });

  test('ends when its holder is seen to leave, even without a release', () => {
    const world = heldBy1();
    world.crash(1);
    expect(claimedBy2(world, { departed: [{ node: 1, incarnation: 1 }] })).toBeDefined();
  });

  test('does not end because an earlier run of its holder has left', () => {
    const world = heldBy1();
    expect(claimedBy2(world, { departed: [{ node: 1, incarnation: 0 }] })).toBeUndefined();
  });

  test('is not released while its view lasts, because messaging still counts the grant', () => {
    const world = heldBy1();
    world.view(1, { ...viewOf(5, [1], two), isNeeded: false });
    expect(claimedBy2(world)).toBeUndefined();
  });

  test('is not exclusive after a release while an absent node may rely on it', () => {
    const voterSet = baseOf([1, 2, 3, 4]);
    const world = new WitnessWorld(kind, [1, 2, 3, 4]);
    world.view(1, viewOf(5, [1, 2], voterSet));
    world.run(4000);
    const before = world.grants.at(-1);
    world.view(1, left(viewOf(5, [1, 2], voterSet)));
    world.view(3, viewOf(6, [3, 4], voterSet));
    world.run(2000);
    const grant = world.grants.find(({ node }) => node === 3);
    expect(grant?.at).toBeLessThan(before?.until ?? 0);
    expect((grant?.at ?? 0) + (grant?.exclusiveAfterMs ?? 0)).toBeGreaterThan(before?.until ?? Infinity);
  });

  test('is never held twice under releases, departures, hangs and restarts', () => {
    let handovers = 0;
    for (let seed = 1; seed <= 60; seed++) {
      const nodes = [1, 2, 3];
      const voterSet = baseOf(nodes);
      const world = new WitnessWorld(kind, nodes, seed, { algorithm: 'lastManStanding' });
      world.latencyMs = [5, 50, 800][seed % 3] ?? 5;
      /** When each view ended. Its node relies on no grant after that. */
      const endOf = new Map<number, number>();
      const current = new Map<number, WitnessView>();
      const runs = new Map(nodes.map((node) => [node, 1]));
      const departed: { node: number; incarnation: number }[] = [];
      for (let number = 10; number < 50; number++) {
        const node = 1 + world.random.integer(3);
        const chance = world.random.integer(8);
        const view = current.get(node);
        if (chance === 0) world.hang(node, world.random.integer(2) === 0);
        else if (view?.hasLeft === true) {
          // A process cannot exit before its last write has ended.
          world.hang(node, false);
          world.crash(node);
          world.run(world.latencyMs + 50);
          world.start(node);
          runs.set(node, (runs.get(node) ?? 0) + 2);
          current.delete(node);
        } else {
          const isLeaving = view !== undefined && chance < 3;
          if (view !== undefined) endOf.set(view.view.number, world.now);
          if (isLeaving) departed.push({ node, incarnation: runs.get(node) ?? 0 });
          const next = { ...viewOf(number, [node], voterSet), isNeeded: chance > 3, departed: [...departed] };
          current.set(node, isLeaving ? left(view) : next);
          world.view(node, isLeaving ? left(view) : next);
        }
        world.run(1 + world.random.integer(3000));
      }
      world.run(longest[kind]);
      for (const [index, a] of world.grants.entries()) {
        const rivals = world.grants.slice(index + 1).filter((b) => b.node !== a.node && b.at < a.until);
        const early = rivals.filter((b) => b.at < (endOf.get(a.view) ?? Infinity));
        expect(early, `seed ${seed}`).toEqual([]);
        handovers += rivals.length;
      }
    }
    expect(handovers).toBeGreaterThan(50);
  });
});
