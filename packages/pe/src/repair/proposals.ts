/** Proposes restrictions under which placement might run more. A proposal need not be right, because each one is tried. */
import { INFINITY } from '@systole/cib';
import type { Cause } from '../observe/cause.ts';
import {
  type Instance,
  isToBeStopped,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import type { Restriction } from '../placement/adjustments.ts';
import { inherited } from '../placement/scope.ts';
import type { PlanCause } from '../plan/decide/cause.ts';
import { hostOf } from '../plan/decide/configured-dependencies.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import {
  homesOf,
  hostsIn,
  mayStayOn,
  rivalsOf,
  seatLimit,
  seatsOf,
  type Goal,
  goalsOf,
  type Support,
  supportOf,
} from './goals.ts';
import { refusalOf } from './supply.ts';

/** The resource whose nodes are chosen when the instance is placed. */
function subjectOf(instance: PrimitiveInstance): Instance {
  const top = topOf(instance, true);
  return top.kind === 'bundle' || instance.parent?.kind === 'clone' ? top : instance;
}

/** `movable` covers the instances that might run on another node, and `everywhere` those that no node would accept. */
export type Scope = 'movable' | 'everywhere' | 'all';

const isLocal = (cause: PlanCause): boolean =>
  cause.type === 'partnerless' || (cause.type === 'lacks' && cause.isLocal === true);

/**
 * Withholds the places that planning has refused. If the prerequisite is missing on that node only, the resource may
 * take another one. Otherwise it may at most stay where it is, which the scope `movable` ignores.
 */
export function withoutRefusedPlaces(plan: Outcomes, scope: Scope): readonly Restriction[] {
  return plan.state.primitives.flatMap((instance): readonly Restriction[] => {
    const noStart = refusalOf(plan, instance, 'start');
    const cause = noStart ?? refusalOf(plan, instance, 'promote');
    const host = cause && hostOf(plan, instance, 'start');
    if (cause === undefined || host === undefined) return [];
    const isPromoted = noStart === undefined;
    const hosts = hostsIn(plan);
    if (scope === 'movable' && (!isLocal(cause) || seatLimit({ instance, isPromoted }) >= hosts.length)) return [];
    if (scope === 'everywhere' && isLocal(cause)) return [];
    const subject = subjectOf(instance);
    const nodes = hosts.filter((node) => node === host || !(isLocal(cause) || subject.activeNodes.includes(node)));
    return [{ resource: subject.configId, isForPromotion: isPromoted, nodes, reason: cause }];
  });
}

/** The dependents that lose a node on which they could have stayed, and what they must run with. */
export function uprootedIn(plan: Outcomes): readonly PrimitiveInstance[] {
  const { state, placement } = plan;
  const dependents = state.primitives.filter((instance) => {
    const [home] = instance.activeNodes;
    if (home === undefined || placement.places[instance.index]?.node === home || instance.stickiness <= 0) return false;
    return mayStayOn(plan, instance, home) && placement.links.toPrimaries(instance).length > 0;
  });
  return supportOf(
    plan,
    dependents.map((instance) => ({ instance, isPromoted: false })),
  ).map(({ instance }) => instance);
}

/**
 * Brings a goal's support together on one node, by withholding one of the places of each part that is elsewhere.
 * Returns nothing if a part may not go there, or if placement has already had that choice.
 */
export function gatheringOn(plan: Outcomes, support: readonly Support[], node: Node): readonly Restriction[] {
  const reason: Cause = { type: 'makesRoom', resource: support[0]?.instance.configId ?? '', node };
  const restrictions: Restriction[] = [];
  let changesSomething = false;
  for (const part of support) {
    if (isToBeStopped(part.instance) || plan.placement.ownScores(part.instance).on(node) <= -INFINITY) return [];
    const [seats, limit] = [seatsOf(plan, part), seatLimit(part)];
    if (seats.length < limit) continue;
    if (!seats.includes(node)) {
      const homes = homesOf(part);
      if (!part.mayMove && homes.length > 0 && !homes.includes(node)) return [];
      changesSomething = true;
    }
    const kept = [node, ...seats.filter((seat) => seat !== node).slice(0, limit - 1)];
    restrictions.push(confinement(plan, part, kept, reason));
  }
  if (!changesSomething) return [];
  // A rival is neither displaced nor sent to a worse node. It is only kept from following the others.
  return [...restrictions, ...rivalsOf(plan, support).flatMap((rival) => staying(plan, rival, reason) ?? [])];
}

export const confinement = (plan: Outcomes, goal: Goal, kept: readonly Node[], reason: Cause): Restriction => ({
  resource: subjectOf(goal.instance).configId,
  isForPromotion: goal.isPromoted,
  nodes: hostsIn(plan).filter((node) => !kept.includes(node)),
  reason,
});

/** Confines the primitives to the nodes and roles that the plan gives them. Those without a node remain free. */
export function asPlanned(plan: Outcomes, primitives: readonly PrimitiveInstance[]): readonly Restriction[] {
  const reason: Cause = { type: 'keepsPlace' };
  return [...Map.groupBy(primitives, ({ configId }) => configId)].flatMap(([resource, copies]) => {
    const except = (kept: readonly Node[], isForPromotion: boolean): readonly Restriction[] =>
      kept.length === 0
        ? []
        : [{ resource, isForPromotion, nodes: plan.state.nodes.filter((node) => !kept.includes(node)), reason }];
    const seats = copies.flatMap((copy) => plan.targetOf(copy) ?? []);
    const promoted = copies.filter((copy) => plan.roleOf(copy) === 'Promoted');
    const promotedSeats = promoted.flatMap((copy) => hostOf(plan, copy, 'start') ?? []);
    return [...except(seats, false), ...except(promotedSeats, true)];
  });
}

/** Keeps a goal where it runs now, unless it has to leave, or the operator has sent it elsewhere. */
function staying(plan: Outcomes, goal: Goal, reason: Cause): Restriction | undefined {
  const { instance } = goal;
  const homes = homesOf(goal);
  // A preference for the promoted role sends nothing to a node on which the clone has no instance.
  const mayGoTo = (node: Node, role: string | undefined): boolean =>
    role !== 'Promoted' || seatsOf(plan, { instance, isPromoted: false }).includes(node);
  const isSentAway = inherited(plan.constraints.locationsOf, instance).some(({ scores, role }) =>
    scores.some(({ node, score }) => score >= INFINITY && !homes.includes(node) && mayGoTo(node, role)),
  );
  const isComplete = homes.length >= Math.max(1, seatsOf(plan, goal).length);
  if (isSentAway || !isComplete || !homes.every((node) => mayStayOn(plan, instance, node))) return undefined;
  return confinement(plan, goal, homes, reason);
}

/** Keeps the resources where they are, for the sake of a goal. Returns nothing if the plan moves none of them. */
export function standstillOf(
  plan: Outcomes,
  resources: Iterable<Instance>,
  { instance }: Goal,
): readonly Restriction[] {
  const reason: Cause = { type: 'keepsRunning', resource: instance.configId };
  const held = goalsOf([...resources].flatMap(primitivesOf)).flatMap((goal) => {
    const restriction = staying(plan, goal, reason);
    const moves = seatsOf(plan, goal).some((seat) => restriction?.nodes.includes(seat));
    return restriction === undefined ? [] : [{ restriction, moves }];
  });
  return held.some(({ moves }) => moves) ? held.map(({ restriction }) => restriction) : [];
}
