/**
 * Node capacity and resource utilization. Applies only with a `placement-strategy` other than `default`.
 *
 * Before a resource is placed, it is banned from nodes with too little free capacity. If any node can hold the resource
 * together with everything mandatorily colocated with it, that total is required; otherwise only the resource's own
 * utilization.
 */
import { INFINITY } from '@systole/cib';
import type { PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import {
  ABSENT,
  addScoreDeep,
  NOWHERE,
  primitiveOf,
  type PlacementState,
  type NodeSlot,
  type Slot,
} from './placement-state.ts';
import { addAmounts } from './capacities.ts';
import { effectOf } from './colocation-effect.ts';
import { linksAsDependent, linksAsPrimary } from './colocation-links.ts';

type Amounts = Map<string, number>;

const add = (amounts: Amounts, name: string, amount: number): void => {
  amounts.set(name, addAmounts(amounts.get(name) ?? 0, amount));
};

export function consume(nodeSlot: NodeSlot, instance: PrimitiveInstance): void {
  for (const [name, amount] of instance.utilization) nodeSlot.free.add(name, -amount);
}

export function release(nodeSlot: NodeSlot, instance: PrimitiveInstance): void {
  for (const [name, amount] of instance.utilization) nodeSlot.free.add(name, amount);
}

/** Returns a test for whether a node has the needed capacity free. */
function roomFor(needed: ReadonlyMap<string, number>): (nodeSlot: NodeSlot) => boolean {
  const amounts = Array.from(needed, ([name, amount]) => ({ name, amount }));
  return ({ free }) => amounts.every(({ name, amount }) => amount <= (free.byName.get(name) ?? 0));
}

/**
 * Bans a resource from nodes with insufficient capacity. If no node can hold all colocated resources, returns the node
 * with the most free capacity, which then wins ties.
 */
export function banInsufficient(state: PlacementState, slot: Slot): number {
  if (!state.usesUtilization) return NOWHERE;
  const together = allTogether(state, slot);
  const needed: Amounts = new Map();
  for (const each of together) addNeeds(each, together, needed);

  const usable = usableNodeSlots(state, slot);
  const hasRoomForAll = roomFor(needed);
  const anyFitsAll = usable.some(hasRoomForAll);
  const required = anyFitsAll ? needed : (primitiveOf(slot)?.utilization ?? new Map<string, number>());
  const hasRoom = anyFitsAll ? hasRoomForAll : roomFor(required);
  for (const nodeSlot of usable) {
    if (hasRoom(nodeSlot)) continue;
    const lacking = Array.from(required, ([name, amount]) => ({
      name,
      needed: amount,
      free: nodeSlot.free.byName.get(name) ?? 0,
    })).filter((one) => one.needed > one.free);
    addScoreDeep(state, slot, nodeSlot.index, -INFINITY, { type: 'utilization', lacking });
  }
  if (anyFitsAll) return NOWHERE;
  let mostFree: NodeSlot | undefined;
  for (const nodeSlot of usable) {
    if (mostFree === undefined || nodeSlot.free.compare(mostFree.free) < 0) mostFree = nodeSlot;
  }
  return mostFree?.index ?? NOWHERE;
}

const usableNodeSlots = (state: PlacementState, slot: Slot): readonly NodeSlot[] =>
  state.nodeSlots.filter((nodeSlot) => nodeSlot.isAvailable && (slot.scores[nodeSlot.index] ?? ABSENT) >= 0);

/** All resources that must run with `origin`, following mandatory colocations transitively in both directions. */
function allTogether(state: PlacementState, origin: Slot): Set<Slot> {
  const together = new Set<Slot>();
  const waiting = [origin];
  for (let slot = waiting.pop(); slot !== undefined; slot = waiting.pop()) {
    if (together.has(slot)) continue;
    together.add(slot);
    if (slot.kind === 'group') {
      const isTogether = (slot.instance.kind === 'group' && slot.instance.isColocated) || slot.parent?.kind === 'clone';
      if (isTogether) {
        waiting.push(...slot.children);
        continue;
      }
    }
    for (const link of linksAsDependent(slot)) {
      const { primary } = link;
      if (primary === origin || link.score !== INFINITY) continue;
      if (effectOf(slot, primary, link, true) === 'place') waiting.push(primary);
    }
    for (const link of linksAsPrimary(state, slot)) {
      const { dependent } = link;
      if (dependent === origin || link.score !== INFINITY) continue;
      // It is not known yet which of the clone's nodes the dependent will use.
      if (slot.kind === 'clone' && dependent.kind !== 'clone') continue;
      if (effectOf(dependent, slot, link, true) === 'place') waiting.push(dependent);
    }
  }
  return together;
}

/** Adds the capacity that an unassigned resource needs on one node. */
function addNeeds(slot: Slot, together: ReadonlySet<Slot>, needed: Amounts): void {
  if (!slot.isProvisional) return;
  const { instance } = slot;
  switch (instance.kind) {
    case 'primitive':
      for (const [name, amount] of instance.utilization) add(needed, name, amount);
      break;
    case 'group': {
      const isTogether = instance.isColocated || slot.parent?.kind === 'clone';
      for (const member of isTogether ? slot.children : slot.children.slice(0, 1)) {
        if (member.isProvisional && !together.has(member)) addNeeds(member, together, needed);
      }
      break;
    }
    case 'clone': {
      // If any member of a cloned group is in the set, count that whole group instance.
      let isCounted = false;
      for (const child of slot.children) {
        if (together.has(child)) {
          isCounted = true;
        } else if (child.children.some((member) => together.has(member))) {
          addNeeds(child, together, needed);
          isCounted = true;
        }
      }
      const first = slot.children[0];
      if (!isCounted && first !== undefined) addNeeds(first, together, needed);
      break;
    }
    case 'bundle': {
      // All replicas are identical, so count one.
      const container = slot.children.find((child) => primitiveOf(child)?.isReplicaContainer === true);
      if (container !== undefined) addNeeds(container, together, needed);
      break;
    }
  }
}
