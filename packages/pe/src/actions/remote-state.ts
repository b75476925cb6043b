/** The expected state of a remote node's connection during this transition. */
import type { ActionPlan } from '../graph/action-plan.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import { Role } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { currentNode } from './primitive.ts';

export type RemoteState =
  /** The connection may come up; until then the node's state is unknown. */
  | 'unknown'
  /** The connection is up. */
  | 'alive'
  /** The connection is temporarily down and will be re-established from another member. */
  | 'resting'
  /** The connection is unrecoverable. Resources on the node can be stopped only by fencing. */
  | 'failed'
  /** The connection has been or will be stopped cleanly. */
  | 'stopped';

/** The connection state of a remote or guest node. */
export function remoteState(plan: ActionPlan, node: Node): RemoteState {
  const connection = plan.connectionOf(node);
  if (connection === undefined) return 'unknown';
  const host = currentNode(plan, connection);
  if (connection.nextRole === Role.stopped || connection.assigned === undefined) {
    if (host !== undefined && plan.isUnclean(host)) return 'failed';
    if (!connection.isFailed) return 'stopped';
    const isWaiting = connection.nextRole === Role.stopped && connection.of.reconnectMs > 0 && node.wasFenced;
    const wantsDown = (node.attributes.get('shutdown') ?? '0') !== '0';
    return isWaiting && !wantsDown ? 'unknown' : 'failed';
  }
  if (host === undefined) return 'unknown';
  if (plan.isUnclean(host) || !plan.isOnline(host)) return 'resting';
  return connection.of.activeNodes.length > 1 && connection.migration !== undefined ? 'resting' : 'alive';
}

/** Whether a guest's virtual machine is moving, and may do so without stopping. Always false outside a live cluster. */
export const mayMigrateLive = (plan: ActionPlan, { of, assigned, isFailed }: Subject): boolean =>
  plan.clusterState.options.isLive &&
  of.allowsMigration &&
  !isFailed &&
  assigned !== undefined &&
  !of.activeNodes.includes(assigned);

/** A connected guest is probed before it migrates, because stops that precede the migration may wait for the probe. */
export function isProbeBeforeMigration(plan: ActionPlan, { operation, intervalMs, node }: ActionDraft): boolean {
  if (operation !== 'monitor' || intervalMs > 0 || node?.isOnline !== true) return false;
  const launcher = plan.launcherOf(node);
  return launcher !== undefined && mayMigrateLive(plan, launcher);
}
