/**
 * The complete action stage: (cluster state, constraints, placement) → actions and their order.
 *
 * - `draftActions` drafts the actions of each resource and node, and their orderings (`draft-actions.ts`).
 * - `settle` determines which actions are required and runnable (`graph/settle.ts`).
 * - `draftNotifications` adds clone notifications (`notify.ts`).
 * - `buildTransition` builds the graph to execute (`graph/build-transition.ts`).
 * - `pendingDependents` finds the actions that wait for operations in flight (`pending-dependents.ts`).
 */
import type { Placement } from '../placement/placement.ts';
import type { Constraints } from '../constraints/constraint.ts';
import { buildTransition, type BuiltTransition } from '../graph/build-transition.ts';
import { flagsOf } from '../graph/collective.ts';
import { Flag, set } from '../graph/draft.ts';
import { type ActionPlan } from '../graph/action-plan.ts';
import { dropInvalid } from '../graph/prune.ts';
import { settle } from '../graph/settle.ts';
import { earlier, type ClusterState } from '../cluster-state/cluster-state.ts';
import { describer, maintenanceChanges } from './describe-action.ts';
import { draftActions } from './draft-actions.ts';
import { draftNotifications } from './notify.ts';
import { pendingDependents } from './pending-dependents.ts';
import type { PlanOptions } from './subjects.ts';

export interface Planned extends BuiltTransition {
  /** Every action that was considered, with its final flags. Used for summaries and explanations. */
  readonly plan: ActionPlan;
}

export function planActions(
  clusterState: ClusterState,
  constraints: Constraints,
  placement: Placement,
  options: PlanOptions = {},
): Planned {
  const { plan, notifications } = draftActions(clusterState, constraints, placement, options);
  settle(plan);
  dropInvalid(plan);
  for (const [clone, points] of notifications) {
    for (const drafts of clone.drafts.values()) for (const draft of drafts) flagsOf(plan, draft);
    draftNotifications(plan, clone, points);
  }
  if (Object.keys(maintenanceChanges(plan)).length > 0) set(plan.point('maintenance_nodes'), Flag.always);
  const recheck = earlier(earlier(clusterState.recheck, constraints.recheck), placement.recheck);
  const built = buildTransition(plan, describer(plan), recheck);
  const pending = clusterState.options.isLive ? pendingDependents(plan, constraints, built.drafts) : undefined;
  return { ...built, ...(pending === undefined ? {} : { transition: { ...built.transition, pending } }), plan };
}
