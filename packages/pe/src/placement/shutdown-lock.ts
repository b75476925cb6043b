/**
 * `shutdown-lock`: a resource on a cleanly shut down node waits for that node instead of moving. Only a primitive or
 * group member that is active on exactly one node can be locked; fence devices, connections, clones and bundles cannot.
 */
import { INFINITY } from '@systole/cib';
import { secondsOf } from '../config/values.ts';
import { earlier } from '../cluster-state/cluster-state.ts';
import { addScoreDeep, type PlacementState, type Slot } from './placement-state.ts';

export function lockResources(state: PlacementState): void {
  if (!state.clusterState.options.hasShutdownLock) return;
  for (const root of state.roots) {
    if (root.kind === 'primitive') lock(state, root);
    if (root.kind === 'group') for (const member of root.children) lock(state, member);
  }
}

function lock(state: PlacementState, slot: Slot): void {
  const { instance } = slot;
  if (instance.kind !== 'primitive' || instance.isFenceDevice || instance.isConnection) return;
  if (slot.lock !== undefined) {
    // The resource is active despite the lock, so drop the lock and leave it running.
    if (instance.activeNodes.length > 0) slot.lock = undefined;
  } else {
    const node = instance.activeNodes.length === 1 ? instance.activeNodes[0] : undefined;
    if (node?.isShutdown === true && !node.isUnclean) {
      const asked = Number(node.attributes.get('shutdown') ?? 0);
      const since = Number.isSafeInteger(asked) && asked > 0 ? asked : state.clusterState.now;
      slot.lock = { node, since };
    }
  }
  if (slot.lock === undefined) return;
  const { shutdownLockLimitMs } = state.clusterState.options;
  if (shutdownLockLimitMs > 0) {
    const at = slot.lock.since + secondsOf(shutdownLockLimitMs) + 1;
    state.recheck = earlier(state.recheck, { at, reason: 'shutdown lock expiration' });
  }
  for (const nodeSlot of state.nodeSlots) {
    if (nodeSlot.node !== slot.lock.node) addScoreDeep(state, slot, nodeSlot.index, -INFINITY, { type: 'lock' });
  }
}
