/** Which nodes count as the same place for a colocation. */
import { metaAttribute } from '@systole/cib';
import { NOWHERE, primitiveOf, topSlot, type PlacementState, type NodeSlot, type Slot } from './placement-state.ts';

/**
 * What makes two nodes the same place for a colocation: the value of its attribute, in any case of letters. For a
 * resource that takes attributes from its host (and always for what is colocated with a bundle), a guest's place is
 * that of the node its container is placed on.
 */
export function placeValue(
  state: PlacementState,
  nodeSlot: NodeSlot,
  attribute: string,
  slot: Slot,
): string | undefined {
  const node =
    nodeSlot.launcher !== undefined && usesHost(nodeSlot, slot) ? hostNode(state, nodeSlot.launcher) : nodeSlot.node;
  return node?.attributes.get(attribute)?.toLowerCase();
}

function usesHost(nodeSlot: NodeSlot, slot: Slot): boolean {
  if (nodeSlot.isBundleNode) {
    const bundle = topSlot(slot, true);
    if (bundle.kind === 'bundle') {
      const inner = bundle.children.find((child) => child.kind === 'clone');
      if (topSlot(slot, false) === inner) return true;
    }
  }
  return metaAttribute(slot.instance.meta, 'container-attribute-target') === 'host';
}

function hostNode(state: PlacementState, launcher: Slot): NodeSlot['node'] | undefined {
  if (primitiveOf(launcher) === undefined || launcher.place === NOWHERE) return undefined;
  return state.nodeSlots[launcher.place]?.node;
}
