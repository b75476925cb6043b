/**
 * Determines whether a node can be fenced, and marks nodes for fencing while the status is read. Semantics: Pacemaker's
 * pe_fence_node() and pe_can_fence().
 */
import { type DraftNode, type DraftPrimitive, isGuest, isRemote, type Reader } from '../read-configuration/reader.ts';
import { markFailed } from './active-nodes.ts';
import type { Options } from '../config/options.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';

interface FencingSource {
  readonly options: Options;
  readonly hasQuorum: boolean;
}

/**
 * A guest is fenced by recovering its launcher, which is possible if every host of the launcher is online or can be
 * fenced. Any other node needs a fence device and a partition that may fence: one with quorum or
 * `no-quorum-policy=ignore`, or one that contains the target.
 */
export function canFence(source: FencingSource, node: Node): boolean {
  const { options } = source;
  const launcher = node.kind === 'member' ? undefined : node.connection?.launcher;
  if (launcher !== undefined) return launcher.activeNodes.every((host) => host.isOnline || canFence(source, host));
  if (!options.isFencingEnabled || !options.hasFencing) return false;
  if (source.hasQuorum || options.noQuorumPolicy === 'ignore') return true;
  if (!node.isOnline) return false;
  if (node.kind === 'member' || options.fencesRemoteWithoutQuorum) return true;
  // If the connection is allowed on a node outside this partition, it may have moved to the quorate partition.
  return [...(node.connection?.allowed.keys() ?? [])].every((one) => one.isOnline);
}

/** Marks a node as unclean and demands its fencing. For a guest node, marks its launcher for recovery instead. */
export function fence(reader: Reader, node: DraftNode, reason: string, hasPriorityDelay = false): void {
  const { connection } = node;
  if (node.kind !== 'member' && isGuest(node)) {
    const launcher = connection?.launcher;
    if (launcher === undefined || launcher.isFailed || !launcher.isManaged) return;
    node.needsReset = true;
    launcher.isFailed = true;
    launcher.mustStopIfFailed = true;
    return;
  }
  if (node.kind !== 'member' && connection?.isRemovedLaunched === true) {
    connection.isFailed = true;
    connection.mustStopIfFailed = true;
    return;
  }
  if (node.kind === 'member') {
    if (node.isUnclean) return;
  } else if (connection === undefined || connection.isManaged) {
    node.needsReset = true;
  }
  node.isUnclean = true;
  const delay = node.kind === 'member' && hasPriorityDelay;
  reader.demands.push({ type: 'fence', node, reason, hasPriorityDelay: delay });
}

/** Fences an offline node on which the resource was active, because only fencing can confirm that it has stopped. */
export function fenceIfLost(reader: Reader, instance: DraftPrimitive, node: DraftNode): void {
  if (node.isOnline || node.isMaintenance || !instance.isManaged) return;
  if (node.isCutOff) return; // reconnecting will reveal the resource's state
  if (isGuest(node)) {
    // A guest is fenced by recovering its launcher, even if fencing is disabled.
    markFailed(instance);
  } else if (!reader.options.isFencingEnabled) {
    return;
  } else if (isRemote(node) && node.connection?.isFailed === false) {
    // Fence only if the connection cannot be re-established from another member.
    node.isSeen = false;
    const reason = `${instance.id} is active there (fencing will be revoked if remote connection can be re-established elsewhere)`;
    fence(reader, node, reason);
    return;
  }
  fence(reader, node, `${instance.id} is thought to be active there`);
}
