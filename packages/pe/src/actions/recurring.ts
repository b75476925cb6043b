/**
 * Recurring operations. Those for the resource's next role are scheduled and the others are cancelled. Operations with
 * `role=Stopped` run on all other nodes.
 */
import type { OperationConfig } from '../config/operations.ts';
import { keyOf } from '../graph/action-keys.ts';
import { clear, Flag, isOptional, isRunnable, note, set } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { primitive, Role } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { NOT_RUNNING, RUNNING_PROMOTED } from './exit-codes.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

/** Operations that change a resource's state and therefore cannot be recurring. */
const oneShot: ReadonlySet<string> = new Set([
  'stop',
  'start',
  'demote',
  'promote',
  'reload-agent',
  'migrate_to',
  'migrate_from',
]);

/**
 * The valid, enabled recurring operations of a resource. Two operations with the same name and interval are ambiguous,
 * so both are ignored.
 */
function recurringOperations(subject: Subject): readonly OperationConfig[] {
  const { operations } = primitive(subject);
  const isClear = (operation: OperationConfig): boolean =>
    !operations.some(
      (other) => other !== operation && other.name === operation.name && other.intervalMs === operation.intervalMs,
    );
  return operations.filter(
    (operation) =>
      operation.intervalMs > 0 && operation.isEnabled && !oneShot.has(operation.name) && isClear(operation),
  );
}

export function draftRecurring(plan: ActionPlan, subject: Subject): void {
  if (subject.isBlocked || subject.of.isMaintenance) return;
  const node = subject.assigned;
  const operations = recurringOperations(subject);
  let start: ActionDraft | undefined;
  if (node !== undefined && !node.isMaintenance && (subject.nextRole !== Role.stopped || !subject.isManaged)) {
    start = plan.action(subject, 'start', { node, isOptional: true });
  }
  for (const operation of operations) {
    if (start !== undefined && node !== undefined) draftForActive(plan, subject, start, node, operation);
    draftForStopped(plan, subject, node, operation);
  }
}

const roleOfOperation = (operation: OperationConfig): number => {
  switch (operation.source.role) {
    case 'Stopped':
      return Role.stopped;
    case 'Started':
      return Role.started;
    case 'Unpromoted':
      return Role.unpromoted;
    case 'Promoted':
      return Role.promoted;
    default:
      return Role.unknown;
  }
};

function draftForActive(
  plan: ActionPlan,
  subject: Subject,
  start: ActionDraft,
  node: Node,
  operation: OperationConfig,
): void {
  const role = roleOfOperation(operation);
  if (role === Role.stopped) return;
  const key = keyOf(operation.name, operation.intervalMs);
  const isRunning = isRunningUnchanged(plan, subject, key, node, start);
  const fits = role === Role.unknown ? subject.nextRole !== Role.promoted : subject.nextRole === role;
  if (!fits) {
    if (isRunning) cancelForRoleChange(plan, subject, operation, node);
    return;
  }
  const monitor = plan.action(subject, operation.name, {
    node,
    isOptional: isRunning,
    intervalMs: operation.intervalMs,
  });
  if (!isRunnable(start) || !plan.isOnline(node) || plan.isUnclean(node)) clear(monitor, Flag.runnable);
  if (subject.nextRole === Role.promoted) monitor.expectedExitCode = RUNNING_PROMOTED;
  if (!subject.isManaged) return;
  const after = (what: string, orderFlags: number): void =>
    plan.order({ subject, key: keyOf(what) }, { draft: monitor }, orderFlags);
  after('start', OrderFlag.firstImpliesThen | OrderFlag.unrunnableFirstBlocks);
  if (subject.isReloading) after('reload-agent', OrderFlag.firstImpliesThen | OrderFlag.unrunnableFirstBlocks);
  // The executor cancels all monitors before a role change, including one for the next role, so the monitor must be
  // scheduled again.
  const renews = plan.clusterState.options.isLive ? OrderFlag.firstImpliesThen : 0;
  const afterRole = OrderFlag.ordered | OrderFlag.unrunnableFirstBlocks | renews;
  if (subject.nextRole === Role.promoted) after('promote', afterRole);
  else if (subject.role === Role.promoted) after('demote', afterRole);
}

/** Whether the operation is already active on the node, and neither it nor its resource is about to be restarted. */
function isRunningUnchanged(plan: ActionPlan, subject: Subject, key: string, node: Node, start: ActionDraft): boolean {
  if (!isOptional(start)) return false;
  const running = plan.findOn(subject, key, node);
  return running.length > 0 && running.every((draft) => (draft.flags & Flag.reschedule) === 0);
}

function cancelForRoleChange(plan: ActionPlan, subject: Subject, operation: OperationConfig, node: Node): void {
  const cancel = draftCancel(plan, subject, operation.name, operation.intervalMs, node);
  let before: string | undefined;
  if (subject.role === Role.promoted) before = 'demote';
  else if (subject.role >= Role.started) {
    if (subject.nextRole === Role.promoted) before = 'promote';
    else if (subject.nextRole === Role.stopped) before = 'stop';
  }
  if (before !== undefined)
    plan.order({ draft: cancel }, { subject, key: keyOf(before) }, OrderFlag.unrunnableFirstBlocks);
}

/** A monitor with `role=Stopped` verifies on every other node that the resource is not running there. */
function draftForStopped(plan: ActionPlan, subject: Subject, home: Node | undefined, operation: OperationConfig): void {
  if (roleOfOperation(operation) !== Role.stopped || !subject.of.isUnique) return;
  const { name, intervalMs } = operation;
  const key = keyOf(name, intervalMs);
  for (const node of plan.clusterState.nodes) {
    if (node === home) {
      if (plan.findOn(subject, key, node).length === 0) continue;
      const cancel = draftCancel(plan, subject, name, intervalMs, node);
      if (subject.nextRole === Role.started || subject.nextRole === Role.unpromoted) {
        plan.order({ draft: cancel }, { subject, key: 'start_0' }, OrderFlag.unrunnableFirstBlocks);
      }
      continue;
    }
    const isRunning = plan.findOn(subject, key, node).length > 0;
    const monitor = plan.action(subject, name, { node, isOptional: isRunning, intervalMs });
    monitor.expectedExitCode = NOT_RUNNING;
    if (subject.isManaged) {
      for (const probe of plan.find(subject, 'monitor_0', node))
        plan.link(probe, monitor, OrderFlag.unrunnableFirstBlocks);
    }
    for (const stop of plan.findOn(subject, 'stop_0', node)) {
      if (!isOptional(stop) && !isOptional(monitor) && !subject.isManaged) set(monitor, Flag.optional);
      if (!isRunnable(stop)) clear(monitor, Flag.runnable);
      if (subject.isManaged) {
        plan.order({ draft: stop }, { draft: monitor }, OrderFlag.firstImpliesThen | OrderFlag.unrunnableFirstBlocks);
      }
    }
    if (!plan.isOnline(node) || plan.isUnclean(node)) clear(monitor, Flag.runnable);
  }
}

/** Cancels a recurring operation by turning the draft with its key into a cancellation. */
export function draftCancel(
  plan: ActionPlan,
  subject: Subject,
  operation: string,
  intervalMs: number,
  node: Node,
): ActionDraft {
  const cancel = plan.action(subject, 'cancel', {
    node,
    isOptional: false,
    intervalMs,
    key: keyOf(operation, intervalMs),
  });
  cancel.operation = 'cancel';
  cancel.cancels = operation;
  note(cancel, 'operation', operation);
  return cancel;
}
