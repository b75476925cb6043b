/** Converts a draft into a transition action, with everything that the transition engine and the agent need. */
import { findOperation, isProbe } from '../config/operations.ts';
import { durationOf } from '../config/values.ts';
import { Flag } from '../graph/draft.ts';
import { keysOf } from '../graph/action-keys.ts';
import { has } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import type { ActionKind, TransitionAction } from '../graph/transition.ts';
import { actionMeta } from './action-meta.ts';
import { actionParameters } from './action-parameters.ts';
import { reasonFor } from './reason.ts';
import { viaFor } from './relaying-member.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

type Writable = { -readonly [Key in keyof TransitionAction]: TransitionAction[Key] };

/**
 * Returns a function that converts the drafts of one plan. Data common to several actions is computed once and shared.
 */
export function describer(plan: ActionPlan): (draft: ActionDraft) => TransitionAction {
  const metaOf = actionMeta(plan);
  const parametersOf = actionParameters(plan);
  return (draft) => {
    const { subject, node, operation } = draft;
    const kind = kindOf(draft);
    const isFencing = operation === 'stonith';
    const { meta, special } = metaOf(draft);
    const keys = keysOf(draft);
    const action: Writable = {
      kind: isFencing ? 'fence' : kind,
      operation: isFencing ? (draft.fencing ?? 'reboot') : operation,
      key: keys.key,
      ...parametersOf(draft),
      meta,
    };
    if (keys.instanceKey !== undefined) action.instanceKey = keys.instanceKey;
    if (node !== undefined && (kind !== 'pseudo' || isFencing)) placeAction(plan, draft, node, action);
    if (subject !== undefined && kind !== 'pseudo') identify(subject, action);
    if (draft.intervalMs > 0) action.intervalMs = draft.intervalMs;
    if (special.timeout !== undefined) action.timeoutMs = Number(special.timeout);
    const stopTimeoutMs = stopTimeoutOf(draft);
    if (stopTimeoutMs !== undefined) action.stopTimeoutMs = stopTimeoutMs;
    if (draft.expectedExitCode !== undefined) action.expectedExitCode = draft.expectedExitCode;
    if (special.role !== undefined) action.role = special.role;
    if (special.migrate_source !== undefined) action.source = special.migrate_source;
    if (special.migrate_target !== undefined) action.target = special.migrate_target;
    if (operation === 'lrm_delete') action.mode = 'cib';
    const own = subject === undefined ? 0 : (plan.placement.places[subject.of.index]?.priority ?? 0);
    const priority = Math.max(own, draft.priority);
    if (priority > 0) action.priority = priority;
    if (isFencing && has(draft.flags, Flag.pseudo)) action.isImplied = true;
    if (operation === 'maintenance_nodes') action.maintenance = maintenanceChanges(plan);
    const reason = reasonFor(plan, draft);
    if (reason !== undefined) action.reason = reason;
    return action;
  };
}

/**
 * The timeout configured on the stop operation itself. Defaults are ignored because they still apply after the resource
 * is removed.
 */
function stopTimeoutOf({ subject, operation, intervalMs }: ActionDraft): number | undefined {
  const isStart = operation === 'start' || operation === 'migrate_from' || isProbe(operation, intervalMs);
  if (!isStart || subject === undefined || !isPrimitive(subject)) return undefined;
  const timeoutMs = durationOf(findOperation(primitive(subject).operations, 'stop', 0)?.source.timeout);
  return timeoutMs > 0 ? timeoutMs : undefined;
}

function placeAction(plan: ActionPlan, draft: ActionDraft, node: Node, action: Writable): void {
  action.node = node.name;
  action.nodeId = node.id;
  const via = viaFor(plan, draft);
  if (via !== undefined) action.via = via.name;
  const downed = downedBy(plan, draft);
  if (downed !== undefined) action.downed = downed;
  const lock = lockOf(plan, draft);
  if (lock !== undefined) action.shutdownLock = lock;
}

function kindOf(draft: ActionDraft): ActionKind {
  if (draft.operation === 'stonith') return has(draft.flags, Flag.pseudo) ? 'pseudo' : 'fence';
  if (['do_shutdown', 'clear_failcount', 'lrm_delete'].includes(draft.operation)) return 'cluster';
  return has(draft.flags, Flag.pseudo) ? 'pseudo' : 'rsc';
}

/** Sets the action's agent, its configured resource id and, for a clone instance, the instance id. */
function identify(subject: Subject, action: Writable): void {
  if (!isPrimitive(subject)) return;
  const { of: instance } = subject;
  const { agent } = primitive(subject);
  action.agent = [agent.class, agent.provider, agent.type].filter((part) => part !== undefined).join(':');
  if (instance.isRemoved && instance.historyId !== undefined) {
    action.resource = instance.historyId;
    action.instance = instance.id;
  } else if (instance.isUnique) {
    action.resource = instance.id;
  } else {
    const { configId, historyId } = instance;
    action.resource = configId;
    action.instance = historyId === undefined || historyId === configId ? instance.id : historyId;
  }
}

/** Ids of the nodes that are expected to be down once the action has succeeded. */
function downedBy(plan: ActionPlan, draft: ActionDraft): readonly string[] | undefined {
  const { node, subject, operation } = draft;
  if (node === undefined) return undefined;
  if (operation === 'do_shutdown') return [node.id];
  if (operation === 'stonith') {
    if (draft.fencing === 'on') return undefined;
    const guests = node.running.filter((instance) => instance.isConnection && instance.launcher !== undefined);
    const ids = guests.map((connection) => plan.clusterState.nodeByName.get(connection.id)?.id);
    return [node.id, ...ids.filter((id) => id !== undefined)];
  }
  if (operation !== 'stop' || subject === undefined || !isPrimitive(subject) || !primitive(subject).isConnection) {
    return undefined;
  }
  // Stopping a connection takes its node down, unless the connection is migrating.
  const isMigrating = draft.before.some(({ first }) => first.subject === subject && first.operation === 'migrate_from');
  return isMigrating ? undefined : [subject.id];
}

/** The new maintenance state of each remote node whose state differs from the one last sent to it. */
export function maintenanceChanges(plan: ActionPlan): Readonly<Record<string, boolean>> {
  return Object.fromEntries(
    plan.clusterState.nodes
      .filter((node) => node.kind !== 'member' && node.isMaintenance !== node.wasMaintenance)
      .map((node) => [node.id, node.isMaintenance]),
  );
}

/**
 * The time since which the resource has been locked to the action's node. On a node that is shutting down, only stops
 * set a lock.
 */
function lockOf(plan: ActionPlan, draft: ActionDraft): number | undefined {
  const { subject, node } = draft;
  if (subject === undefined || node === undefined || has(draft.flags, Flag.pseudo)) return undefined;
  const lock = plan.placement.places[subject.of.index]?.lock;
  if (lock?.node !== node || (plan.isLeaving(node) && draft.operation !== 'stop')) return undefined;
  return lock.since;
}
