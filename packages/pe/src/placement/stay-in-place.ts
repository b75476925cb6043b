/**
 * Keeps the instances of an anonymous clone on their nodes if placement would only permute them. Anonymous instances
 * are interchangeable, so such moves would achieve nothing.
 *
 * Instances are placed one at a time, and colocations between clones can keep each instance off its current node until
 * another has been placed. Pacemaker then rotates the instances, and does so again in every later transition.
 */
import { NOWHERE, placeOf, placesOf, type Slot } from './placement-state.ts';

/** Call this after all instances are placed and before their roles are chosen. */
export function stayInPlace(clone: Slot): void {
  if (clone.instance.isUnique) return;
  const placedOn = new Map<number, Slot>();
  for (const slot of clone.children) {
    const place = placeOf(slot);
    if (place !== NOWHERE) placedOn.set(place, slot);
  }
  const isDone = new Set<Slot>();
  for (const slot of clone.children) {
    if (isDone.has(slot)) continue;
    const cycle = cycleFrom(slot, placedOn);
    for (const one of cycle) isDone.add(one);
    if (cycle.length > 1) stay(cycle);
  }
}

/**
 * The cycle of moves that starts at `first`: each instance is followed by the one assigned to its current node. Empty
 * if the moves do not lead back to `first`. An inactive instance closes the cycle if `first` is unassigned.
 */
function cycleFrom(first: Slot, placedOn: ReadonlyMap<number, Slot>): readonly Slot[] {
  const cycle: Slot[] = [];
  let slot: Slot | undefined = first;
  while (slot !== undefined && isFree(slot) && !cycle.includes(slot)) {
    cycle.push(slot);
    slot = placedOn.get(slot.current);
  }
  if (slot === first) return cycle;
  // A failed instance restarts anyway, so it keeps the assignment that Pacemaker would give it.
  const isClosed =
    slot?.activeCount === 0 && cycle.length > 0 && placesOf(first).length === 0 && !first.instance.isFailed;
  return slot !== undefined && isClosed ? [...cycle, slot] : [];
}

/** Whether the instance is active on exactly one node and is not migrating. */
const isFree = (slot: Slot): boolean =>
  slot.activeCount === 1 &&
  slot.current !== NOWHERE &&
  [slot, ...slot.children].every(
    ({ instance }) => instance.kind !== 'primitive' || instance.partialMigration === undefined,
  );

/** Gives each instance the assignment of the instance that would have replaced it. */
function stay(cycle: readonly Slot[]): void {
  const decided = cycle.map(decisionsOf);
  for (const [at, slot] of cycle.entries()) {
    const next = decided[(at + 1) % cycle.length] ?? [];
    for (const [position, part] of [slot, ...slot.children].entries()) Object.assign(part, next[position]);
  }
}

type Decision = Pick<Slot, 'scores' | 'place' | 'placeScore' | 'nextRole'>;

const decisionsOf = (slot: Slot): readonly Decision[] =>
  [slot, ...slot.children].map(({ scores, place, placeScore, nextRole }) => ({ scores, place, placeScore, nextRole }));
