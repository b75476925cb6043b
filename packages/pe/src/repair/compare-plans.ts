/** Compares the actions of two plans for the same resources. */
import type { Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { lifecycleSteps } from '../plan/steps/lifecycle.ts';
import type { ResourceStep } from '../plan/steps/step.ts';

const keyOf = ({ task, instance, node }: ResourceStep): string => `${task} ${instance.configId} ${node.name}`;

/** Nobody notices where a fence device runs, so its steps do not count. */
function addedSteps(
  before: Outcomes,
  after: Outcomes,
  tasks: readonly ResourceStep['task'][],
): readonly ResourceStep[] {
  const stepsOf = (plan: Outcomes): readonly ResourceStep[] =>
    plan.state.primitives
      .flatMap((instance) => (instance.isFenceDevice ? [] : lifecycleSteps(plan, plan.outcomeOf(instance))))
      .filter(({ task }) => tasks.includes(task));
  const steps = stepsOf(after);
  const known = new Set(steps.length === 0 ? [] : stepsOf(before).map(keyOf));
  return steps.filter((step) => !known.has(keyOf(step)));
}

/** The running resources that only `after` stops, demotes or moves. */
export const disturbedBy = (before: Outcomes, after: Outcomes): readonly PrimitiveInstance[] =>
  addedSteps(before, after, ['stop', 'demote', 'migrate_to']).map(({ instance }) => instance);

/** The nodes on which only `after` starts or promotes something. */
export const activatedBy = (before: Outcomes, after: Outcomes): ReadonlySet<Node> =>
  new Set(addedSteps(before, after, ['start', 'promote', 'migrate_from']).map(({ node }) => node));
