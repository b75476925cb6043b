/**
 * Orders actions on remote and guest nodes after the start of the connection and before its stop. A node whose
 * connection is unrecoverable is fenced.
 */
import { isOptional, isPseudo } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive, Role } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { currentNode } from './primitive.ts';
import { isProbeBeforeMigration, remoteState } from './remote-state.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

type Kind = 'up' | 'stop' | 'demote' | 'monitor' | 'recurring' | 'other';

/** Adds these orderings for every action drafted so far. */
export function orderRemoteActions(plan: ActionPlan): void {
  if (plan.clusterState.nodes.every((node) => node.kind === 'member')) return;
  // Newest first, as in all passes over the drafts.
  for (const draft of plan.drafts.toReversed()) {
    const { subject, node } = draft;
    if (subject === undefined) continue;
    if (isPrimitive(subject) && primitive(subject).isConnection && draft.operation === 'clear_failcount') {
      plan.order({ draft }, { subject, key: 'start_0' }, OrderFlag.ordered);
      continue;
    }
    if (node === undefined || node.kind === 'member' || isPseudo(draft)) continue;
    const connection = plan.connectionOf(node);
    if (connection === undefined) continue;
    // A resource that moves to a remote node keeps running on its current node until the connection is up.
    if (draft.operation === 'start') {
      for (const stop of subject.drafts.get('stop_0') ?? []) {
        if (stop.node !== node) plan.order({ subject: connection, key: 'start_0' }, { draft: stop }, OrderFlag.ordered);
      }
    }
    if (connection.launcher === undefined) orderBehindConnection(plan, draft, connection);
    else orderInGuest(plan, draft, connection, connection.launcher);
  }
}

function kindOf(draft: ActionDraft): Kind {
  switch (draft.operation) {
    case 'start':
    case 'promote':
      return 'up';
    case 'stop':
    case 'migrate_to':
    case 'migrate_from':
      return 'stop';
    case 'demote':
      return 'demote';
    default:
      if (draft.intervalMs > 0) return 'recurring';
      return draft.operation === 'monitor' ? 'monitor' : 'other';
  }
}

const startThen = (plan: ActionPlan, first: Subject, draft: ActionDraft, more: number): void =>
  plan.order(
    { subject: first, key: 'start_0' },
    { draft },
    OrderFlag.guestAllowed | OrderFlag.unrunnableFirstBlocks | more,
  );

const thenStop = (plan: ActionPlan, draft: ActionDraft, connection: Subject, more: number): void =>
  plan.order({ draft }, { subject: connection, key: 'stop_0' }, OrderFlag.guestAllowed | more);

/** Orders an action on a remote node. The connection can be lost while the node and its resources keep running. */
function orderBehindConnection(plan: ActionPlan, draft: ActionDraft, connection: Subject): void {
  const node = draft.node;
  if (node === undefined) return;
  const state = remoteState(plan, node);
  switch (kindOf(draft)) {
    case 'up':
      // A resource that starts behind a failed connection is recovered together with the connection.
      startThen(plan, connection, draft, state === 'failed' ? OrderFlag.firstImpliesThen : 0);
      return;
    case 'stop':
      if (state === 'failed') {
        plan.mustFence(node, 'resources are active but connection is unrecoverable');
      } else if (state === 'alive' || connection.nextRole === Role.stopped) {
        thenStop(plan, draft, connection, OrderFlag.thenImpliesFirst);
      } else {
        startThen(plan, connection, draft, 0);
      }
      return;
    case 'demote':
      if (state === 'resting' || state === 'unknown') startThen(plan, connection, draft, 0);
      return;
    case 'recurring':
      startThen(plan, connection, draft, OrderFlag.firstImpliesThen);
      return;
    default:
      if (draft.operation === 'monitor' && state === 'failed') {
        plan.mustFence(node, 'resources are in unknown state and connection is unrecoverable');
      }
      if (state === 'stopped' && currentNode(plan, connection) !== undefined) {
        // The connection is being stopped and will not restart, so run probes before it stops.
        thenStop(plan, draft, connection, OrderFlag.unrunnableFirstBlocks);
      } else if (draft.operation === 'monitor' && state === 'alive' && isRestarted(plan, connection)) {
        // Stops on the node precede the connection's restart and may wait for this probe.
        thenStop(plan, draft, connection, OrderFlag.ordered);
      } else {
        startThen(plan, connection, draft, 0);
      }
  }
}

/** Whether a healthy connection is being restarted. Always false outside a live cluster. */
function isRestarted(plan: ActionPlan, connection: Subject): boolean {
  const isStarted = plan.find(connection, 'start_0').some((start) => !isOptional(start));
  return plan.clusterState.options.isLive && !connection.isFailed && isStarted;
}

/**
 * In a live cluster, a stop or demotion on a disconnected guest waits for the next connection. If the virtual machine
 * or container is about to stop, there will be no next connection, so the guest is fenced instead. A migrating virtual
 * machine is an exception, because its stop does not affect the resources inside it.
 */
function orderWhileCutOff(
  plan: ActionPlan,
  draft: ActionDraft,
  node: Node,
  connection: Subject,
  launcher: Subject,
): void {
  const mayMigrate = launcher.of.allowsMigration && launcher.assigned !== undefined && !launcher.isFailed;
  if (!mayMigrate && plan.find(launcher, 'stop_0').some((stop) => !isOptional(stop))) {
    plan.mustFence(node, 'it must stop but is not connected');
    return;
  }
  startThen(plan, connection, draft, 0);
  // If the guest cannot be reconnected, its instance stays promoted, so no other instance may be promoted.
  if (draft.operation === 'demote' && draft.subject !== undefined && !isOptional(draft))
    plan.order({ draft }, { subject: draft.subject.top, key: 'promote_0' }, OrderFlag.unrunnableFirstBlocks);
}

/** Orders an action on a guest node, which starts and stops with its launcher (the virtual machine or container). */
function orderInGuest(plan: ActionPlan, draft: ActionDraft, connection: Subject, launcher: Subject): void {
  if (launcher.isFailed && draft.node !== undefined) plan.mustFence(draft.node, 'container failed');
  if (isProbeBeforeMigration(plan, draft)) {
    thenStop(plan, draft, connection, OrderFlag.ordered);
    for (const subject of [connection, launcher])
      plan.order({ draft }, { subject, key: 'migrate_to_0' }, OrderFlag.ordered | OrderFlag.guestAllowed);
    return;
  }
  switch (kindOf(draft)) {
    case 'up':
      startThen(plan, launcher, draft, OrderFlag.firstImpliesThen);
      startThen(plan, connection, draft, 0);
      return;
    case 'stop':
    case 'demote':
      if (draft.node?.isCutOff === true && plan.clusterState.options.isLive)
        orderWhileCutOff(plan, draft, draft.node, connection, launcher);
      if (!launcher.isFailed) thenStop(plan, draft, connection, 0); // otherwise the guest's stop implies this action
      return;
    case 'recurring':
      if (draft.operation === 'monitor') startThen(plan, connection, draft, OrderFlag.firstImpliesThen);
      return;
    default:
      startThen(plan, connection, draft, 0);
  }
}
