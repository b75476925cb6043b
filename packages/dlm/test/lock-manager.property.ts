/**
 * Under any sequence of faults, no kernel starts a lockspace while a machine outside its membership may still write.
 * Once all nodes are back, every mount makes progress.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Cluster, membersOf } from './cluster.ts';

const spaces = ['fs', 'vg'] as const;
const names = ['n1', 'n2', 'n3', 'n4'];

type Action =
  | {
      readonly what: 'mount' | 'unmount' | 'lockFile' | 'unlockFile' | 'interruptWait';
      readonly node: string;
      readonly space: string;
    }
  | { readonly what: 'fence' | 'crash' | 'boot' | 'restart'; readonly node: string }
  | { readonly what: 'split'; readonly sides: readonly number[]; readonly counts: readonly number[] }
  | { readonly what: 'messages'; readonly count: number };

const action = (size: number): fc.Arbitrary<Action> => {
  const node = fc.constantFrom(...names.slice(0, size));
  const use = { node, space: fc.constantFrom(...spaces) };
  const sides = fc.array(fc.integer({ min: 0, max: 1 }), { minLength: size, maxLength: size });
  const counts = fc.tuple(fc.nat(4), fc.nat(4));
  return fc.oneof(
    { weight: 4, arbitrary: fc.record({ what: fc.constant('mount' as const), ...use }) },
    { weight: 2, arbitrary: fc.record({ what: fc.constant('unmount' as const), ...use }) },
    {
      weight: 8,
      arbitrary: fc.record({ what: fc.constantFrom('lockFile', 'lockFile', 'unlockFile', 'interruptWait'), ...use }),
    },
    { weight: 3, arbitrary: fc.record({ what: fc.constantFrom('fence', 'crash', 'boot', 'restart'), node }) },
    { weight: 3, arbitrary: fc.record({ what: fc.constant('split' as const), sides, counts }) },
    {
      weight: 6,
      arbitrary: fc.record({ what: fc.constant('messages' as const), count: fc.integer({ min: 1, max: 20 }) }),
    },
  );
};

function perform(cluster: Cluster, one: Action): void {
  switch (one.what) {
    case 'mount':
    case 'unmount':
    case 'lockFile':
    case 'unlockFile':
    case 'interruptWait':
      cluster[one.what](one.node, one.space);
      break;
    case 'fence':
      // Only an absent node is fenced, by a partition with quorum.
      if (!cluster.parts.some((part) => part.includes(one.node) && part.length * 2 > cluster.names.length))
        cluster.fence(one.node);
      break;
    case 'crash':
      cluster.powerOff(one.node);
      cluster.splitAfter([1, 1], ...cluster.parts);
      break;
    case 'boot':
      cluster.boot(one.node);
      break;
    case 'restart':
      cluster.restart(one.node);
      break;
    case 'split':
      cluster.splitAfter(
        one.counts,
        ...[0, 1].map((side) => cluster.names.filter((_, index) => one.sides[index] === side)),
      );
      break;
    case 'messages':
      cluster.settle(one.count);
  }
}

test('a lockspace never excludes a machine that may still write, and all mounts eventually make progress', async () => {
  const runs = fc
    .integer({ min: 2, max: 4 })
    .chain((size) => fc.tuple(fc.constant(size), fc.array(action(size), { maxLength: 40 })));
  await fc.assert(
    fc.property(runs, ([size, actions]) => {
      const cluster = new Cluster(names.slice(0, size), (node, start) => {
        const { space } = start;
        for (const [other, shared] of Object.entries(cluster.running(space))) {
          if (other === node || cluster.isStopped(other, space)) continue;
          expect(shared, `${node} starts ${space} while ${other} has it`).toEqual(membersOf(start));
        }
      });
      // Every other run starts with all nodes mounted, which is the most relevant state.
      if (actions.length % 2 === 0) for (const name of cluster.names) cluster.mount(name, 'fs');
      cluster.settle();
      for (const one of actions) perform(cluster, one);
      for (const name of cluster.names) if (!cluster.isOn(name)) cluster.boot(name);
      cluster.split(cluster.names);
      cluster.settle();
      expect(cluster.resets).toEqual([]);
      for (const space of spaces) {
        // Each program in turn gets the lock and releases it.
        for (const _ of cluster.names)
          for (const node of cluster.holders(space)) {
            cluster.unlockFile(node, space);
            cluster.settle();
          }
        expect(cluster.programs(space)).toEqual([]);
        expect(cluster.waiting(space)).toEqual([]);
        const running = cluster.running(space);
        for (const [node, members] of Object.entries(running)) {
          expect(members).toEqual(Object.keys(running));
          expect(cluster.isStopped(node, space)).toBe(false);
        }
      }
    }),
    { numRuns: 1500 },
  );
});
