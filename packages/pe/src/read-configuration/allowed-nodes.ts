/**
 * The nodes where an instance may run before constraints apply: all nodes in a symmetric cluster and none otherwise,
 * adjusted for what the reader finds (a failed stop, a removed resource, …). Most instances share one table, which is
 * copied on write.
 */
import { addScores, INFINITY } from '@systole/cib';
import type { DraftInstance, DraftNode, DraftPrimitive, Reader } from './reader.ts';
import { withDescendants } from './reader.ts';
import type { AllowedNode } from '../cluster-state/nodes-and-instances.ts';

/** The table for a new instance. `isForced` (for a guest's connection) allows all nodes even in an opt-in cluster. */
export function defaultAllowed(reader: Reader, isForced: boolean): Map<DraftNode, AllowedNode> {
  const tableOf = (nodes: readonly DraftNode[]): Map<DraftNode, AllowedNode> =>
    new Map(nodes.map((node) => [node, { score: node.score, discovery: node.discovery }]));
  if (!reader.options.isSymmetric) return isForced ? tableOf(reader.nodes) : new Map();
  reader.commonAllowed ??= tableOf(reader.nodes.filter((node) => node.discovery !== 'never'));
  return reader.commonAllowed;
}

/** Invalidates the shared table after a node is added, so that later instances include the node. */
export function invalidateCommonAllowed(reader: Reader): void {
  delete reader.commonAllowed;
}

export function ownAllowed(reader: Reader, instance: DraftInstance): Map<DraftNode, AllowedNode> {
  if (!reader.withOwnAllowed.has(instance)) {
    instance.allowed = new Map(instance.allowed);
    reader.withOwnAllowed.add(instance);
  }
  return instance.allowed;
}

/** Adds a score to an instance and its descendants, on one node or, if `node` is undefined, on all nodes. */
export function addReadScore(
  reader: Reader,
  instance: DraftInstance,
  node: DraftNode | undefined,
  score: number,
  reason: string,
): void {
  for (const one of withDescendants(instance)) {
    const allowed = ownAllowed(reader, one);
    for (const at of node === undefined ? reader.nodes : [node]) {
      const before = allowed.get(at) ?? { score: at.score, discovery: at.discovery };
      allowed.set(at, { ...before, score: addScores(before.score, score) });
    }
  }
  reader.readScores.push({ instance, ...(node === undefined ? {} : { node }), score, reason });
}

/** Bans an instance, but not its descendants, from all nodes. */
export function banEverywhere(reader: Reader, instance: DraftInstance, reason: string): void {
  instance.allowed = new Map(reader.nodes.map((node) => [node, { score: -INFINITY, discovery: node.discovery }]));
  reader.withOwnAllowed.add(instance);
  reader.readScores.push({ instance, score: -INFINITY, reason });
}

/** Bans a new bundle node for all existing resources that have it in their table, and disables their probes there. */
export function disallowNode(reader: Reader, node: DraftNode): void {
  for (const root of reader.roots) {
    for (const one of withDescendants(root)) {
      if (one.allowed.has(node)) ownAllowed(reader, one).set(node, { score: -INFINITY, discovery: 'never' });
    }
  }
}

/** Restricts a bundled instance to the guest node inside its own container. */
export function allowOnly(reader: Reader, instance: DraftPrimitive, node: DraftNode, score: number): void {
  instance.allowed = new Map([[node, { score, discovery: 'exclusive' }]]);
  reader.withOwnAllowed.add(instance);
}
