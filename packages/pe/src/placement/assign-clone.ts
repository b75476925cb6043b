/** Places a clone: first the primaries of its colocations, then its instances and, if it is promotable, their roles. */
import { NOWHERE, type PlacementState, type Slot } from './placement-state.ts';
import { stayInPlace } from './stay-in-place.ts';
import { assignInstances, sortInstances } from './assign-instances.ts';
import { linksAsDependent, linksAsPrimary } from './colocation-links.ts';
import { addDependentScores } from './colocation-scores.ts';
import { addPromotionScores, chooseRoles } from './promotion.ts';
import { snapshotScores } from './score-rows.ts';

export function assignClone(state: PlacementState, slot: Slot, prefer: number, isFinal: boolean): number {
  const { instance } = slot;
  if (instance.kind !== 'clone' || !slot.isProvisional || slot.isAssigning) return NOWHERE;
  slot.isAssigning = true;
  if (instance.isPromotable) addPromotionScores(state, slot);
  for (const link of linksAsDependent(slot)) state.methods.assign(state, link.primary, prefer, isFinal);
  for (const link of linksAsPrimary(state, slot)) addDependentScores(state, slot, link);
  snapshotScores(state, slot, 'clone');
  slot.children = sortInstances(state, slot.children);
  assignInstances(state, slot, slot.children, instance.max, instance.nodeMax);
  stayInPlace(slot);
  if (instance.isPromotable) chooseRoles(state, slot);
  slot.isProvisional = false;
  slot.isAssigning = false;
  return NOWHERE;
}
