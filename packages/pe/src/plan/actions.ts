/** Turns steps into the actions that the transition engine executes. */
import { INFINITY } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { TransitionAction } from '../graph/transition.ts';
import { participles } from '../observe/cause.ts';
import { cloneOf, type ClusterState, type Node, type PrimitiveInstance } from '../observe/cluster-state.ts';
import { agentAction, type DraftAction, mayDependOnNode } from '../operations/agent-action.ts';
import { fenceAction } from '../operations/fencing.ts';
import type { Decisions } from './decide/outcomes.ts';
import { isActivation, verbs } from './decide/verbs.ts';
import { usesOldConnection } from './sequence/remote-nodes.ts';
import type { Steps } from './steps/list-steps.ts';
import { fenceOperation } from './steps/node-steps.ts';
import { fencedCopyVariables, isAnnounced } from './steps/notifications.ts';
import type { NodeStep, ResourceStep, Step } from './steps/step.ts';

const empty = {};

/** Its priority lets it complete after an abort, so that it never withholds the notifications about finished operations. */
const pseudoAction = (operation: string, key: string): TransitionAction => ({
  kind: 'pseudo',
  operation,
  key,
  priority: INFINITY,
  parameters: empty,
  meta: empty,
});

export function actionsOf(decisions: Decisions, steps: Steps, ordered: readonly Step[]): readonly TransitionAction[] {
  // Probes are the most numerous actions, and those of one instance usually differ only in their node.
  const probes = new Map<PrimitiveInstance, TransitionAction>();
  const actions = ordered.map((step): TransitionAction => {
    if (step.task === 'barrier') return pseudoAction('barrier', step.name);
    if (step.instance === undefined) return nodeAction(decisions, step);
    const { task, instance, node, reason } = step;
    if (step.isImplied === true) return pseudoAction(task, `${instance.historyId}_${task}_0`);
    if (!isPlainProbe(step)) return resourceAction(decisions, steps, step);
    const known = probes.get(instance);
    if (known !== undefined) return { ...known, node: node.name, nodeId: node.id, reason };
    const action = resourceAction(decisions, steps, step);
    if (!mayDependOnNode(decisions.state, instance)) probes.set(instance, action);
    return action;
  });
  return actions.concat(maintenanceActions(decisions.state));
}

/** A probe that needs no relay, carries no lock and expects to find nothing. */
const isPlainProbe = ({ task, instance, node }: ResourceStep): boolean =>
  task === 'probe' &&
  node.connection === undefined &&
  instance.lock === undefined &&
  !instance.activeNodes.includes(node);

function nodeAction(decisions: Decisions, step: NodeStep): TransitionAction {
  const { task, node, reason } = step;
  if (task === 'shutdown') {
    const common = { node: node.name, nodeId: node.id, downed: [node.id], parameters: empty, reason };
    return {
      kind: 'cluster',
      operation: 'do_shutdown',
      key: `do_shutdown-${node.name}`,
      meta: { op_no_wait: 'true' },
      ...common,
    };
  }
  const action = { ...fenceAction(decisions.state, node, fenceOperation(decisions, step)), reason };
  if (task === 'unfence') return action;
  const guests = (node.status?.history ?? [])
    .flatMap(({ id }) => decisions.state.nodeByName.get(id) ?? [])
    .filter(({ kind, connection }) => kind === 'guest' && connection?.activeNodes.includes(node));
  return {
    ...action,
    downed: [node, ...guests].map(({ id }) => id),
    ...(node.kind === 'guest' && { isImplied: true }),
    ...(!node.running.every(decisions.manages) && { releasesResources: true }),
  };
}

const exitCodes = { running: 0, notRunning: 7, promoted: 8 };

/** The action with the fields that are particular to its task. */
function plainAction(decisions: Decisions, { task, instance, node, recurring, movedAt }: ResourceStep): DraftAction {
  const action = agentAction(
    decisions,
    instance,
    recurring ?? { name: task === 'probe' ? 'monitor' : task, intervalMs: 0 },
    node,
  );
  switch (task) {
    case 'probe': {
      const role = instance.copies.find((copy) => copy.node === node)?.role;
      action.expectedExitCode =
        exitCodes[role === undefined ? 'notRunning' : role === 'Promoted' ? 'promoted' : 'running'];
      return action;
    }
    case 'monitor':
      if (recurring?.role === 'Stopped') action.expectedExitCode = exitCodes.notRunning;
      if (recurring?.role === 'Promoted') action.expectedExitCode = exitCodes.promoted;
      return action;
    case 'cancel':
      return {
        ...action,
        operation: task,
        meta: { ...action.meta, operation: action.operation, ...defined({ call_id: recurring?.callId?.toString() }) },
      };
    case 'migrate_to':
      // Without a pending record, a new DC would not know that the resource may be on the target.
      return instance.isConnection ? action : { ...action, meta: { ...action.meta, record_pending: 'true' } };
    case 'clear_failcount':
      if (movedAt !== undefined) action.meta['moved_at'] = String(movedAt);
      return { ...action, kind: 'cluster', meta: { ...action.meta, op_no_wait: 'true' } };
    default:
      return action;
  }
}

/** An agent in a guest may keep its node attributes on the host, which it cannot find out by itself. */
function hostMeta(
  { targetOf }: Decisions,
  { task, instance, notice }: ResourceStep,
  launcher: PrimitiveInstance,
): TransitionAction['meta'] {
  const verb = task === 'probe' || task === 'monitor' ? 'start' : (notice?.verb ?? verbs.find((one) => one === task));
  const host = verb && (isActivation(verb) ? targetOf(launcher) : launcher.activeNodes[0]);
  if (host === undefined) return empty;
  return {
    physical_host: host.name,
    ...defined({ container_attribute_target: instance.meta.get('container-attribute-target') }),
  };
}

function resourceAction(decisions: Decisions, steps: Steps, step: ResourceStep): TransitionAction {
  const { task, instance, node, reason, notice } = step;
  const { migratesFrom, target } = decisions.outcomeOf(instance);
  const { connectedNode, lock } = instance;
  const action = plainAction(decisions, step);
  if (node.connection?.launcher !== undefined)
    Object.assign(action.meta, hostMeta(decisions, step, node.connection.launcher));
  action.reason = reason;
  const relay = relayOf(decisions, step);
  if (relay !== undefined) action.via = relay.name;
  if (instance.priority > 0) action.priority = instance.priority;
  if (lock?.node === node && (task === 'stop' || !node.isShutdown)) action.shutdownLock = lock.since;
  if (task === 'stop' && connectedNode !== undefined && migratesFrom === undefined && !isHandedOver(instance, target))
    action.downed = [connectedNode.id];
  if (task === 'migrate_to' || task === 'migrate_from')
    return { ...action, ...defined({ source: migratesFrom?.name, target: target?.name }) };
  const variables = steps.notificationVariables.get(cloneOf(instance));
  if (notice !== undefined)
    return notification(
      action,
      notice,
      notice.onlyAbout === undefined ? variables : fencedCopyVariables(decisions, notice.onlyAbout),
    );
  if (variables !== undefined && isAnnounced(decisions, step)) action.meta = { ...action.meta, ...variables };
  else if ((task === 'start' || task === 'stop') && cloneOf(instance) === undefined && instance.meta.has('notify'))
    Object.assign(action.meta, fencedCopyVariables(decisions, instance));
  return action;
}

/** A healthy connection that is meant to move is not expected to take its node down. */
const isHandedOver = (
  { allowsMigration, isFailed, activeNodes, pending }: PrimitiveInstance,
  target: Node | undefined,
): boolean =>
  allowsMigration &&
  !isFailed &&
  pending?.operation !== 'start' &&
  target !== undefined &&
  activeNodes.length > 0 &&
  !activeNodes.includes(target);

function notification(
  action: TransitionAction,
  { timing, verb, isByFencing }: NonNullable<ResourceStep['notice']>,
  variables: TransitionAction['meta'] | undefined,
): TransitionAction {
  const keyOf = (key: string): string => key.replace(/notify_0$/, `${timing}_notify_${verb}_0`);
  const completion = isByFencing ? 'stonith' : verb === 'start' ? 'running' : participles[verb];
  return {
    ...action,
    key: keyOf(action.key),
    ...(action.instanceKey !== undefined && { instanceKey: keyOf(action.instanceKey) }),
    ...(timing === 'post' && { priority: INFINITY }),
    meta: {
      ...action.meta,
      ...variables,
      notify_type: timing,
      notify_operation: verb,
      notify_key_type: timing,
      notify_key_operation: timing === 'pre' ? verb : completion,
    },
  };
}

/** The member that holds the connection to the step's node when the step runs. */
function relayOf(decisions: Decisions, step: ResourceStep): Node | undefined {
  const { connection } = step.node;
  if (connection === undefined) return undefined;
  const before = [connection.migration?.source, ...connection.activeNodes].find((host) => host?.isOnline === true);
  const after = decisions.manages(connection) ? decisions.targetOf(connection) : undefined;
  return usesOldConnection(decisions, step) ? (before ?? after) : (after ?? before);
}

/** Remote nodes have no copy of the CIB, so they must be sent their maintenance state when it changes. */
function maintenanceActions({ nodes }: ClusterState): readonly TransitionAction[] {
  const changed = nodes.filter((node) => node.kind !== 'member' && node.isMaintenance !== node.wasInMaintenance);
  if (changed.length === 0) return [];
  const maintenance = Object.fromEntries(changed.map(({ id, isMaintenance }) => [id, isMaintenance]));
  return [{ ...pseudoAction('maintenance_nodes', 'maintenance_nodes'), maintenance }];
}
