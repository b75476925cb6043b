/**
 * Places long colocation chains without overflowing the call stack. Placing a resource recursively places its primary
 * first, so a long chain is placed from its far end instead. The result is the same, except for the order in which a
 * resource with several primaries and those primaries see each other's scores.
 */
import { NOWHERE, topSlot, type PlacementState, type Slot } from './placement-state.ts';
import { linksAsDependent } from './colocation-links.ts';

/** Chains up to this length are placed by ordinary recursion, which takes a few stack frames per resource. */
const CHAIN_MAX = 100;

interface Visit {
  readonly slot: Slot;
  readonly primaries: readonly Slot[];
  position: number;
}

export function placeDeepPrimaries(state: PlacementState, slot: Slot): void {
  const seen = new Set<Slot>([slot]);
  const inOrder: Slot[] = [];
  let isDeep = false;
  const visits: Visit[] = [visitOf(slot)];
  for (let visit = visits.at(-1); visit !== undefined; visit = visits.at(-1)) {
    const next = visit.primaries[visit.position];
    visit.position += 1;
    if (next === undefined) {
      visits.pop();
      inOrder.push(visit.slot);
    } else if (next.isProvisional && !seen.has(next)) {
      seen.add(next);
      visits.push(visitOf(next));
      if (visits.length > CHAIN_MAX) isDeep = true;
    }
  }
  if (!isDeep) return;
  for (const each of inOrder) if (each !== slot && each.isProvisional) state.methods.assign(state, each, NOWHERE, true);
}

/** Starts a visit of a resource by collecting its top-level primaries, which are placed before it. */
function visitOf(slot: Slot): Visit {
  const primaries = new Set<Slot>();
  const collect = (each: Slot): void => {
    for (const link of linksAsDependent(each)) primaries.add(topSlot(link.primary, true));
    for (const child of each.children) collect(child);
  };
  collect(slot);
  primaries.delete(slot);
  return { slot, primaries: [...primaries], position: 0 };
}
