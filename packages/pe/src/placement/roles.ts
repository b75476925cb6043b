/** Sets the role of a slot and its descendants. */
import { placesOf, PROMOTED, STARTED, STOPPED, UNKNOWN, UNPROMOTED, type Slot } from './placement-state.ts';

/** Changes the current role from started to unpromoted, its equivalent in a promotable clone. */
export function markUnpromoted(slot: Slot): void {
  if (slot.role === STARTED) slot.role = UNPROMOTED;
  for (const child of slot.children) markUnpromoted(child);
}

/** Sets the next role to unpromoted if the slot is assigned, otherwise to stopped. */
export function setUnpromoted(slot: Slot): void {
  slot.nextRole = placesOf(slot).length === 0 ? STOPPED : UNPROMOTED;
  for (const child of slot.children) setUnpromoted(child);
}

/** Sets the next role to promoted, unless it has already been decided. */
export function setPromoted(slot: Slot): void {
  if (slot.nextRole === UNKNOWN) slot.nextRole = PROMOTED;
  for (const child of slot.children) setPromoted(child);
}
