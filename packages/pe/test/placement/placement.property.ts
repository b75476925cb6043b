import { importCib, INFINITY, type Cib } from '@systole/cib';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { type Decision } from '@systole/pe';
import { noon } from '../support/cluster.ts';
import { randomCib } from '../support/random-cib.ts';

function cibOf(seed: number, isRich: boolean): Cib {
  const imported = importCib(randomCib(seed, { isRich }));
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

const placeAll = (cib: Cib): Decision => schedule(cib, { now: noon });

const brief = (placement: Decision['placement']): readonly string[] =>
  placement.places
    .filter((place) => place !== undefined)
    .map(({ instance, node, nextRole }) => `${instance.id} ${node?.name} ${nextRole}`);

const seeds = fc.integer({ min: 0, max: 1_000_000 });
const runs = { numRuns: 60 };

describe('in every cluster', () => {
  test('the order of nodes and constraints in the configuration does not matter', async () => {
    await fc.assert(
      fc.property(seeds, fc.iterator(fc.nat(), { minLength: Infinity }), (seed, stream) => {
        const cib = cibOf(seed, false);
        const shuffle = <T>(list: readonly T[]): readonly T[] =>
          list
            .map((value) => ({ value, key: stream.next().value ?? 0 }))
            .toSorted((a, b) => a.key - b.key)
            .map(({ value }) => value);
        const { configuration } = cib;
        const shuffled: Cib = {
          ...cib,
          configuration: {
            ...configuration,
            nodes: shuffle(configuration.nodes),
            constraints: shuffle(configuration.constraints),
          },
        };
        expect(brief(placeAll(shuffled).placement)).toEqual(brief(placeAll(cib).placement));
      }),
      runs,
    );
  });

  test('mandatory colocations and anti-colocations are satisfied', async () => {
    await fc.assert(
      fc.property(seeds, (seed) => {
        const { constraints, placement } = placeAll(cibOf(seed, false));
        for (const { dependent, primary, score, nodeAttribute } of constraints.colocations) {
          if (Math.abs(score) < INFINITY) continue;
          if (dependent.kind !== 'primitive' || primary.kind !== 'primitive' || nodeAttribute !== '#uname') continue;
          const [one, other] = [placement.places[dependent.index], placement.places[primary.index]];
          if (!dependent.isManaged || one?.node === undefined) continue;
          if (score > 0) expect(one.node).toBe(other?.node);
          else expect(one.node).not.toBe(other?.node);
        }
      }),
      { numRuns: 120 },
    );
  });

  test('a clone respects clone-node-max and promoted-max', async () => {
    await fc.assert(
      fc.property(seeds, fc.boolean(), (seed, isRich) => {
        const { placement, clusterState } = placeAll(cibOf(seed, isRich));
        for (const clone of clusterState.instances) {
          if (clone.kind !== 'clone') continue;
          const counts = new Map<string, number>();
          let promoted = 0;
          for (const child of clone.children) {
            const place = placement.places[child.index];
            if (child.kind !== 'primitive' || place?.node === undefined || !child.isManaged) continue;
            counts.set(place.node.name, (counts.get(place.node.name) ?? 0) + 1);
            if (place.nextRole === 'Promoted') promoted += 1;
          }
          for (const count of counts.values()) expect(count).toBeLessThanOrEqual(clone.nodeMax);
          expect(promoted).toBeLessThanOrEqual(clone.promotedMax);
        }
      }),
      runs,
    );
  });
});
