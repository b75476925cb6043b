/** Finds the slots of a bundle replica's parts. */
import type { Replica } from '../cluster-state/nodes-and-instances.ts';
import { topSlot, type PlacementState, type Slot, slotOf } from './placement-state.ts';

export const containerIn = (state: PlacementState, replica: Replica): Slot => slotOf(state, replica.container);

/** The instance that runs inside a replica's container; undefined for any other slot. */
export function innerOf(slot: Slot): Slot | undefined {
  const { instance } = slot;
  if (instance.kind !== 'primitive' || !instance.isReplicaContainer) return undefined;
  const bundle = topSlot(slot, true);
  if (bundle.instance.kind !== 'bundle') return undefined;
  const replica = bundle.instance.replicas.find((each) => each.container === instance);
  if (replica?.child === undefined) return undefined;
  const inner = bundle.children.find((child) => child.kind === 'clone');
  return inner?.children.find((child) => child.instance === replica.child);
}
