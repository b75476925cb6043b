/**
 * Capacities of nodes and what resources take of them; only with a `placement-strategy` other than `default`.
 *
 * Before a resource is placed it is kept away from nodes that have too little left: for it and everything that must
 * go with it, if any node has room for all of that; else at least for itself.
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

/** Whether a node has so much left. */
function roomFor(needed: ReadonlyMap<string, number>): (nodeSlot: NodeSlot) => boolean {
  const amounts = Array.from(needed, ([name, amount]) => ({ name, amount }));
  return ({ free }) => amounts.every(({ name, amount }) => amount <= (free.byName.get(name) ?? 0));
}

/**
 * Bans a resource from nodes without room. Where no node has room for all that must go together, the node with most
 * left is returned: the one to prefer among equals.
 */
export function banInsufficient(state: PlacementState, slot: Slot): number {
  if (!state.usesUtilization) return NOWHERE;
  const together = allTogether(state, slot);
  const needed: Amounts = new Map();
  for (const each of together) addNeeds(each, together, needed);

  const usable = usableNodeSlots(state, slot);
  const hasRoomForAll = roomFor(needed);
  const isAnyRoomy = usable.some(hasRoomForAll);
  const required = isAnyRoomy ? needed : (primitiveOf(slot)?.utilization ?? new Map<string, number>());
  const hasRoom = isAnyRoomy ? hasRoomForAll : roomFor(required);
  for (const nodeSlot of usable) {
    if (hasRoom(nodeSlot)) continue;
    const lacking = Array.from(required, ([name, amount]) => ({
      name,
      needed: amount,
      free: nodeSlot.free.byName.get(name) ?? 0,
    })).filter((one) => one.needed > one.free);
    addScoreDeep(state, slot, nodeSlot.index, -INFINITY, { type: 'utilization', lacking });
  }
  if (isAnyRoomy) return NOWHERE;
  let roomiest: NodeSlot | undefined;
  for (const nodeSlot of usable) {
    if (roomiest === undefined || nodeSlot.free.compare(roomiest.free) < 0) roomiest = nodeSlot;
  }
  return roomiest?.index ?? NOWHERE;
}

const usableNodeSlots = (state: PlacementState, slot: Slot): readonly NodeSlot[] =>
  state.nodeSlots.filter((nodeSlot) => nodeSlot.isAvailable && (slot.scores[nodeSlot.index] ?? ABSENT) >= 0);

/** Everything that must be where `origin` is, by colocations of INFINITY in either direction, from one to the next. */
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
      // Which of a clone's nodes something goes to is not known.
      if (slot.kind === 'clone' && dependent.kind !== 'clone') continue;
      if (effectOf(dependent, slot, link, true) === 'place') waiting.push(dependent);
    }
  }
  return together;
}

/** Adds what a resource that is not placed yet needs on one node. */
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
      // Each instance of a group of which a member is among them stands for the whole of it.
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
      // All replicas are alike.
      const container = slot.children.find((child) => primitiveOf(child)?.isReplicaContainer === true);
      if (container !== undefined) addNeeds(container, together, needed);
      break;
    }
  }
}
