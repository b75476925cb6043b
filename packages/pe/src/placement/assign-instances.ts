/**
 * Places the instances of a clone or the containers of a bundle, deciding their order and how many go on each node.
 *
 * Each active instance is first tried on its current node, unless that node already has its fair share; the remaining
 * instances are placed afterwards. If the attempt shows that another node is preferred, an instance is reserved for
 * that node and the attempt is repeated. Nodes therefore get instances in order of preference, while active instances
 * move as little as possible.
 */
import { INFINITY } from '@systole/cib';
import { byNumber, inTurn, by, type Compare } from '@systole/kernel';
import { ABSENT, addScoreDeep, note, NOWHERE, touch, type PlacementState, type Slot } from './placement-state.ts';
import { unassign } from './choose-node.ts';
import { hasInfluence, linksAsDependent, linksAsPrimary } from './colocation-links.ts';
import { factorOf } from './colocation-factor.ts';
import { mergeScores } from './colocation-scores.ts';

/** The sort key of an instance, computed once per sort. */
interface SortKey {
  readonly slot: Slot;
  readonly activeCount: number;
  readonly isOnForbiddenNode: boolean;
  readonly priority: number;
  /** The instance's current node, or `NOWHERE` if it is inactive or banned there. */
  readonly current: number;
  readonly isNodeUsable: boolean;
  readonly isParentAllowed: boolean;
  readonly othersThere: number;
  readonly hasFailed: boolean;
  readonly colocationScore: () => number;
  readonly number: number;
}

/** Sorts instances into the order in which they are placed. */
export function sortInstances(state: PlacementState, instances: readonly Slot[]): Slot[] {
  return sortByKey(state, instances, compareSortKeys);
}

/** Like `sortInstances`, with `first` as the primary comparison. */
export function sortInstancesAfter(state: PlacementState, instances: readonly Slot[], first: Compare<Slot>): Slot[] {
  return sortByKey(
    state,
    instances,
    inTurn(
      by((sortKey: SortKey) => sortKey.slot, first),
      compareSortKeys,
    ),
  );
}

function sortByKey(state: PlacementState, instances: readonly Slot[], compare: Compare<SortKey>): Slot[] {
  return instances
    .map((slot) => sortKeyOf(state, slot))
    .toSorted(compare)
    .map((sortKey) => sortKey.slot);
}

function sortKeyOf(state: PlacementState, slot: Slot): SortKey {
  const score = slot.current === NOWHERE ? 0 : (slot.scores[slot.current] ?? ABSENT);
  const isOnForbiddenNode = score < 0;
  const current = isOnForbiddenNode ? NOWHERE : slot.current;
  const { parent } = slot;
  const holder = parent ?? slot;
  let colocationScore: number | undefined;
  return {
    slot,
    activeCount: slot.activeCount,
    isOnForbiddenNode,
    priority: slot.priority,
    current,
    isNodeUsable: state.nodeSlots[current]?.isAvailable === true,
    isParentAllowed: current !== NOWHERE && (holder.scores[current] ?? ABSENT) !== ABSENT,
    othersThere: holder.counts?.[current] ?? 0,
    hasFailed: didFail(slot),
    colocationScore: () => (colocationScore ??= colocationScoreAt(state, slot, slot.current)),
    number: instanceNumber(slot.id),
  };
}

/**
 * Prefers, in turn: active on fewer nodes, not on a banned node, higher priority, active, on an available node, on an
 * allowed node, fewer instances on that node, not failed, higher colocation score, lower instance number.
 */
function compareSortKeys(a: SortKey, b: SortKey): number {
  if (a.activeCount > 0 && b.activeCount > 0 && a.activeCount !== b.activeCount) return a.activeCount - b.activeCount;
  if (a.isOnForbiddenNode !== b.isOnForbiddenNode) return Number(a.isOnForbiddenNode) - Number(b.isOnForbiddenNode);
  if (a.priority !== b.priority) return b.priority - a.priority;
  if (a.current === NOWHERE || b.current === NOWHERE)
    return Number(a.current === NOWHERE) - Number(b.current === NOWHERE);
  if (a.isNodeUsable !== b.isNodeUsable) return Number(b.isNodeUsable) - Number(a.isNodeUsable);
  if (!a.isParentAllowed || !b.isParentAllowed) return Number(b.isParentAllowed) - Number(a.isParentAllowed);
  return (
    a.othersThere - b.othersThere ||
    Number(a.hasFailed) - Number(b.hasFailed) ||
    b.colocationScore() - a.colocationScore() ||
    byNumber(a.number, b.number)
  );
}

const didFail = (slot: Slot): boolean => slot.instance.isFailed || slot.children.some(didFail);

/** `web:3` → 3; a bundle's container `httpd-bundle-docker-1` → 1. */
function instanceNumber(id: string): number {
  const colon = id.lastIndexOf(':');
  const at = colon === -1 ? id.lastIndexOf('-') : colon;
  const number = Number.parseInt(id.slice(at + 1), 10);
  return Number.isNaN(number) ? 0 : number;
}

/** The score of a node after adding the instance's colocations in both directions. */
function colocationScoreAt(state: PlacementState, slot: Slot, at: number): number {
  let scores: Int32Array = new Int32Array(slot.scores.length).fill(ABSENT);
  scores[at] = state.nodeSlots[at]?.node.score ?? 0;
  const options = { followsPrimaries: false, rollsBack: false };
  for (const link of linksAsDependent(slot)) {
    const factor = factorOf(link.score);
    scores = mergeScores(state, link.primary, slot, scores, link, factor, { ...options, isNonnegative: false });
  }
  for (const link of linksAsPrimary(state, slot)) {
    if (!hasInfluence(link, slot)) continue;
    const factor = factorOf(link.score);
    scores = mergeScores(state, link.dependent, slot, scores, link, factor, { ...options, isNonnegative: true });
  }
  return scores[at] ?? 0;
}

/** Places up to `max` instances, at most `perNode` per node. The remaining instances will be stopped. */
export function assignInstances(
  state: PlacementState,
  holder: Slot,
  instances: readonly Slot[],
  max: number,
  perNode: number,
): void {
  const counts = new Int32Array(state.nodeSlots.length);
  holder.counts = counts;
  const usable = state.nodeSlots.filter(
    (nodeSlot) => nodeSlot.isAvailable && holder.scores[nodeSlot.index] !== ABSENT,
  ).length;
  const fairShare = Math.max(1, usable === 0 ? 0 : Math.floor(max / usable));
  let assigned = 0;
  for (const instance of instances) {
    if (assigned >= max) break;
    if (!instance.isProvisional) continue;
    const current = preferredNode(state, holder, instance, fairShare);
    if (current !== NOWHERE && assignEarly(state, holder, instance, current, perNode, max - assigned)) assigned += 1;
  }
  for (const instance of instances) {
    if (!instance.isProvisional) continue;
    if (assigned >= max) {
      addScoreDeep(state, instance, undefined, -INFINITY, { type: 'limit' });
    } else if (assignInstance(state, holder, instance, NOWHERE, perNode) !== NOWHERE) {
      assigned += 1;
    }
  }
}

/** The current node of a healthy instance, if that node is available and does not have its fair share yet. */
function preferredNode(state: PlacementState, holder: Slot, instance: Slot, fairShare: number): number {
  if (instance.current === NOWHERE || instance.instance.isFailed) return NOWHERE;
  const nodeSlot = state.nodeSlots[instance.current];
  if (nodeSlot === undefined || !nodeSlot.isAvailable || nodeSlot.node.score < 0) return NOWHERE;
  const isAllowed = holder.scores[nodeSlot.index] !== ABSENT;
  return isAllowed && (holder.counts?.[nodeSlot.index] ?? 0) >= fairShare ? NOWHERE : nodeSlot.index;
}

function assignInstance(state: PlacementState, holder: Slot, instance: Slot, prefer: number, perNode: number): number {
  if (instance.isAssigning) return NOWHERE;
  banUnusable(state, holder, instance, perNode);
  touch(state, instance);
  const place = state.methods.assign(state, instance, prefer, prefer === NOWHERE);
  countOn(holder, place);
  return place;
}

const countOn = (holder: Slot, place: number): void => {
  if (place === NOWHERE || holder.scores[place] === ABSENT || holder.counts === undefined) return;
  holder.counts[place] = (holder.counts[place] ?? 0) + 1;
};

/** Bans an instance from nodes that cannot run it or that already have the maximum number of instances. */
function banUnusable(state: PlacementState, holder: Slot, instance: Slot, perNode: number): void {
  for (const nodeSlot of state.nodeSlots) {
    const at = nodeSlot.index;
    if (instance.scores[at] === ABSENT) continue;
    const isUsable =
      !instance.instance.isRemoved &&
      nodeSlot.isAvailable &&
      (holder.scores[at] ?? ABSENT) >= 0 &&
      (holder.counts?.[at] ?? 0) < perNode;
    if (isUsable) continue;
    const isFull = (holder.counts?.[at] ?? 0) >= perNode;
    if (isFull && nodeSlot.isAvailable) note(state, instance, at, -INFINITY, { type: 'limit' });
    instance.scores[at] = -INFINITY;
    for (const child of instance.children) if (child.scores[at] !== ABSENT) child.scores[at] = -INFINITY;
  }
}

/** Tries to keep an instance on its current node, and rolls back all changes if that fails. */
function assignEarly(
  state: PlacementState,
  holder: Slot,
  instance: Slot,
  current: number,
  perNode: number,
  available: number,
): boolean {
  if (state.nodeSlots[current]?.isAvailable !== true || (instance.scores[current] ?? ABSENT) < 0) return false;
  const backup = scoresOf(instance);
  const counts = holder.counts?.slice();
  const holderScores = holder.scores.slice();
  let place = NOWHERE;
  for (let reserved = 0; reserved < available;) {
    const noted = state.contributions.length;
    place = assignInstance(state, holder, instance, current, perNode);
    if (place === current) break;
    restoreScores(instance, backup);
    touch(state, instance);
    state.contributions.length = noted;
    if (place === NOWHERE) {
      instance.isProvisional = true;
      break;
    }
    // Another node is preferred: reserve an instance for it and try again.
    reserved += 1;
    unassign(state, instance);
    place = NOWHERE;
  }
  holder.counts = counts;
  holder.scores = holderScores;
  if (place === NOWHERE) return false;
  countOn(holder, place);
  return true;
}

/** Copies the scores of a slot and all its descendants. */
function scoresOf(slot: Slot): readonly Int32Array[] {
  return [slot.scores.slice(), ...slot.children.flatMap(scoresOf)];
}

function restoreScores(slot: Slot, backup: readonly Int32Array[]): void {
  let position = 0;
  const restore = (each: Slot): void => {
    each.scores = backup[position]?.slice() ?? each.scores;
    position += 1;
    for (const child of each.children) restore(child);
  };
  restore(slot);
}
