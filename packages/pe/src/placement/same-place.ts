/** Determines which nodes count as the same location for a colocation. */
import { metaAttribute } from '@systole/cib';
import { NOWHERE, primitiveOf, topSlot, type PlacementState, type NodeSlot, type Slot } from './placement-state.ts';

/**
 * The value of a colocation's node attribute, in lower case; nodes with equal values count as the same location. A
 * guest node uses the value of its assigned host if the resource has `container-attribute-target=host` or is a bundled
 * instance.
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
