/** The goals that must be met before another can be, according to mandatory colocations, orders and groups. */
import type { Constraints, OrderRelation } from '../constraints/relations.ts';
import { append } from '../graph/lists.ts';
import { type Instance, lineage, type PrimitiveInstance, primitivesOf } from '../observe/cluster-state.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { isActivation } from '../plan/decide/verbs.ts';
import { type Goal, lastPartOf, linksOf } from './goals.ts';

export interface Prerequisite extends Goal {
  /** With `start`, the dependent needs it only in order to start. With `node`, it needs it on its own node. */
  readonly neededFor: 'start' | 'running' | 'node';
}

const orderIndexes = new WeakMap<Constraints, ReadonlyMap<Instance, readonly OrderRelation[]>>();

function ordersBefore(constraints: Constraints, instance: Instance): readonly OrderRelation[] {
  if (constraints.orders.length === 0) return [];
  const index = orderIndexes.get(constraints) ?? indexOrders(constraints);
  orderIndexes.set(constraints, index);
  return lineage(instance).flatMap((one) => index.get(one) ?? []);
}

function indexOrders({ orders }: Constraints): ReadonlyMap<Instance, readonly OrderRelation[]> {
  const index = new Map<Instance, OrderRelation[]>();
  for (const order of orders) {
    const { kind, isInverse, quorum, firstAction, thenAction } = order;
    if (kind !== 'mandatory' || isInverse || quorum !== undefined) continue;
    if (isActivation(firstAction) && isActivation(thenAction)) for (const one of order.then) append(index, one, order);
  }
  return index;
}

/** In a bundle, the promoted role belongs to the bundled primitive. */
export function goalOf(resource: Instance, isPromoted: boolean): readonly Goal[] {
  const instance = lastPartOf(isPromoted && resource.kind === 'bundle' ? (resource.child ?? resource) : resource);
  return instance === undefined || (isPromoted && !instance.isPromotable) ? [] : [{ instance, isPromoted }];
}

/** An order waits for all members of a group, even if they may run on different nodes. */
const partsOf = (resource: Instance): readonly Instance[] =>
  resource.kind === 'group' && !resource.isColocated ? primitivesOf(resource) : [resource];

function predecessorOf(instance: PrimitiveInstance): readonly PrimitiveInstance[] {
  const { parent } = instance;
  if (parent?.kind !== 'group' || !parent.isOrdered || parent.isColocated) return [];
  return parent.children.slice(0, parent.children.indexOf(instance)).slice(-1);
}

/** Only the direct ones. */
export function prerequisitesOf(plan: Outcomes, goal: Goal): readonly Prerequisite[] {
  const { instance, isPromoted } = goal;
  const colocated = linksOf(plan, goal)
    .filter(({ score, dependentRole }) => score > 0 && dependentRole !== 'Unpromoted')
    .flatMap(({ primary, primaryRole }) => goalOf(primary, primaryRole === 'Promoted'));
  const ordered = ordersBefore(plan.constraints, instance)
    .filter(({ thenAction }) => (thenAction === 'promote') === isPromoted)
    .flatMap(({ first, firstAction, isSymmetric }) =>
      first
        .flatMap(partsOf)
        .flatMap((one) => goalOf(one, firstAction === 'promote'))
        .map((one): Prerequisite => ({ ...one, neededFor: isSymmetric ? 'running' : 'start' })),
    );
  return [
    ...(isPromoted ? [instance] : predecessorOf(instance)).map((one): Prerequisite => ({
      instance: one,
      isPromoted: false,
      neededFor: 'running',
    })),
    ...colocated.map((one): Prerequisite => ({ ...one, neededFor: 'node' })),
    ...ordered,
  ];
}
