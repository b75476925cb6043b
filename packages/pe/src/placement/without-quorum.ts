/**
 * What `no-quorum-policy=freeze` or `demote` lets run without quorum stays on its node. The partition with quorum fences
 * that node before it starts the resource; another one it may have fenced already, and takes for empty (simulator, seed 600128).
 */
import { INFINITY } from '@systole/cib';
import { addScoreDeep, type PlacementState, type Slot, UNPROMOTED } from './placement-state.ts';

const source = { type: 'status', reason: 'without quorum nothing moves to another node' } as const;

export function holdWithoutQuorum(state: PlacementState, slot: Slot): void {
  const { hasQuorum, options } = state.clusterState;
  const policy = options.noQuorumPolicy;
  if (hasQuorum || !(policy === 'freeze' || (policy === 'demote' && slot.role >= UNPROMOTED))) return;
  const { instance } = slot;
  if (instance.kind !== 'primitive' || instance.isFenceDevice || instance.isConnection) return;
  if (!instance.needsQuorum && !instance.needsFencing) return;
  // What does not run in this partition is not started in it anyway.
  if (!instance.activeNodes.some(({ isOnline }) => isOnline)) return;
  for (const { node, index } of state.nodeSlots) {
    if (!instance.activeNodes.includes(node)) addScoreDeep(state, slot, index, -INFINITY, source);
  }
}
