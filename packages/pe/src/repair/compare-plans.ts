/** Compares the actions of two plans for the same cluster. */
import type { Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Plan } from '../plan/plan.ts';
import type { ResourceStep } from '../plan/steps/step.ts';

const keyOf = ({ task, instance, node }: ResourceStep): string => `${task} ${instance.configId} ${node.name}`;

/** Nobody notices where a fence device runs, so its steps do not count. */
function addedSteps(before: Plan, after: Plan, tasks: readonly ResourceStep['task'][]): readonly ResourceStep[] {
  const stepsOf = ({ steps }: Plan): readonly ResourceStep[] =>
    steps.flatMap((step) => (step.instance !== undefined && tasks.includes(step.task) ? [step] : []));
  const known = new Set(stepsOf(before).map(keyOf));
  return stepsOf(after).filter((step) => !known.has(keyOf(step)) && !step.instance.isFenceDevice);
}

/** The running resources that only `after` stops, demotes or moves. */
export const disturbedBy = (before: Plan, after: Plan): readonly PrimitiveInstance[] =>
  addedSteps(before, after, ['stop', 'demote', 'migrate_to']).map(({ instance }) => instance);

/** The nodes on which only `after` starts or promotes something. */
export const activatedBy = (before: Plan, after: Plan): ReadonlySet<Node> =>
  new Set(addedSteps(before, after, ['start', 'promote', 'migrate_from']).map(({ node }) => node));
