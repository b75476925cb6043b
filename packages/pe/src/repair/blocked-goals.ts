/** Finds the goals that cannot start on any node, whatever a trial for them proposes. Their trials are skipped. */
import { INFINITY } from '@systole/cib';
import { append } from '../graph/lists.ts';
import { type Instance, isReplicated, type PrimitiveInstance, primitivesOf, topOf } from '../observe/cluster-state.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { type Goal, instancesOf } from './goals.ts';
import { prerequisitesOf } from './prerequisites.ts';
import { Relatives } from './relatives.ts';
import { keyOf, missingGoals, refusalOf, supplyOf } from './supply.ts';

/** By the keys of the goals. */
export interface BlockedGoals {
  readonly all: ReadonlySet<string>;
  /** Those that are blocked by something other than their own scores, so that not even another node would help. */
  readonly waiting: ReadonlySet<string>;
}

const cache = new WeakMap<Outcomes, BlockedGoals>();

export function blockedGoals(plan: Outcomes): BlockedGoals {
  const blocked = cache.get(plan) ?? findBlockedGoals(plan);
  cache.set(plan, blocked);
  return blocked;
}

function findBlockedGoals(plan: Outcomes): BlockedGoals {
  const supply = supplyOf(plan);
  const missing = missingGoals(plan);
  const goals = new Map(missing.map((goal) => [keyOf(goal), goal]));
  const dependents = new Map<string, Goal[]>();
  for (const goal of missing) {
    for (const prerequisite of prerequisitesOf(plan, goal)) {
      const key = keyOf(prerequisite);
      if (supply.has(key)) continue;
      append(dependents, key, goal);
      goals.set(key, prerequisite);
    }
  }
  const withDependents = (given: readonly Goal[]): ReadonlySet<string> => {
    const keys = new Set(given.map(keyOf));
    for (const key of keys) for (const dependent of dependents.get(key) ?? []) keys.add(keyOf(dependent));
    return keys;
  };
  const colocated = new Relatives(plan.constraints.colocations);
  const refused = missing.filter((goal) => isRefusedEverywhere(plan, goal, colocated));
  const all = withDependents([...refused, ...goals.values().filter((goal) => hasNoNode(plan, goal))]);
  const behindOthers = [...goals].flatMap(([key, { instance }]) =>
    all.has(key)
      ? (dependents.get(key) ?? []).filter((one) => topOf(one.instance, true) !== topOf(instance, true))
      : [],
  );
  return { all, waiting: withDependents([...refused, ...behindOthers]) };
}

/** A bundle's parts are judged by their containers' nodes, so only a disabled bundle counts. */
function hasNoNode({ placement, manages }: Outcomes, goal: Goal): boolean {
  return instancesOf(goal).every((one) => {
    if (!manages(one) || one.targetRole === 'Stopped' || one.roleLimit?.role === 'Stopped') return true;
    if (goal.isPromoted && one.targetRole === 'Unpromoted') return true;
    const scores = placement.ownScores(one);
    return (
      one.replica === undefined &&
      placement.nodes.every(({ node, isAvailable }) => !isAvailable || scores.on(node) <= -INFINITY)
    );
  });
}

/** The goal lacks a prerequisite on whose placement it has no influence, or one that placement cannot help. */
function isRefusedEverywhere(plan: Outcomes, goal: Goal, colocated: Relatives): boolean {
  const placed = instancesOf(goal).filter(
    (one) => plan.targetOf(one) !== undefined && (!goal.isPromoted || plan.roleOf(one) === 'Promoted'),
  );
  return (
    placed.length > 0 &&
    placed.every((one) => {
      const cause = refusalOf(plan, one, goal.isPromoted ? 'promote' : 'start');
      if (cause?.type !== 'lacks' || providesNode(plan, cause.other, one)) return false;
      if (cause.isLocal === true) return isStalled(plan, topOf(cause.other, true));
      return colocated.of(cause.other) !== colocated.of(goal.instance) || isStalled(plan, cause.other);
    })
  );
}

/** Whether `provider` is the connection or the machine of the instance's node, which another node would not need. */
function providesNode(plan: Outcomes, provider: Instance, instance: PrimitiveInstance): boolean {
  const connection = plan.targetOf(instance)?.connection;
  return instance.replica === undefined && (provider === connection || provider === connection?.launcher);
}

/** The resource has a node, but must wait for quorum, fencing, a probe or an operator. */
function isStalled(plan: Outcomes, resource: Instance): boolean {
  const waits = (one: PrimitiveInstance): boolean => {
    const obstacle = plan.outcomeOf(one).start?.obstacle;
    if (obstacle?.type === 'unreachable') return one.activeNodes.includes(obstacle.node);
    return obstacle !== undefined && ['quorum', 'unprobed', 'fencing'].includes(obstacle.type);
  };
  const units = isReplicated(resource) ? resource.children : [resource];
  const placed = units.map(primitivesOf).filter((parts) => parts.some(plan.targetOf));
  return placed.length > 0 && placed.every((parts) => parts.some(waits));
}
