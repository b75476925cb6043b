/**
 * With a placement strategy, starts on a node and migrations to it wait until the resources leaving that node have
 * stopped.
 */
import { clear, Flag } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';

/** `allowed` lists the nodes that the resource could have been assigned to. */
export function orderByUtilization(plan: ActionPlan, subject: Subject, allowed: readonly Node[]): void {
  for (const node of subject.of.activeNodes) {
    plan.order({ subject, key: 'stop_0' }, { draft: loadStoppedOn(plan, node) }, OrderFlag.ifOnSameNodeOrTarget);
  }
  for (const node of allowed) {
    const draft = loadStoppedOn(plan, node);
    if (node !== subject.assigned) continue; // it starts only on its assigned node
    plan.order({ draft }, { subject, key: 'start_0' }, OrderFlag.ifOnSameNodeOrTarget);
    if (subject.of.allowsMigration)
      plan.order({ draft }, { subject, key: 'migrate_to_0' }, OrderFlag.ifOnSameNodeOrTarget);
  }
}

/** The `load_stopped` pseudo-action, which completes when all resources leaving the node have stopped. */
function loadStoppedOn(plan: ActionPlan, node: Node): ActionDraft {
  const draft = (plan.rooms[node.index] ??= plan.point(`load_stopped_${node.name}`));
  if (draft.node === undefined) {
    draft.node = node;
    clear(draft, Flag.optional);
  }
  return draft;
}
