/**
 * Assigns a primitive to a node and unassigns it. No other module changes the nodes' resource counts and free capacity.
 */
import { ABSENT, NOWHERE, primitiveOf, STOPPED, type PlacementState, type Slot } from './placement-state.ts';
import { compareNodes } from './compare-nodes.ts';
import { banInsufficient, consume, release } from './utilization.ts';

/**
 * Assigns a primitive to its best allowed node. `prefer` wins a tie; next comes the current node, if its score is
 * positive; otherwise `compareNodes` decides.
 *
 * Returns true if a node was found. If `isFinal` is false and no node is found, the resource is not marked to stop, and
 * `unassign` reverts the attempt.
 */
export function chooseNode(state: PlacementState, slot: Slot, prefer: number, isFinal: boolean): boolean {
  const mostFree = banInsufficient(state, slot);
  const wanted = prefer === NOWHERE ? mostFree : prefer;
  if (!slot.isProvisional) return slot.place !== NOWHERE;
  const { scores } = slot;
  let best = NOWHERE;
  for (let at = 0; at < scores.length; at += 1) {
    if (scores[at] === ABSENT) continue;
    if (best === NOWHERE || compareNodes(state, scores, slot.current, at, best) < 0) best = at;
  }
  let chosen = NOWHERE;
  if (wanted !== NOWHERE && best !== NOWHERE && scores[wanted] !== ABSENT) {
    const isAsGood = (scores[wanted] ?? ABSENT) >= (scores[best] ?? ABSENT);
    if (isAsGood && isUsable(state, scores, wanted)) chosen = wanted;
  }
  if (chosen === NOWHERE && best !== NOWHERE) {
    chosen = best;
    const { current } = slot;
    const mayStay =
      slot.parent?.instance.isUnique !== true || slot.parent.kind !== 'clone'
        ? (scores[best] ?? 0) > 0 && state.nodeSlots[best]?.isAvailable === true
        : false;
    if (mayStay && current !== NOWHERE && scores[current] === scores[best] && canStay(state, current)) {
      chosen = current;
    }
  }
  assignTo(state, slot, chosen, false, isFinal);
  return slot.place !== NOWHERE;
}

const isUsable = (state: PlacementState, scores: Int32Array, at: number): boolean =>
  state.nodeSlots[at]?.isAvailable === true && (scores[at] ?? ABSENT) >= 0;

/** Whether the node itself can keep running resources, regardless of this resource's score. */
function canStay(state: PlacementState, at: number): boolean {
  const nodeSlot = state.nodeSlots[at];
  return nodeSlot !== undefined && nodeSlot.isAvailable && nodeSlot.node.score >= 0;
}

/**
 * Assigns a slot, or all its descendants, to a node or to `NOWHERE`. Unless `isForced`, an ineligible node counts as
 * `NOWHERE`. If there is no node and `isFinal` is set, the resource will be stopped.
 */
export function assignTo(state: PlacementState, slot: Slot, at: number, isForced: boolean, isFinal: boolean): void {
  if (slot.children.length > 0) {
    for (const child of slot.children) assignTo(state, child, at, isForced, isFinal);
    return;
  }
  let place = at;
  if (!isForced && place !== NOWHERE) {
    const nodeSlot = state.nodeSlots[place];
    const score = slot.scores[place] ?? ABSENT;
    if (nodeSlot === undefined || score < 0 || (!nodeSlot.isAvailable && nodeSlot.launcher === undefined)) {
      if (isFinal) slot.nextRole = STOPPED;
      place = NOWHERE;
    }
  }
  unassign(state, slot);
  slot.isProvisional = false;
  if (place === NOWHERE) {
    if (isFinal) slot.nextRole = STOPPED;
    return;
  }
  slot.place = place;
  const nodeSlot = state.nodeSlots[place];
  slot.placeScore = isForced ? (nodeSlot?.node.score ?? 0) : (slot.scores[place] ?? 0);
  const primitive = primitiveOf(slot);
  if (nodeSlot === undefined || primitive === undefined) return;
  nodeSlot.placed += 1;
  consume(nodeSlot, primitive);
}

/** Reverts the assignment of a slot and all its descendants. */
export function unassign(state: PlacementState, slot: Slot): void {
  slot.isProvisional = true;
  if (slot.children.length > 0) {
    for (const child of slot.children) unassign(state, child);
    return;
  }
  if (slot.place === NOWHERE) return;
  const nodeSlot = state.nodeSlots[slot.place];
  const primitive = primitiveOf(slot);
  slot.place = NOWHERE;
  if (nodeSlot === undefined || primitive === undefined) return;
  nodeSlot.placed -= 1;
  release(nodeSlot, primitive);
}

/** Finally assigns a resource to no node, because a mandatory colocation cannot be satisfied. */
export const leaveUnassigned = (state: PlacementState, slot: Slot): void => assignTo(state, slot, NOWHERE, true, true);
