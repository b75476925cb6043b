/** The seeds that the gate runs must contain every feature of the simulator, alone and in combination. */
import { type ClusterSettings, mixedLimits, planFor, quickLimits, variations } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { gateParts, mixedSeeds } from '../gate/parts.ts';

const seeds = Array.from({ length: mixedSeeds }, (_, index) => index + 1);
const clusters = seeds.map((seed) => planFor(seed, mixedLimits(seed, quickLimits)).settings);

const features: Readonly<Record<string, (settings: ClusterSettings) => boolean>> = {
  'remote nodes': ({ remotes = 0 }) => remotes > 0,
  guests: ({ resources }) => resources.some(({ guest }) => guest !== undefined),
  bundles: ({ resources }) => resources.some(({ replicas }) => replicas !== undefined),
  migrations: ({ resources }) => resources.some(({ migrates, guest }) => migrates === true && guest === undefined),
  locks: ({ locks }) => locks === true,
  alerts: ({ alerts }) => alerts === true,
  Corosync: ({ corosync }) => corosync === true,
};

const countWith = (...names: readonly string[]): number =>
  clusters.filter((settings) => names.every((name) => features[name]?.(settings))).length;

const names = Object.keys(features);

describe('the seeds of the gate', () => {
  test.for(names)('have %s in at least one cluster of eight', (name) => {
    expect(countWith(name)).toBeGreaterThanOrEqual(mixedSeeds / 8);
  });

  test('have at least two clusters with each pair of features', () => {
    const pairs = names.flatMap((first, index) => names.slice(index + 1).map((second) => [first, second]));
    expect(pairs.filter((pair) => countWith(...pair) < 2)).toEqual([]);
  });

  test('combine remote nodes, guests and migrations', () => {
    expect(countWith('remote nodes', 'guests', 'migrations')).toBeGreaterThan(0);
  });

  test('have no-quorum-policy=ignore, and partitions without fencing', () => {
    expect(clusters.filter(({ noQuorumPolicy }) => noQuorumPolicy === 'ignore').length).toBeGreaterThanOrEqual(
      mixedSeeds / 30,
    );
    expect(clusters.filter(({ fencing }) => !fencing).length).toBeGreaterThanOrEqual(mixedSeeds / 15);
  });

  test('combine service commands with a volume, rolls and a node that stays off', () => {
    const plans = seeds.map((seed) => planFor(seed, mixedLimits(seed, quickLimits)));
    const faults = plans.flatMap(({ settings, entries }) => (settings.volume ? entries.map(({ fault }) => fault) : []));
    const commands = faults.flatMap((fault) => (fault.kind === 'operator' ? fault.command : []));
    expect(commands.map((one) => (one.type === 'service' ? one.verb : one.type))).toEqual(
      expect.arrayContaining(['add', 'set', 'remove', 'deploy', 'volume', 'begin', 'parameter']),
    );
    expect(faults.filter((fault) => fault.kind === 'power' && fault.forMs > 60_000).length).toBeGreaterThan(2);
  });

  test('include a careless operator, whose plans exclude all other variations', () => {
    expect(
      gateParts()
        .map(({ command }) => command)
        .join('\n'),
    ).toMatch(/npm run sim -- --careless --seeds \d+/u);
  });

  // These exclude the other variations too, and have their own test files.
  const apart = new Set([
    'careless',
    'reboots',
    'self-healing',
    'health-checks',
    'hot-standby',
    'clients',
    'deploys',
    'rolls',
    'volumes',
    'databases',
    'fast-failover',
    'watchdog-faults',
  ]);
  test.for(variations.filter(({ flag }) => !apart.has(flag)))('draw --$flag', ({ limit }) => {
    expect(seeds.filter((seed) => mixedLimits(seed, quickLimits)[limit] === true).length).toBeGreaterThanOrEqual(
      mixedSeeds / 30,
    );
  });
});
