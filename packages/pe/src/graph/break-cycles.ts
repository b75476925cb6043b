/**
 * Breaks ordering cycles, so that no action waits for itself.
 *
 * Configured orderings can contradict each other (A before B, B before A), and no action in such a cycle could ever
 * start. These orderings are dropped and the cycle is reported. Orderings that protect data are never dropped: a
 * resource stops before it starts elsewhere or under another name, a node is fenced before recovery, and a guest is up
 * while its resources run. If a cycle consists only of those, its actions and all their successors are removed from the
 * transition.
 */
import type { ActionDraft } from './plan-elements.ts';
import { cycles, isAcyclic } from './find-cycles.ts';

type Pair = readonly [number, number];

export interface AcyclicGraph {
  readonly drafts: readonly ActionDraft[];
  readonly pairs: readonly Pair[];
  readonly cycles: readonly (readonly ActionDraft[])[];
}

export function withoutCycles(drafts: readonly ActionDraft[], pairs: readonly Pair[]): AcyclicGraph {
  if (isAcyclic(drafts.length, pairs)) return { drafts, pairs, cycles: [] };
  const found = findCycles(drafts.length, pairs);
  const named = found.map((cycle) => cycle.map((index) => drafts[index] as ActionDraft));
  // First drop the orderings that run against the drafting order, then all that can safely be dropped.
  const fewer = cut(drafts, pairs, found, ([first, then]) => first >= then);
  if (isAcyclic(drafts.length, fewer)) return { drafts, pairs: fewer, cycles: named };
  const fewest = cut(drafts, fewer, findCycles(drafts.length, fewer), () => true);
  if (isAcyclic(drafts.length, fewest)) return { drafts, pairs: fewest, cycles: named };
  return { ...leaveOut(drafts, fewest), cycles: named };
}

function findCycles(count: number, pairs: readonly Pair[]): readonly (readonly number[])[] {
  const after: number[][] = Array.from({ length: count }, () => []);
  for (const [first, then] of pairs) after[first]?.push(then);
  return cycles(count, (index) => after[index] as number[]);
}

/** Removes the orderings inside cycles that `isChosen` selects and that can safely be dropped. */
function cut(
  drafts: readonly ActionDraft[],
  pairs: readonly Pair[],
  found: readonly (readonly number[])[],
  isChosen: (pair: Pair) => boolean,
): readonly Pair[] {
  const cycleOf = new Map(found.flatMap((cycle, number) => cycle.map((index) => [index, number])));
  return pairs.filter((pair) => {
    const [first, then] = pair;
    const isInside = cycleOf.has(first) && cycleOf.get(first) === cycleOf.get(then);
    return !(isInside && isChosen(pair) && canDrop(drafts[first] as ActionDraft, drafts[then] as ActionDraft));
  });
}

/** Whether an ordering can be dropped, because neither resource's safety depends on the other. */
function canDrop(first: ActionDraft, then: ActionDraft): boolean {
  const a = first.subject;
  const b = then.subject;
  if (a === undefined || b === undefined || a.top === b.top) return false;
  if (a.bundle !== undefined && a.bundle === b.bundle) return false;
  // The second resource may be the same service under a new name (`actions/successors.ts`), so the old one must stop
  // first.
  if (a.of.isRemoved && first.operation === 'stop' && !b.of.isRemoved && then.operation !== 'stop') return false;
  const runsInside = a.launcher === b || b.launcher === a;
  const isBehind = first.node?.connection === b.of || then.node?.connection === a.of;
  return !runsInside && !isBehind;
}

/** Removes the actions in the remaining cycles and all their successors. */
function leaveOut(drafts: readonly ActionDraft[], pairs: readonly Pair[]): Pick<AcyclicGraph, 'drafts' | 'pairs'> {
  const out = new Set(findCycles(drafts.length, pairs).flat());
  const after: number[][] = Array.from({ length: drafts.length }, () => []);
  for (const [first, then] of pairs) after[first]?.push(then);
  for (const index of out) for (const then of after[index] ?? []) out.add(then); // the set grows during iteration
  const kept = drafts.filter((_, index) => !out.has(index));
  const indexOf = new Map(kept.map((draft, index) => [draft, index]));
  const keptPairs = pairs.flatMap(([first, then]): readonly Pair[] => {
    const a = indexOf.get(drafts[first] as ActionDraft);
    const b = indexOf.get(drafts[then] as ActionDraft);
    return a === undefined || b === undefined ? [] : [[a, b]];
  });
  return { drafts: kept, pairs: keptPairs };
}
