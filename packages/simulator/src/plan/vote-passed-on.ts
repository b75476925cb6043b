/**
 * The vote of a quorum device passes between parts of the cluster that have no member in common, and each acknowledges changes.
 * One node is on one side, all others on the other.
 */
import { between, pick } from '../determinism/random-choices.ts';
import type { Fault } from './fault.ts';
import { type ClusterSettings, hasArbiter, hasDevice } from './settings.ts';

type Timed = readonly [ms: number, fault: Fault];

interface Sides {
  readonly one: readonly number[];
  readonly others: readonly number[];
}

/** Until the faults end. */
const LONG_MS = 60_000;

const powerCut = (ms: number, nodes: readonly number[], forMs: number): readonly Timed[] =>
  nodes.map((node) => [ms, { kind: 'power', node, forMs }]);

/** Some have missed changes, and are back with slow disks for a moment before the power of all fails. They are the first to boot. */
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

/** Some count their views up and have the vote for a moment; then the others have it, who know nothing of these numbers. */
function oneAfterTheOther(seed: number, { one, others }: Sides): readonly Timed[] {
  const cutAt = between(1500, 4000, seed, 'passedCut');
  return [
    [0, { kind: 'partition', side: one, forMs: LONG_MS }],
    ...others.map((node): Timed => [0, { kind: 'crash', node, forMs: cutAt }]),
    ...[0, 200, 400].flatMap((ms) => one.map((node): Timed => [ms, { kind: 'crash', node, forMs: 100 }])),
    ...powerCut(cutAt, one, LONG_MS),
  ];
}

/** Some go on, of whom one alone reaches the arbiter, and only until it has the vote; then the others come instead. */
function heardOfSecondHand(seed: number, { one, others }: Sides): readonly Timed[] {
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
  // Only a half has the vote, unless the last node may have it.
  const count = quorum === 'arbiter' ? nodes / 2 : 1;
  const ways = [backTooBriefly, oneAfterTheOther, ...(hasArbiter(settings) && nodes > 2 ? [heardOfSecondHand] : [])];
  return pick(ways, seed, 'passedHow')(seed, { one: all.slice(0, count), others: all.slice(count) });
}
