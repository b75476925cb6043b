/** Places a group's members in order. An implicit colocation keeps each member with the previous one. */
import { NOWHERE, type PlacementState, type Slot } from './placement-state.ts';
import { snapshotScores } from './score-rows.ts';

export function assignGroup(state: PlacementState, slot: Slot, prefer: number, isFinal: boolean): number {
  // Only primitives have their own node, so a group that is already placed returns `NOWHERE`.
  if (!slot.isProvisional || slot.isAssigning) return NOWHERE;
  const first = slot.children[0];
  if (first === undefined) {
    slot.isProvisional = false;
    return NOWHERE;
  }
  slot.isAssigning = true;
  slot.role = first.role;
  snapshotScores(state, slot, 'group');
  let place = NOWHERE;
  for (const member of slot.children) {
    const node = state.methods.assign(state, member, prefer, isFinal);
    if (place === NOWHERE) place = node;
  }
  slot.nextRole = first.nextRole;
  slot.isAssigning = false;
  slot.isProvisional = false;
  return slot.instance.kind === 'group' && slot.instance.isColocated ? place : NOWHERE;
}
