/**
 * Live migration: moves a resource without interrupting it, with `migrate_to` on the source, `migrate_from` on the
 * target, and a stop on the source.
 */
import { copiedMachineAttribute, resourceIdOf } from '@systole/cib';
import { keyOf } from '../graph/action-keys.ts';
import type { PrimitiveInstance, Node } from '../cluster-state/nodes-and-instances.ts';
import { Flag, note, set } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { primitive } from '../graph/subject.ts';
import { failCount } from '../cluster-state/fail-counts.ts';
import { needsRestart } from './changed-definition.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

/**
 * Whether a move from `current` can be a live migration. A resource whose definition has changed since it started is
 * stopped and started instead: it would arrive with its old parameters but be monitored with the new ones.
 */
export function canMigrate(plan: ActionPlan, subject: Subject, current: Node): boolean {
  if (!subject.of.allowsMigration || !subject.isManaged || subject.isFailed || subject.hasPendingStart) return false;
  if (hasFailedToMigrate(plan, primitive(subject))) return false;
  if (plan.isUnclean(current) || subject.assigned === undefined || plan.isUnclean(subject.assigned)) return false;
  if (subject.assigned.attributes.has(copiedMachineAttribute) && !primitive(subject).isConnection) return false;
  return !needsRestart(plan, subject, current);
}

/** A failed migration causes an outage, so no migration is attempted until the failure is cleaned up or expires. */
const hasFailedToMigrate = ({ clusterState }: ActionPlan, instance: PrimitiveInstance): boolean =>
  clusterState.nodes.some(
    (node) =>
      node.failures.get(resourceIdOf(instance.id))?.some(({ operation }) => operation.startsWith('migrate_')) ===
        true && failCount(clusterState, instance, node, { isEffective: true }).count > 0,
  );

/** Stops the resource on the sources of dangling migrations. */
export function abortDanglingMigrations(plan: ActionPlan, subject: Subject): void {
  for (const node of primitive(subject).danglingSources) {
    set(plan.action(subject, 'stop', { node, isOptional: false }), Flag.migrationAbort);
  }
}

/**
 * Drafts the migration alongside the stop and start of the same move. Settling chooses between them: if any part of the
 * migration is unrunnable or not allowed, the start becomes a real start.
 */
export function draftMigration(plan: ActionPlan, subject: Subject, current: Node): void {
  const target = subject.assigned as Node;
  const isHalfway = subject.migration !== undefined;
  const start = plan.action(subject, 'start', { node: target, isOptional: true });
  const stop = plan.action(subject, 'stop', { node: current, isOptional: true });
  const to = isHalfway ? undefined : plan.action(subject, 'migrate_to', { node: current, isOptional: true });
  const from = plan.action(subject, 'migrate_from', { node: target, isOptional: true });
  set(start, Flag.migratable | Flag.pseudo);
  set(stop, Flag.migratable);
  set(from, Flag.migratable);

  const on = (operation: string): { subject: Subject; key: string } => ({ subject, key: keyOf(operation) });
  const chain = OrderFlag.ordered | OrderFlag.unmigratableThenBlocks;
  // A migration has the same quorum and fencing requirements as the start that it replaces.
  (to ?? from).needs = start.needs;
  if (to === undefined) {
    plan.order(on('monitor'), on('migrate_from'), OrderFlag.ordered);
  } else {
    set(to, Flag.migratable);
    plan.order(on('monitor'), on('migrate_to'), OrderFlag.ordered);
    plan.order(on('migrate_to'), on('migrate_from'), chain);
    name(to, current, target);
    // Record the operation as pending: the target's state matters even if the source is lost. This does not apply to
    // connections.
    if (!primitive(subject).isConnection) note(to, 'record_pending', 'true');
  }
  plan.order(on('migrate_from'), on('stop'), chain);
  plan.order(on('migrate_from'), on('start'), chain | OrderFlag.firstElseThen);
  name(from, current, target);
}

function name(draft: ActionDraft, source: Node, target: Node): void {
  note(draft, 'migrate_source', source.name);
  note(draft, 'migrate_target', target.name);
}
