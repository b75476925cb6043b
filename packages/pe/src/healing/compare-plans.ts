/** Compares the plans that result from different decisions about setbacks. */
import type { Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Placement } from '../placement/placement.ts';
import type { Plan } from '../plan/plan.ts';
import type { ResourceStep } from '../plan/steps/step.ts';

/** By how many copies each resource is provided. Promoted copies are counted a second time, under their own key. */
function supplyOf({ places }: Placement): ReadonlyMap<string, number> {
  const keys = places.flatMap((place) => {
    if (place?.node === undefined) return [];
    const { configId } = place.instance;
    return place.nextRole === 'Promoted' ? [configId, `${configId} promoted`] : [configId];
  });
  return new Map([...Map.groupBy(keys, (key) => key)].map(([key, copies]) => [key, copies.length]));
}

/** How many copies of a primitive are placed. */
export const copiesOf = (placement: Placement, { configId }: PrimitiveInstance): number =>
  supplyOf(placement).get(configId) ?? 0;

/** What `after` provides that `before` does not: a service that would be down, or only another clone instance. */
export function gainOf(before: Placement, after: Placement): 'service' | 'instance' | undefined {
  const supply = supplyOf(before);
  const gained = [...supplyOf(after)].filter(([key, copies]) => copies > (supply.get(key) ?? 0));
  if (gained.length === 0) return undefined;
  return gained.some(([key]) => !supply.has(key)) ? 'service' : 'instance';
}

const keyOf = ({ task, instance, node }: ResourceStep): string => `${task} ${instance.configId} ${node.name}`;

function addedSteps(before: Plan, after: Plan, tasks: readonly ResourceStep['task'][]): readonly ResourceStep[] {
  const stepsOf = ({ steps }: Plan): readonly ResourceStep[] =>
    steps.flatMap((step) => (step.instance !== undefined && tasks.includes(step.task) ? [step] : []));
  const known = new Set(stepsOf(before).map(keyOf));
  return stepsOf(after).filter((step) => !known.has(keyOf(step)));
}

/** The running resources that only `after` stops, demotes or moves. Nobody notices where a fence device runs. */
export const disturbedBy = (before: Plan, after: Plan): readonly PrimitiveInstance[] =>
  addedSteps(before, after, ['stop', 'demote', 'migrate_to'])
    .map(({ instance }) => instance)
    .filter(({ isFenceDevice }) => !isFenceDevice);

/** The nodes on which only `after` starts or promotes something. */
export const activatedBy = (before: Plan, after: Plan): ReadonlySet<Node> =>
  new Set(addedSteps(before, after, ['start', 'promote', 'migrate_from']).map(({ node }) => node));
