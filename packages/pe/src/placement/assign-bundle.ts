/**
 * Places a bundle: first its containers, like clone instances; then each container's IP address and connection; finally
 * the bundled primitive, which can run only on its container's guest node.
 */
import { INFINITY } from '@systole/cib';
import type { Replica } from '../cluster-state/nodes-and-instances.ts';
import { ABSENT, NOWHERE, touch, type PlacementState, type Slot, slotOf } from './placement-state.ts';
import { containerIn } from './bundle-parts.ts';
import { failCountAtThreshold } from './migration-threshold.ts';
import { assignInstances, sortInstances } from './assign-instances.ts';
import { snapshotScores } from './score-rows.ts';
import { addLink } from './initial-state.ts';

export function assignBundle(state: PlacementState, slot: Slot, prefer: number, isFinal: boolean): number {
  const { instance } = slot;
  if (instance.kind !== 'bundle') return NOWHERE;
  slot.isAssigning = true;
  snapshotScores(state, slot, 'bundle');
  const containers = sortInstances(
    state,
    instance.replicas.map((replica) => containerIn(state, replica)),
  );
  assignInstances(state, slot, containers, instance.max, instance.perHost);
  for (const replica of instance.replicas) assignReplica(state, replica, prefer, isFinal);
  if (instance.child !== undefined) {
    const inner = slotOf(state, instance.child);
    const nodes = new Set(instance.replicas.map((replica) => replica.node?.index));
    inner.scores = inner.scores.map((score, at) => (score === ABSENT ? score : nodes.has(at) ? 0 : -INFINITY));
    touch(state, inner);
    state.methods.assign(state, inner, prefer, isFinal);
  }
  slot.isAssigning = false;
  slot.isProvisional = false;
  return NOWHERE;
}

function assignReplica(state: PlacementState, replica: Replica, prefer: number, isFinal: boolean): void {
  if (replica.ip !== undefined) state.methods.assign(state, slotOf(state, replica.ip), prefer, isFinal);
  const container = containerIn(state, replica);
  const host = container.place === NOWHERE ? undefined : state.nodeSlots[container.place];
  if (replica.remote !== undefined) {
    if (host?.connection !== undefined) {
      // If the container runs on a remote node, the replica's connection must be on the same member as that node's
      // connection.
      addLink(state, {
        id: '#replica-remote-with-host-remote',
        dependent: replica.remote,
        primary: host.connection.instance,
        dependentRole: 'Unknown',
        primaryRole: 'Unknown',
        score: INFINITY,
        nodeAttribute: '#uname',
        hasInfluence: true,
        isExplicit: false,
      });
    }
    state.methods.assign(state, slotOf(state, replica.remote), prefer, isFinal);
  }
  if (replica.child === undefined || replica.node === undefined) return;
  const child = slotOf(state, replica.child);
  const own = replica.node;
  const hasFailed = failCountAtThreshold(state.clusterState, replica.child, own) > 0;
  child.scores = child.scores.map((score, at) => {
    if (score === ABSENT) return score;
    if (at !== own.index) return -INFINITY;
    return hasFailed ? score : INFINITY;
  });
  touch(state, child);
  const { parent } = child;
  if (parent !== undefined) parent.isAssigning = true;
  state.methods.assign(state, child, own.index, isFinal);
  if (parent !== undefined) parent.isAssigning = false;
}
