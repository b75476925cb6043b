/**
 * The action stage as a whole: (cluster state, constraints, placement) → what is to be done, in which order.
 *
 *   draftActions         what each resource and node needs; orders between the drafts   `draft-actions.ts`
 *   settle               what of it is needed, and what is possible                     `graph/settle.ts`
 *   draftNotifications   which instances are told of it                                 `notify.ts`
 *   buildTransition      the graph that is carried out                                  `graph/build-transition.ts`
 *   pendingDependents    which of its actions wait for operations in flight             `pending-dependents.ts`
 */
import type { Placement } from '../placement/placement.ts';
import type { Constraints } from '../constraints/constraint.ts';
import { buildTransition, type BuiltTransition } from '../graph/build-transition.ts';
import { flagsOf } from '../graph/collective.ts';
import { Flag, set } from '../graph/draft.ts';
import { type Plan } from '../graph/plan.ts';
import { dropInvalid } from '../graph/prune.ts';
import { settle } from '../graph/settle.ts';
import { earlier, type ClusterState } from '../cluster-state/cluster-state.ts';
import { describer, maintenanceChanges } from './describe-action.ts';
import { draftActions } from './draft-actions.ts';
import { draftNotifications } from './notify.ts';
import { pendingDependents } from './pending-dependents.ts';
import type { PlanOptions } from './subjects.ts';

export interface Planned extends BuiltTransition {
  /** Every action that was considered, with what became of it: for summaries and explanations. */
  readonly plan: Plan;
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
