/**
 * The cluster cannot stop or move a resource that is unmanaged or in maintenance, so it must not take away what that
 * resource relies on. A prerequisite still leaves if it has failed, if it may not stay, or if the operator moves it.
 */
import { type ResourceNames, temporaryConstraint } from '@systole/cib';
import { type Cause, describeCause } from '../observe/cause.ts';
import type { Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import { hasSucceeded } from '../observe/records.ts';
import type { Restriction } from '../placement/adjustments.ts';
import { inherited } from '../placement/scope.ts';
import { hostOf } from '../plan/decide/configured-dependencies.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { type Goal, homesOf, hostsIn, instancesOf, linksOf, mayStayOn, rivalsOf, seatsOf, supportOf } from './goals.ts';
import { goalOf, prerequisitesOf } from './prerequisites.ts';
import { confinement } from './proposals.ts';
import { keyOf, plannedNode, willBePromoted } from './supply.ts';

export interface Pin {
  readonly goal: Goal;
  readonly restriction: Restriction;
}

export function pinsIn(plan: Outcomes): readonly Pin[] {
  const { primitives } = plan.state;
  const unmanaged = primitives.filter(
    (one) =>
      (!one.isManaged || one.cannotStop) &&
      !one.isRemoved &&
      [...one.activeNodes, ...stoppedManuallyOn(one)].some(isUp),
  );
  if (unmanaged.length === 0 || !primitives.some(plan.manages)) return [];
  const needed = new Map<string, { readonly goal: Goal; readonly by: PrimitiveInstance }>();
  const add = (goal: Goal, by: PrimitiveInstance): void => {
    if (!needed.has(keyOf(goal))) needed.set(keyOf(goal), { goal, by });
  };
  for (const instance of unmanaged) add({ instance, isPromoted: instance.role === 'Promoted' }, instance);
  for (const { goal, by } of needed.values()) {
    // A prerequisite that must be recovered takes its own prerequisites along.
    if (goal.instance.isManaged && !mayStay(plan, goal)) continue;
    for (const one of reliedOnBy(plan, goal)) add(one, by);
  }
  return [...needed.values()]
    .filter(({ goal }) => mayStay(plan, goal))
    .flatMap(({ goal, by }) => {
      const reason: Cause = {
        type: 'neededBy',
        resource: by.configId,
        state: by.isMaintenance ? 'maintenance' : by.isManaged ? 'cannotStop' : 'unmanaged',
      };
      const homes = homesOf(goal);
      // A rival that came to its node would evict it.
      const elsewhere = hostsIn(plan).filter((node) => !homes.includes(node));
      const rivals = rivalsOf(plan, [goal])
        .filter((rival) => !homesOf(rival).some((node) => homes.includes(node)))
        .map((rival) =>
          confinement(plan, rival, elsewhere, {
            type: 'evicts',
            resource: goal.instance.configId,
            neededBy: by.configId,
          }),
        );
      const own: Restriction = { ...confinement(plan, goal, homes, reason), isPin: true };
      return [own, ...rivals].map((restriction) => ({ goal, restriction }));
    });
}

/** Returns a function that gives a sentence for each pin that keeps something in place which an instance must run with. */
export function pinDescriber(plan: Outcomes, names: ResourceNames): (instance: PrimitiveInstance) => readonly string[] {
  const pins = pinsIn(plan).filter((pin) => pin.restriction.isPin === true && isKeptIn(plan, pin));
  return (instance) => {
    if (pins.length === 0) return [];
    const support = new Set(supportOf(plan, [{ instance, isPromoted: false }]).map(keyOf));
    return pins
      .filter(({ goal }) => support.has(keyOf(goal)))
      .map(({ goal, restriction }) => {
        const nodes = homesOf(goal).map(({ name }) => name);
        return `${names.of(goal.instance.configId)} stays ${goal.isPromoted ? 'promoted ' : ''}on ${nodes.join(', ')}, because ${describeCause(restriction.reason, names)}`;
      });
  };
}

/** Whether the plan leaves the pinned goal running on all its current nodes. */
export function isKeptIn(plan: Outcomes, { goal }: Pin): boolean {
  const nodes = instancesOf(goal)
    .filter((one) => plannedNode(plan, one) !== undefined && (!goal.isPromoted || willBePromoted(plan, one)))
    .map((one) => hostOf(plan, one, 'start'));
  return homesOf(goal).every((node) => nodes.includes(node));
}

const isUp = ({ isOnline, isUnclean }: Node): boolean => isOnline && !isUnclean;

/** Where an unmanaged resource was running until its monitor found it stopped. The operator will start it there again. */
const stoppedManuallyOn = ({ isManaged, histories }: PrimitiveInstance): readonly Node[] =>
  histories.flatMap(({ node, observation: { role, current } }) =>
    !isManaged && role === 'Stopped' && current.some((one) => one.operation === 'start' && hasSucceeded(one))
      ? node
      : [],
  );

/** A resource that runs apart from one of its primaries relies on nothing, so that the primary can still join it. */
function reliedOnBy(plan: Outcomes, goal: Goal): readonly Goal[] {
  const homes = [...homesOf(goal), ...stoppedManuallyOn(goal.instance)];
  const running = prerequisitesOf(plan, goal).filter((one) => one.neededFor !== 'start' && homesOf(one).length > 0);
  const isApart = running.some((one) => one.neededFor === 'node' && !homesOf(one).some((node) => homes.includes(node)));
  return isApart ? [] : [...running, ...promotedElsewhere(plan, goal)];
}

/** The replica that a resource must run with remains one only while the promoted role stays where it is. */
const promotedElsewhere = (plan: Outcomes, goal: Goal): readonly Goal[] =>
  linksOf(plan, goal)
    .filter(({ primaryRole, score }) => primaryRole === 'Unpromoted' && score > 0)
    .flatMap(({ primary }) => goalOf(primary, true));

function mayStay(plan: Outcomes, goal: Goal): boolean {
  const homes = homesOf(goal);
  const copies = instancesOf(goal).filter((one) => (goal.isPromoted ? one.role === 'Promoted' : one.copies.length > 0));
  const isMoved = inherited(plan.constraints.locationsOf, goal.instance).some(
    ({ constraintId, scores }) =>
      temporaryConstraint(constraintId) !== undefined &&
      scores.some(({ node, score }) => score > 0 && !homes.includes(node)),
  );
  return (
    !isMoved &&
    copies.some(plan.manages) &&
    copies.every((one) => !one.isFailed && one.activeNodes.length === 1 && one.targetRole !== 'Stopped') &&
    homes.length >= seatsOf(plan, goal).length &&
    homes.every((node) => mayStayOn(plan, goal.instance.replica?.container ?? goal.instance, node))
  );
}
