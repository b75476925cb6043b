/**
 * Adds the implicit colocations: each group member with the previous one, a bundle's IP address and connection with
 * their container, and a guest's connection with its launcher. Also bans connections and fence devices from remote
 * nodes.
 */
import { INFINITY } from '@systole/cib';
import type { PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import { ABSENT, note, type PlacementState, type Slot, slotOf } from './placement-state.ts';
import { addLink } from './initial-state.ts';

export function addImplied(state: PlacementState): void {
  for (const root of state.roots) imply(state, root);
}

function imply(state: PlacementState, slot: Slot): void {
  const { instance } = slot;
  switch (instance.kind) {
    case 'primitive':
      implyForPrimitive(state, slot, instance);
      break;
    case 'group':
      for (const [position, member] of slot.children.entries()) {
        imply(state, member);
        const previous = slot.children[position - 1];
        if (previous === undefined || !instance.isColocated) continue;
        bind(state, '#group-members', member, previous, INFINITY, member.instance.isCritical);
      }
      break;
    case 'clone':
      for (const child of slot.children) imply(state, child);
      break;
    case 'bundle':
      for (const replica of instance.replicas) {
        const container = slotOf(state, replica.container);
        imply(state, container);
        if (replica.ip !== undefined) {
          const ip = slotOf(state, replica.ip);
          imply(state, ip);
          bind(state, '#ip-with-container', ip, container, INFINITY, true);
        }
        if (replica.remote !== undefined) imply(state, slotOf(state, replica.remote));
      }
      if (instance.child !== undefined) imply(state, slotOf(state, instance.child));
      break;
  }
}

function bind(
  state: PlacementState,
  id: string,
  dependent: Slot,
  primary: Slot,
  score: number,
  hasInfluence: boolean,
): void {
  addLink(state, {
    id,
    dependent: dependent.instance,
    primary: primary.instance,
    dependentRole: 'Unknown',
    primaryRole: 'Unknown',
    score,
    nodeAttribute: '#uname',
    hasInfluence,
    isExplicit: false,
  });
}

/** Finite, because a bundle's container can run on a remote node where its connection cannot. */
const NESTED_CONNECTION_SCORE = 10_000;

function implyForPrimitive(state: PlacementState, slot: Slot, instance: PrimitiveInstance): void {
  if (!slot.isManaged) return;
  const { launcher } = instance;
  if (launcher !== undefined) {
    const host = slotOf(state, launcher);
    if (instance.isConnection && !instance.allowsNestedRemote) avoidRemoteNodes(state, host);
    const remote = instance.isConnection ? undefined : launcher.isConnection ? launcher : connectionIn(launcher);
    if (remote === undefined) {
      const score = instance.allowsNestedRemote ? NESTED_CONNECTION_SCORE : INFINITY;
      bind(state, '#resource-with-container', slot, host, score, true);
    } else {
      // The `container` meta attribute restricts the resource to that remote node.
      ban(state, slot, (at) => state.nodeSlots[at]?.node.connection !== remote);
    }
  }
  if (instance.isConnection || instance.isFenceDevice) avoidRemoteNodes(state, slot);
}

const connectionIn = (launcher: PrimitiveInstance): PrimitiveInstance | undefined =>
  launcher.launched.find((each) => each.isConnection);

const avoidRemoteNodes = (state: PlacementState, slot: Slot): void =>
  ban(state, slot, (at) => state.nodeSlots[at]?.connection !== undefined);

function ban(state: PlacementState, slot: Slot, isBanned: (at: number) => boolean): void {
  for (const at of slot.scores.keys()) {
    if (slot.scores[at] === ABSENT || !isBanned(at)) continue;
    slot.scores[at] = -INFINITY;
    note(state, slot, at, -INFINITY, { type: 'remote' });
  }
}
