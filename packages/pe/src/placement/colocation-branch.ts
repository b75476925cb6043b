/**
 * Computes and caches the total that a resource and its transitive colocations add to another resource's scores.
 *
 * A *branch* holds the sum of the offers of all resources reached through one colocation, with the minimum and maximum
 * of the running sum in walk order. The extremes show, without a walk, whether adding the offers one by one would have
 * saturated a score. If not, adding the sum is equivalent. A ban (-INFINITY) needs no walk either, because nothing can
 * lift it.
 *
 * A branch stays cached until one of its resources changes (`touch` in `placement-state.ts`), so a chain of colocations
 * is not walked again for each of its resources. A branch that leads back into the current walk depends on the path
 * taken, so it has no cached sum.
 */
import { INFINITY } from '@systole/cib';
import { ABSENT, type PlacementState, type ColocationLink, type Slot } from './placement-state.ts';
import { weakerFactor } from './colocation-factor.ts';
import { hasInfluence, linksAsDependent, linksAsPrimary } from './colocation-links.ts';
import { offerOf } from './colocation-offer.ts';
import type { Branch } from './branch-cache.ts';

/**
 * Maximum number of cached colocations per family, and of cached factors per colocation (different paths give different
 * factors).
 */
const CACHED_MAX = 4000;

const MUST_NOT = 1;
const MUST = 2;

/** A stack frame of the walk: a resource whose branch is being computed, and the next colocation to follow. */
interface BranchFrame {
  readonly source: Slot;
  readonly link: ColocationLink;
  readonly factor: number;
  readonly branch: Branch;
  readonly next: readonly ColocationLink[];
  position: number;
}

/**
 * The branch that starts at `source`, reached through `link`; undefined if it contains a cycle.
 *
 * The walk uses an explicit stack, because a chain of colocations can be deeper than the call stack.
 */
export function branchOf(
  state: PlacementState,
  source: Slot,
  target: Slot,
  link: ColocationLink,
  factor: number,
  followsPrimaries: boolean,
): Branch | undefined {
  const first = known(state, source, link, factor);
  if (first !== 'unknown') return first;
  const steps = [begin(state, source, target, link, factor, followsPrimaries)];
  for (;;) {
    const step = steps.at(-1);
    if (step === undefined) return undefined;
    const next = step.next[step.position];
    let done: Branch | undefined;
    if (next === undefined) {
      done = step.branch;
    } else {
      const other = followsPrimaries ? next.primary : next.dependent;
      const weaker = weakerFactor(step.factor, next.score);
      if (weaker === 0) {
        // The factor has underflowed to 0, so neither this resource nor those behind it contribute.
        step.position += 1;
        continue;
      }
      const behind = known(state, other, next, weaker);
      if (behind === 'unknown') {
        steps.push(begin(state, other, target, next, weaker, followsPrimaries));
        continue;
      }
      if (behind !== undefined) {
        append(step.branch, behind);
        step.position += 1;
        continue;
      }
    }
    if (done === undefined) {
      abandon(state, steps);
      return undefined;
    }
    steps.pop();
    end(state, step, done);
    // Otherwise the previous frame retries its colocation and finds this branch in the cache.
    if (steps.length === 0) return done;
  }
}

/**
 * The cached branch, or `unknown` if it must be computed. Undefined if `source` is already being walked or the cache is
 * full.
 */
function known(
  state: PlacementState,
  source: Slot,
  link: ColocationLink,
  factor: number,
): Branch | undefined | 'unknown' {
  const representative = representativeOf(source);
  if (source.isMerging || representative === undefined || representative.isMerging) return undefined;
  const cached = state.branches.of(source.family);
  const byFactor = cached.get(link);
  const branch = byFactor?.get(factor);
  if (branch !== undefined) return branch === 'cyclic' ? undefined : branch;
  // An uncached branch could not be invalidated when one of its resources changes, so the caller must walk it instead.
  return cached.size >= CACHED_MAX || (byFactor?.size ?? 0) >= CACHED_MAX ? undefined : 'unknown';
}

/** A group is represented by its first member, which the other members follow. */
const representativeOf = (source: Slot): Slot | undefined => (source.kind === 'group' ? source.children[0] : source);

function begin(
  state: PlacementState,
  source: Slot,
  target: Slot,
  link: ColocationLink,
  factor: number,
  followsPrimaries: boolean,
): BranchFrame {
  const representative = representativeOf(source) ?? source;
  source.isMerging = true;
  representative.isMerging = true;
  const links = followsPrimaries ? linksAsDependent(representative) : linksAsPrimary(state, representative);
  return {
    source,
    link,
    factor,
    branch: startWith(offerOf(state, representative, target, link, factor)),
    next: followsPrimaries ? links : links.filter((each) => hasInfluence(each)),
    position: 0,
  };
}

function end(state: PlacementState, { source, link, factor }: BranchFrame, branch: Branch | undefined): void {
  source.isMerging = false;
  const representative = representativeOf(source);
  if (representative !== undefined) representative.isMerging = false;
  const cached = state.branches.of(source.family);
  const byFactor = cached.get(link);
  if (byFactor === undefined) cached.set(link, new Map([[factor, branch ?? 'cyclic']]));
  else byFactor.set(factor, branch ?? 'cyclic');
}

/** Marks all unfinished branches as cyclic, because they contain one that is. */
function abandon(state: PlacementState, steps: BranchFrame[]): void {
  for (let step = steps.pop(); step !== undefined; step = steps.pop()) end(state, step, undefined);
}

function startWith(offer: Int32Array): Branch {
  const size = offer.length;
  // Use plain arrays: there are many branches, and each typed array of this size would need an off-heap allocation.
  const zeros: number[] = [];
  for (let at = 0; at < size; at += 1) zeros.push(0);
  const branch: Branch = {
    total: zeros.slice(),
    lowest: zeros.slice(),
    highest: zeros.slice(),
    absolute: zeros,
    nodes: undefined,
  };
  for (let at = 0; at < size; at += 1) {
    const delta = offer[at] ?? 0;
    if (delta === 0) continue;
    if (delta <= -INFINITY) branch.absolute[at] = MUST_NOT;
    else if (delta >= INFINITY) branch.absolute[at] = MUST;
    else {
      branch.total[at] = delta;
      branch.lowest[at] = Math.min(0, delta);
      branch.highest[at] = Math.max(0, delta);
    }
  }
  return branch;
}

function append(branch: Branch, behind: Branch): void {
  const { total, lowest, highest, absolute } = branch;
  for (let at = 0; at < total.length; at += 1) {
    const before = total[at] ?? 0;
    lowest[at] = Math.min(lowest[at] ?? 0, before + (behind.lowest[at] ?? 0));
    highest[at] = Math.max(highest[at] ?? 0, before + (behind.highest[at] ?? 0));
    total[at] = before + (behind.total[at] ?? 0);
    absolute[at] = (absolute[at] ?? 0) | (behind.absolute[at] ?? 0);
  }
}

/**
 * The scores with a branch added; undefined if the result depends on the order of addition, so that the branch must be
 * walked.
 */
export function addBranch(
  state: PlacementState,
  branch: Branch,
  scores: Int32Array,
  isNonnegative: boolean,
): Int32Array | undefined {
  const nodes = (branch.nodes ??= nodesOf(branch));
  if (nodes.length === 0) return scores;
  if (!keepsANode(state, branch, scores)) return undefined;
  let result = scores;
  for (const at of nodes) {
    const before = scores[at] ?? ABSENT;
    if (before === ABSENT) continue;
    const after = added(before, branch, at, isNonnegative);
    if (after === undefined) return undefined;
    if (after === before) continue;
    if (result === scores) result = scores.slice();
    result[at] = after;
  }
  return result;
}

/** The nodes that a branch affects. There are usually few: current nodes and banned nodes. */
function nodesOf({ total, lowest, highest, absolute }: Branch): readonly number[] {
  const nodes: number[] = [];
  for (let at = 0; at < total.length; at += 1) {
    if (total[at] !== 0 || lowest[at] !== 0 || highest[at] !== 0 || absolute[at] !== 0) nodes.push(at);
  }
  return nodes;
}

/** Whether at least one available node stays eligible throughout the branch, so that no step would be rolled back. */
function keepsANode(state: PlacementState, branch: Branch, scores: Int32Array): boolean {
  for (const nodeSlot of state.nodeSlots) {
    const score = scores[nodeSlot.index] ?? ABSENT;
    if (!nodeSlot.isAvailable || score < 0 || ((branch.absolute[nodeSlot.index] ?? 0) & MUST_NOT) !== 0) continue;
    if (score + (branch.lowest[nodeSlot.index] ?? 0) >= 0) return true;
  }
  return false;
}

function added(before: number, branch: Branch, at: number, isNonnegative: boolean): number | undefined {
  const absolute = branch.absolute[at] ?? 0;
  const low = before + (branch.lowest[at] ?? 0);
  const high = before + (branch.highest[at] ?? 0);
  if (isNonnegative) {
    // A score that crosses zero during the walk may make the node permanently unusable.
    const staysAbove = before >= 0 && low >= 0 && (absolute & MUST_NOT) === 0;
    const staysBelow = before < 0 && high < 0 && (absolute & MUST) === 0;
    if (!staysAbove && !staysBelow) return undefined;
  }
  if (before <= -INFINITY || (absolute & MUST_NOT) !== 0) return before < -INFINITY ? undefined : -INFINITY;
  if (before >= INFINITY) return INFINITY;
  if (low <= -INFINITY) return high < INFINITY && (absolute & MUST) === 0 ? -INFINITY : undefined;
  if (high >= INFINITY || (absolute & MUST) !== 0) return INFINITY;
  return before + (branch.total[at] ?? 0);
}
