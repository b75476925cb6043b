/**
 * Adds the preferences of dependents (or primaries) to the scores of a resource that is about to be placed.
 *
 * A primary should run where its dependents can run too. Each dependent's scores are therefore added, multiplied by the
 * colocation's score as a fraction of INFINITY, and so on recursively for its own dependents. Each amount is rounded,
 * but never to 0.
 *
 * The factors are rounded to single precision at each step. With any other precision some sums would round differently,
 * and resources would be placed differently than by Pacemaker.
 *
 * A resource reachable through several paths counts once per path. Walking every path takes exponential time if
 * colocations form diamonds, so each branch's total is computed once (`colocation-branch.ts`) and added in one step. A
 * branch is walked only if the order of addition matters, because a score saturates or a node becomes ineligible.
 */
import { INFINITY } from '@systole/cib';
import {
  ABSENT,
  anyAvailable,
  note,
  touch,
  type PlacementState,
  type ColocationLink,
  type MergeOptions,
  type Slot,
} from './placement-state.ts';
import { addBranch, branchOf } from './colocation-branch.ts';
import { hasInfluence, linksAsDependent, linksAsPrimary } from './colocation-links.ts';
import { offerOf } from './colocation-offer.ts';
import { factorOf, weakerFactor } from './colocation-factor.ts';
import { sum } from './placement-state.ts';

/**
 * Marks a node whose score would have turned negative during a merge. Far below -INFINITY; replaced by 1 at the end.
 */
const UNUSABLE = INFINITY * -100;

/**
 * Maximum number of resources visited individually in one merge, plus `VISITS_PER_LINK` for each colocation; the rest
 * are ignored. Only dozens of colocations that form both diamonds and cycles approach this limit.
 */
const VISITS_MAX = 1000;
const VISITS_PER_LINK = 4;

/** Maximum length of a colocation chain that is walked recursively. */
const DEPTH_MAX = 500;

/** Adds the scores of the dependent of `link`, and of its own dependents, to the scores of the primary `slot`. */
export function addDependentScores(state: PlacementState, slot: Slot, link: ColocationLink): void {
  if (!hasInfluence(link)) return;
  const before = slot.scores;
  slot.scores = mergeScores(state, link.dependent, slot, before, link, factorOf(link.score), {
    followsPrimaries: false,
    isNonnegative: slot.kind === 'clone',
    rollsBack: true,
  });
  if (slot.scores === before) return;
  touch(state, slot);
  explainChange(state, slot, before, link, 'primary');
}

/** Records each changed score as a contribution of the colocation, for `explain()`. */
export function explainChange(
  state: PlacementState,
  slot: Slot,
  before: Int32Array,
  link: ColocationLink,
  direction: 'dependent' | 'primary',
): void {
  if (!state.explains || before === slot.scores) return;
  const other = direction === 'primary' ? link.dependent : link.primary;
  for (let at = 0; at < before.length; at += 1) {
    const [old, now] = [before[at] ?? ABSENT, slot.scores[at] ?? ABSENT];
    if (old === now) continue;
    const score = now <= -INFINITY || now >= INFINITY ? now : now - Math.max(old, -INFINITY);
    note(state, slot, at, score, { type: 'colocation', constraint: link.rule.id, other: other.instance, direction });
  }
}

/**
 * Returns `scores` plus the scores of `source` and its colocated resources, as seen by `target`. The input array is
 * never modified, and is returned as is if nothing is added.
 */
export function mergeScores(
  state: PlacementState,
  source: Slot,
  target: Slot,
  scores: Int32Array,
  link: ColocationLink,
  factor: number,
  options: MergeOptions,
): Int32Array {
  state.visitsLeft = VISITS_MAX + VISITS_PER_LINK * state.links.length;
  if (state.hasGuests) state.branches.clear();
  return visit(state, source, target, scores, link, factor, options, 0);
}

function visit(
  state: PlacementState,
  source: Slot,
  target: Slot,
  scores: Int32Array,
  link: ColocationLink,
  factor: number,
  options: MergeOptions,
  depth: number,
): Int32Array {
  if (factor === 0 || source.isMerging || state.visitsLeft <= 0 || depth > DEPTH_MAX) return scores;
  state.visitsLeft -= 1;
  const branch = branchOf(state, source, target, link, factor, options.followsPrimaries);
  const added = branch === undefined ? undefined : addBranch(state, branch, scores, options.isNonnegative);
  if (added !== undefined) return added;
  if (source.kind === 'group') {
    const first = source.children[0];
    if (first === undefined) return scores;
    source.isMerging = true;
    const merged = visit(state, first, target, scores, link, factor, options, depth + 1);
    source.isMerging = false;
    return merged;
  }
  source.isMerging = true;
  const merged = scores.slice();
  add(merged, offerOf(state, source, target, link, factor), options.isNonnegative);
  const result = followLinks(state, source, target, merged, factor, options, depth + 1);
  source.isMerging = false;
  if (result === undefined) return scores;
  if (options.isNonnegative) {
    for (let at = 0; at < result.length; at += 1) if (result[at] === UNUSABLE) result[at] = 1;
  }
  return result;
}

/** A resource's own scores plus those of its primaries. Used to sort resources for placement. */
export function ownAndPrimaryScores(state: PlacementState, slot: Slot): Int32Array {
  state.visitsLeft = VISITS_MAX + VISITS_PER_LINK * state.links.length;
  const options = { followsPrimaries: true, isNonnegative: false, rollsBack: false };
  if (slot.kind === 'group') {
    const last = slot.children.at(-1);
    if (last === undefined || slot.isMerging) return slot.scores;
    slot.isMerging = true;
    const scores = ownAndPrimaryScores(state, last);
    slot.isMerging = false;
    return scores;
  }
  slot.isMerging = true;
  const result = followLinks(state, slot, slot, slot.scores.slice(), 1, options, 0);
  slot.isMerging = false;
  return result ?? slot.scores;
}

/**
 * Merges the scores of the resources colocated with `source`. Returns undefined if no eligible node remains and the
 * merge must be rolled back.
 */
function followLinks(
  state: PlacementState,
  source: Slot,
  target: Slot,
  start: Int32Array,
  factor: number,
  options: MergeOptions,
  depth: number,
): Int32Array | undefined {
  let scores = start;
  if (!anyAvailable(state, scores)) return options.rollsBack ? undefined : scores;
  const links = options.followsPrimaries ? linksAsDependent(source) : linksAsPrimary(state, source);
  const deeper = options.rollsBack ? options : { ...options, rollsBack: true };
  for (const link of links) {
    if (!options.followsPrimaries && !hasInfluence(link)) continue;
    const other = options.followsPrimaries ? link.primary : link.dependent;
    scores = visit(state, other, target, scores, link, weakerFactor(factor, link.score), deeper, depth);
  }
  return scores;
}

/** Adds an offer to scores in place. */
function add(scores: Int32Array, offer: Int32Array, isNonnegative: boolean): void {
  for (let at = 0; at < scores.length; at += 1) {
    const before = scores[at] ?? ABSENT;
    const delta = offer[at] ?? 0;
    if (delta === 0 || before === ABSENT || before === UNUSABLE) continue;
    const after = sum(delta, before);
    if (isNonnegative && after < 0 && before >= 0) {
      if (before > 0) scores[at] = UNUSABLE;
      continue;
    }
    scores[at] = after;
  }
}
