/** Decides for each node whether the transition can run operations there, and which nodes it must fence. */
import type { Cause } from '../../observe/cause.ts';
import type { Node, PrimitiveInstance } from '../../observe/cluster-state.ts';
import { isInService, wasFenced } from '../../observe/node-conditions.ts';
import type { Situation } from './situation.ts';
import type { Unknowns } from './unknowns.ts';

export type Access =
  | { readonly type: 'ready' }
  /** A remote or guest node that can run operations once its connection has started. */
  | { readonly type: 'connecting' }
  /** Fencing takes the place of the stops on the node. */
  | { readonly type: 'fenced'; readonly reason: Cause }
  | { readonly type: 'unreachable' };

export type AccessOf = (node: Node) => Access;

const ready: Access = { type: 'ready' };
const connecting: Access = { type: 'connecting' };
const unreachable: Access = { type: 'unreachable' };

export function nodeAccess(situation: Situation, unknowns: Unknowns): AccessOf {
  const { state, manages } = situation;
  // Fencing protects managed resources. Without any, it would only cause an outage.
  const hasPurpose = state.primitives.some(manages);
  const table = state.nodes.map((node): Access => {
    const reason = whyFence(situation, node, unknowns);
    if (reason !== undefined)
      return hasPurpose && node.isFenceable && !isForeign(situation, node) ? { type: 'fenced', reason } : unreachable;
    if (isConnected(situation, node)) return ready;
    const mayReconnect = node.connection !== undefined && manages(node.connection);
    return mayReconnect && willConnect(situation, node) ? connecting : unreachable;
  });
  return ({ index }) => table[index] ?? unreachable;
}

/** A partition without quorum has no claim to a remote node that it has never reached and is not going to connect. */
function isForeign(situation: Situation, node: Node): boolean {
  const { hasQuorum, options } = situation.state;
  const isUnreached = node.kind === 'remote' && node.status === undefined && !node.isOnline;
  return isUnreached && !hasQuorum && options.noQuorumPolicy !== 'ignore' && !willConnect(situation, node);
}

function isConnected({ placement, targetOf }: Situation, { isOnline, isPending, connection, status }: Node): boolean {
  if (!isOnline || isPending) return false;
  if (connection === undefined) return true;
  // The source of a migration stays connected until the target takes over. If that is called off, it can still empty the node.
  const isKept = status?.inCluster === 'true' && targetOf(connection) === undefined;
  return (
    (connection.migration === undefined || isKept) &&
    connection.activeNodes.some((host) => host.isOnline && !host.isUnclean && !placement.ticketFencing.has(host))
  );
}

/** An unmanaged connection stays where it is, even on a member that is fenced for a lost ticket. */
function willConnect({ targetOf, placement }: Situation, { connection }: Node): boolean {
  const host = connection && targetOf(connection);
  return host !== undefined && !placement.ticketFencing.has(host);
}

function whyFence(situation: Situation, node: Node, unknowns: Unknowns): Cause | undefined {
  const ticketLoss = situation.placement.ticketFencing.get(node);
  if (ticketLoss !== undefined) return ticketLoss;
  const unclean: Cause = node.uncleanReason ?? { type: 'unknownState' };
  if (node.kind === 'member') return node.isUnclean ? unclean : undefined;
  if (node.kind === 'guest' && isEmptyGuest(node)) return undefined;
  if (node.needsRecovery || (node.isUnclean && (node.isOnline || node.connection?.isFailed === true))) return unclean;
  // A node that has never reported is fenced before its connection is given up.
  if (
    node.kind === 'remote' &&
    node.status === undefined &&
    node.isOnline &&
    node.isFenceable &&
    !willConnect(situation, node) &&
    situation.state.options.isStartupFencing
  )
    return unclean;
  // Reconnecting reveals the node's state, and is less disruptive than fencing it.
  if (isConnected(situation, node) || willConnect(situation, node)) return undefined;
  const { nodes } = situation.state;
  // Without a member that could try to connect, nothing is known to be wrong with the node itself.
  if (node.kind === 'remote' && !nodes.some((one) => one.kind === 'member' && isInService(one))) return undefined;
  if (node.isUnclean) return unclean;
  const { kind, connection, status } = node;
  const wasConnected = kind === 'remote' && connection !== undefined && connection.copies.length > 0;
  const isUnaccounted =
    wasConnected && !wasFenced(status) && (unknowns.has(node) || (connection.isFailed && status?.inCluster === 'true'));
  const mayRunResources = node.running.length > 0 || isUnaccounted;
  return mayRunResources ? { type: 'unrecoverableConnection' } : undefined;
}

export const requiresFencing = ({ requires }: PrimitiveInstance): boolean =>
  requires === 'fencing' || requires === 'unfencing';

/** With `requires=quorum`, a start waits only for the fencing of the nodes on which the resource's state is unknown. */
export function awaitsFencingOf({ placement }: Situation, instance: PrimitiveInstance, node: Node): boolean {
  const { requires, probedNodes, replica, connectedNode } = instance;
  if (requires !== 'quorum' || probedNodes.has(node) || !placement.isAllowed(instance, node)) return false;
  // No machine runs in its own guest, and no connection in any guest. Fencing one may even need that connection.
  const ignoresGuests =
    (node.connection?.launcher === instance && replica === undefined) ||
    (connectedNode !== undefined && connectedNode !== node);
  return node.kind !== 'guest' || !ignoresGuests;
}

const hasCrashed = ({ copies }: PrimitiveInstance): boolean =>
  copies.some(({ failure }) => failure?.record !== undefined);

export const isGuestLost = (guest: Node, launcher: PrimitiveInstance): boolean =>
  !isEmptyGuest(guest) && (hasCrashed(launcher) || launcher.activeNodes.some(({ isOnline }) => !isOnline));

/** Fencing a guest records that its resources have stopped. Without any, losing its connection or host needs no record. */
function isEmptyGuest({ running, connection }: Node): boolean {
  if (running.length > 0 || connection?.launcher === undefined) return false;
  return !hasCrashed(connection.launcher) && (connection.isFailed || connection.copies.length === 0);
}
