/** What a plan provides: the instances that have a node and a role, and whose mandatory prerequisites let them take it. */
import type { ClusterState, Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import { type PlanCause, isRefusal } from '../plan/decide/cause.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { type Goal, goalsOf } from './goals.ts';

/** The missing prerequisite of a start or promotion. */
export function refusalOf(
  plan: Outcomes,
  instance: PrimitiveInstance,
  verb: 'start' | 'promote',
): PlanCause | undefined {
  const obstacle = plan.outcomeOf(instance)[verb]?.obstacle;
  return isRefusal(obstacle) ? obstacle : undefined;
}

/** Where the instance will run. */
export const plannedNode = (plan: Outcomes, instance: PrimitiveInstance): Node | undefined =>
  refusalOf(plan, instance, 'start') === undefined ? plan.placement.places[instance.index]?.node : undefined;

export const willBePromoted = (plan: Outcomes, instance: PrimitiveInstance): boolean =>
  plan.roleOf(instance) === 'Promoted' && refusalOf(plan, instance, 'promote') === undefined;

/** A primitive, or its promoted role, whichever instances provide it. */
export const goalKey = ({ configId }: PrimitiveInstance, isPromoted: boolean): string =>
  isPromoted ? `${configId} promoted` : configId;

export const keyOf = ({ instance, isPromoted }: Goal): string => goalKey(instance, isPromoted);

/** How many copies a plan provides for each goal. */
export type Supply = ReadonlyMap<string, number>;

const supplies = new WeakMap<Outcomes, Supply>();

export function supplyOf(plan: Outcomes): Supply {
  const known = supplies.get(plan);
  if (known !== undefined) return known;
  const supply = new Map<string, number>();
  const add = (key: string): unknown => supply.set(key, (supply.get(key) ?? 0) + 1);
  for (const instance of plan.state.primitives) {
    if (plannedNode(plan, instance) === undefined) continue;
    add(goalKey(instance, false));
    if (willBePromoted(plan, instance)) add(goalKey(instance, true));
  }
  supplies.set(plan, supply);
  return supply;
}

/** The goals for which the plan provides no copy. */
export function missingGoals(plan: Outcomes): readonly Goal[] {
  const { primitives, options } = plan.state;
  const supply = supplyOf(plan);
  const missing = options.stopsAll ? [] : primitives.filter((one) => !supply.has(goalKey(one, one.isPromotable)));
  return goalsOf(missing).filter((goal) => !supply.has(keyOf(goal)));
}

export const copiesOf = (plan: Outcomes, instance: PrimitiveInstance): number =>
  supplyOf(plan).get(goalKey(instance, false)) ?? 0;

/** The goals that have a copy now. */
export const runningGoals = ({ primitives }: ClusterState): ReadonlySet<string> =>
  new Set(
    primitives
      .filter(({ copies }) => copies.length > 0)
      .flatMap((one) => [goalKey(one, false), goalKey(one, one.role === 'Promoted')]),
  );

/** The goals of which `one` has more copies than `other`. */
export const excess = (one: Supply, other: Supply): readonly string[] =>
  [...one].flatMap(([key, copies]) => (copies > (other.get(key) ?? 0) ? key : []));

/** What `after` provides that `before` does not: a service that would be down, or only another clone instance. */
export function gainOf(before: Outcomes, after: Outcomes): 'service' | 'instance' | undefined {
  const supply = supplyOf(before);
  const gained = excess(supplyOf(after), supply);
  if (gained.length === 0) return undefined;
  return gained.some((key) => !supply.has(key)) ? 'service' : 'instance';
}
