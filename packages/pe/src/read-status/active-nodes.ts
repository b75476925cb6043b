/**
 * Records where an instance is active, updates its parents and its node, and applies the `multiple-active` policy.
 * Semantics: Pacemaker's native_add_running().
 */
import { INFINITY } from '@systole/cib';
import { addReadScore, banEverywhere } from '../read-configuration/allowed-nodes.ts';
import {
  type DraftInstance,
  type DraftNode,
  type DraftPrimitive,
  type Reader,
  topDraft,
} from '../read-configuration/reader.ts';

/** Marks an instance as active on a node. If `isFailed`, its priority does not count towards the node's. */
export function addActive(reader: Reader, instance: DraftInstance, node: DraftNode, isFailed: boolean): void {
  if (instance.activeNodes.includes(node)) return;
  instance.activeNodes.push(node);
  if (instance.kind === 'primitive') {
    node.running.push(instance);
    addPriority(instance, node, isFailed);
    if (node.isMaintenance) {
      instance.isManaged = false;
      instance.isMaintenance = true;
    }
  }
  if (!instance.isManaged) {
    addReadScore(reader, instance, node, INFINITY, 'it is unmanaged, so it stays on its current node');
    for (let at = instance.parent; at !== undefined; at = at.parent) at.activeNodes.push(node);
    return;
  }
  if (instance.kind === 'primitive' && isMultiplyActive(instance)) limitMultiplyActive(reader, instance);
  if (instance.parent !== undefined) addActive(reader, instance.parent, node, false);
}

/** Adds a resource's priority to its node's, which `priority-fencing-delay` uses to protect the more important node. */
function addPriority(instance: DraftPrimitive, node: DraftNode, isFailed: boolean): void {
  if (instance.priority === 0 || isFailed) return;
  const priority = instance.priority + (instance.role === 'Promoted' ? 1 : 0);
  node.priority += priority;
  const launcher = node.kind === 'member' ? undefined : node.connection?.launcher;
  for (const host of launcher?.activeNodes ?? []) host.priority += priority;
}

/** For a resource that does not require fencing, only clean online nodes are counted. */
function isMultiplyActive(instance: DraftPrimitive): boolean {
  const counting = instance.needsFencing
    ? instance.activeNodes
    : instance.activeNodes.filter((node) => node.isOnline && !node.isUnclean);
  return counting.length > 1;
}

function limitMultiplyActive(reader: Reader, instance: DraftPrimitive): void {
  const { parent } = instance;
  if (instance.multipleActive === 'stop_only') {
    banEverywhere(reader, instance, 'it is active on several nodes, and multiple-active is stop_only');
  } else if (instance.multipleActive === 'block') {
    block(instance);
    const isWhole = parent !== undefined && (parent.kind === 'group' || parent.kind === 'bundle');
    if (isWhole && parent.multipleActive === 'block') parent.children.forEach(block);
  }
}

export function block(instance: DraftInstance): void {
  instance.isManaged = false;
  instance.isBlocked = true;
}

/** Sets the default active role: unpromoted in a promotable clone, otherwise started. */
export function setActive(instance: DraftPrimitive): void {
  instance.role = topDraft(instance, false).isPromotable ? 'Unpromoted' : 'Started';
}

export function markFailed(instance: DraftInstance): void {
  instance.isFailed = true;
  instance.mustStopIfFailed = true;
}

export function demandStop(reader: Reader, instance: DraftPrimitive, node: DraftNode): void {
  if (setStop(reader, instance, node, false)) return;
  const stops = reader.stops.get(instance) ?? new Map<DraftNode, number>();
  reader.stops.set(instance, stops.set(node, reader.demands.length));
  reader.demands.push({ type: 'stop', instance, node, isOptional: false });
}

/** Makes a demanded stop optional, because the resource turned out not to be active on the node. */
export function withdrawStop(reader: Reader, instance: DraftPrimitive, node: DraftNode): void {
  setStop(reader, instance, node, true);
}

/** Updates an existing stop demand. Returns false if there is none. */
function setStop(reader: Reader, instance: DraftPrimitive, node: DraftNode, isOptional: boolean): boolean {
  const known = reader.stops.get(instance)?.get(node);
  if (known !== undefined) reader.demands[known] = { type: 'stop', instance, node, isOptional };
  return known !== undefined;
}
