/** Reads the promotion score that an agent has published in a node attribute. */
import { addScores, parseScore, type Score } from '@systole/cib';
import { usesHostAttributes } from '../constraints/locations.ts';
import { cloneOf, type Instance, type Node, type PrimitiveInstance, primitivesOf } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';

/** The sum over the members of a group; undefined if none has a score that can be trusted. */
export function agentScore(board: Board, instance: Instance, node: Node): Score | undefined {
  let total: Score | undefined;
  for (const primitive of primitivesOf(instance)) {
    const { attributes } = usesHostAttributes(primitive) ? hostOf(board, node) : node;
    const text =
      attributes.get(`master-${primitive.historyId}`) ??
      (primitive.isUnique ? undefined : attributes.get(`master-${primitive.configId}`));
    if (text !== undefined && isCurrent(primitive, node)) total = addScores(total ?? 0, parseScore(text) ?? 0);
  }
  return total;
}

/** How much a node's promotion score attracts an instance. Where another instance runs, the score is about that one. */
export function promotionPreference(board: Board, instance: Instance, node: Node): Score {
  const isOccupied = !instance.activeNodes.includes(node) && cloneOf(instance)?.activeNodes.includes(node) === true;
  return isOccupied ? 0 : Math.max(0, agentScore(board, instance, node) ?? 0);
}

/** The node that will host a guest node; any other node is its own host. */
export function hostOf(board: Board, node: Node): Node {
  const launcher = node.connection?.launcher;
  return (launcher && board.placeOf(launcher)?.node) ?? node;
}

/**
 * On a node that has not been probed, the score may predate a crash. It is still the best information for an instance
 * of which nothing else is known, but it must not displace a promoted instance.
 */
function isCurrent(primitive: PrimitiveInstance, node: Node): boolean {
  if (primitive.activeNodes.includes(node)) return true;
  // A guest that has been stopped has lost whatever its last score described.
  const isOutdated = node.kind === 'guest' && !node.isOnline && !usesHostAttributes(primitive);
  if (primitive.probedNodes.has(node) && !isOutdated) return true;
  if (node.kind === 'guest') return primitive.histories.length === 0;
  const isKnown = primitive.histories.some((history) => primitive.probedNodes.has(history.node));
  return !isKnown && cloneOf(primitive)?.role !== 'Promoted';
}
