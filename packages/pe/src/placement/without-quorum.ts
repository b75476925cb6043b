/**
 * Keeps a resource on its current node while `no-quorum-policy=freeze` or `demote` lets it run without quorum. The
 * quorate partition fences that node before starting the resource. It may already have fenced another node and consider
 * it empty, so moving there could create a second active copy.
 */
import { INFINITY } from '@systole/cib';
import { addScoreDeep, type PlacementState, type Slot, UNPROMOTED } from './placement-state.ts';

const source = { type: 'status', reason: 'resources do not move to another node without quorum' } as const;

export function holdWithoutQuorum(state: PlacementState, slot: Slot): void {
  const { hasQuorum, options } = state.clusterState;
  const policy = options.noQuorumPolicy;
  if (hasQuorum || !(policy === 'freeze' || (policy === 'demote' && slot.role >= UNPROMOTED))) return;
  const { instance } = slot;
  if (instance.kind !== 'primitive' || instance.isFenceDevice || instance.isConnection) return;
  if (!instance.needsQuorum && !instance.needsFencing) return;
  // A resource that is not active in this partition will not be started in it anyway.
  if (!instance.activeNodes.some(({ isOnline }) => isOnline)) return;
  for (const { node, index } of state.nodeSlots) {
    if (!instance.activeNodes.includes(node)) addScoreDeep(state, slot, index, -INFINITY, source);
  }
}
