/**
 * The vote of a quorum device passes between disjoint partitions, each of which acknowledges changes. The nodes are
 * divided into `one` side and the `others`.
 */
import { between, pick } from '../determinism/random-choices.ts';
import type { Timed } from './fault.ts';
import { type ClusterSettings, hasArbiter, hasDevice } from './settings.ts';

interface Sides {
  readonly one: readonly number[];
  readonly others: readonly number[];
}

/** Long enough to last until the fault phase ends. */
const LONG_MS = 60_000;

const powerCut = (ms: number, nodes: readonly number[], forMs: number): readonly Timed[] =>
  nodes.map((node) => [ms, { kind: 'power', node, forMs }]);

/**
 * One side misses changes, then rejoins briefly with slow disks before all machines lose power. That side boots first.
 */
function backTooBriefly(seed: number, { one, others }: Sides): readonly Timed[] {
  const backAt = between(3000, 6000, seed, 'passedBack');
  const cutAt = backAt + between(100, 900, seed, 'passedCut');
  const flushMs = pick([50, 100, 150], seed, 'passedFlush');
  return [
    [0, { kind: 'partition', side: one, forMs: backAt }],
    ...one.map((node): Timed => [backAt, { kind: 'diskSlow', node, flushMs, forMs: cutAt - backAt }]),
    ...powerCut(cutAt, others, LONG_MS),
    ...powerCut(cutAt, one, 100),
  ];
}

/**
 * One side advances its view numbers and briefly holds the vote. Then the other side gets the vote, knowing nothing of
 * those numbers.
 */
function oneAfterTheOther(seed: number, { one, others }: Sides): readonly Timed[] {
  const cutAt = between(1500, 4000, seed, 'passedCut');
  return [
    [0, { kind: 'partition', side: one, forMs: LONG_MS }],
    ...others.map((node): Timed => [0, { kind: 'crash', node, forMs: cutAt }]),
    ...[0, 200, 400].flatMap((ms) => one.map((node): Timed => [ms, { kind: 'crash', node, forMs: 100 }])),
    ...powerCut(cutAt, one, LONG_MS),
  ];
}

/**
 * One side continues, but only one of its nodes can reach the arbiter, and only until it has the vote. Then the other
 * side takes over.
 */
function learnedIndirectly(seed: number, { one, others }: Sides): readonly Timed[] {
  const cutAt = 4500;
  return [
    ...one.map((node): Timed => [0, { kind: 'crash', node, forMs: cutAt }]),
    [0, { kind: 'arbiterCut', side: others.slice(0, -1), forMs: cutAt }],
    [between(1000, 1600, seed, 'passedDeaf'), { kind: 'arbiterCut', side: others.slice(-1), forMs: cutAt }],
    ...powerCut(cutAt, others, LONG_MS),
  ];
}

export function votePassedOn(seed: number, settings: ClusterSettings, index: number): readonly Timed[] {
  if (!hasDevice(settings) || index > 0) return [];
  const { nodes, quorum } = settings;
  const first = between(0, nodes - 1, seed, 'passedFirst');
  const all = Array.from({ length: nodes }, (_, each) => ((first + each) % nodes) + 1);
  // A partition needs half of the nodes to get the vote, unless the last surviving node may have it.
  const count = quorum === 'arbiter' ? nodes / 2 : 1;
  const ways = [backTooBriefly, oneAfterTheOther, ...(hasArbiter(settings) && nodes > 2 ? [learnedIndirectly] : [])];
  return pick(ways, seed, 'passedHow')(seed, { one: all.slice(0, count), others: all.slice(count) });
}
