/** Reads the promotion score that an agent has published in a node attribute. */
import { addScores, parseScore, publishesScore, type Score } from '@systole/cib';
import { usesHostAttributes } from '../constraints/locations.ts';
import {
  cloneOf,
  type ClusterState,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import type { Context } from './context.ts';

/** The value of the node attribute in which the instance's agent has published its score. */
export const publishedScore = (
  { historyId, configId, isUnique }: PrimitiveInstance,
  { attributes }: Node,
): string | undefined =>
  attributes.get(`master-${historyId}`) ?? (isUnique ? undefined : attributes.get(`master-${configId}`));

export const isKnownToScore = (instance: Instance): boolean =>
  primitivesOf(instance).some(({ agent }) => publishesScore(agent));

/** The sum over the members of a group; undefined if none has a score that can be trusted. */
export function agentScore(
  { state, board }: Pick<Context, 'state' | 'board'>,
  instance: Instance,
  node: Node,
): Score | undefined {
  let total: Score | undefined;
  for (const primitive of primitivesOf(instance)) {
    const holder = attributeHolder(board, primitive, node);
    if (isWrittenOff(state, holder)) continue;
    const text = publishedScore(primitive, holder);
    if (text !== undefined && describes(node, instance, primitive))
      total = addScores(total ?? 0, parseScore(text) ?? 0);
  }
  return total;
}

/** Without fencing, nothing erases the status of a lost remote or guest node, so its scores and fail counts are stale. */
export const isWrittenOff = ({ options }: ClusterState, { connection, running }: Node): boolean =>
  (connection?.launcher ?? connection)?.activeNodes.length === 0 && !options.isFencingEnabled && running.length === 0;

/** How much a node's promotion score attracts an instance. */
export const promotionPreference = (context: Pick<Context, 'state' | 'board'>, instance: Instance, node: Node): Score =>
  Math.max(0, agentScore(context, instance, node) ?? 0);

/** The node whose attributes a resource sees when it runs on `node`. */
export const attributeHolder = (board: Board, resource: Instance, node: Node): Node =>
  node.kind === 'guest' && usesHostAttributes(resource) ? hostOf(board, node) : node;

/** The node that will host a guest node; any other node is its own host. */
export function hostOf(board: Board, node: Node): Node {
  const launcher = node.connection?.launcher;
  return (launcher && board.placeOf(launcher)?.node) ?? node;
}

/**
 * A score describes the instance that runs on the node or, once a probe has found none, any instance that could start
 * there. For an instance of which nothing is known, every score is the best available information.
 */
function describes(
  node: Node,
  instance: Instance,
  { histories, probedNodes, isUnique, configId }: PrimitiveInstance,
): boolean {
  if (instance.activeNodes.includes(node) || !histories.some(({ observation }) => observation.isKnown)) return true;
  const isOccupied = (): boolean =>
    cloneOf(instance)?.activeNodes.includes(node) === true &&
    (instance.kind !== 'group' || node.running.some((other) => other.configId === configId));
  return probedNodes.has(node) && (isUnique || !isOccupied());
}
