/**
 * First part of the action stage: (cluster state, constraints, placement) → plan. Drafts the actions that each resource
 * and node needs and requests the orderings between them; `graph/settle.ts` then determines which are required and
 * runnable.
 *
 * The steps run in the same order as in Pacemaker, because later steps see what earlier ones drafted. For example, a
 * stop demanded by a failure already exists when the restart is drafted, and becomes required with it.
 */
import type { Placement } from '../placement/placement.ts';
import { keyOf } from '../graph/action-keys.ts';
import type { Constraints, OrderEnd, OrderRelation } from '../constraints/constraint.ts';
import { note } from '../graph/draft.ts';
import { applyOrders } from '../graph/apply-orders.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { Side } from '../graph/order-request.ts';
import { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { withdraw } from '../graph/withdraw.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { orderBundle } from './bundle.ts';
import { draftFencingAndShutdowns } from './fencing.ts';
import { draftGroupPseudoActions, orderGroup } from './group.ts';
import { checkHistories, checkPostponed, clearRemovedFailures, draftClearFailCount } from './configuration-changes.ts';
import {
  draftBundleRolePseudoActions,
  draftInstancePseudoActions,
  draftRolePseudoActions,
  orderClone,
} from './clone.ts';
import type { Notifications } from './notification-points.ts';
import { draftPrimitive, orderLaunched, orderPrimitive } from './primitive.ts';
import { orderProbes } from './probe-orders.ts';
import { draftProbes } from './probes.ts';
import { orderRemoteActions } from './remote.ts';
import { orderRemovedStops } from './removed-stops.ts';
import { planInput, type PlanOptions } from './subjects.ts';
import { orderSuccessors } from './successors.ts';
import { orderRestartsAroundUnfencing } from './unfencing.ts';
import { orderByUtilization } from './utilization.ts';
import type { Subject } from '../graph/plan-elements.ts';

export interface Drafted {
  readonly plan: ActionPlan;
  /** For each clone, the pseudo-actions between which its instances are notified. */
  readonly notifications: ReadonlyMap<Subject, Notifications>;
}

export function draftActions(
  clusterState: ClusterState,
  constraints: Constraints,
  placement: Placement,
  options: PlanOptions,
): Drafted {
  const plan = new ActionPlan(planInput(clusterState, constraints, placement, options));
  draftDemands(plan);
  for (const relation of constraints.orders) orderAsConfigured(plan, relation);
  for (const root of plan.roots) orderImplied(plan, root);
  const postponed = checkHistories(plan);
  // An unassigned resource must stop; adjust the actions already drafted for it accordingly.
  for (const subject of plan.subjects) if (isPrimitive(subject) && subject.assigned === undefined) withdraw(subject);
  checkPostponed(plan, postponed);
  draftProbes(plan);
  clearRemovedFailures(plan);
  const notifications = new Map<Subject, Notifications>();
  for (const root of plan.roots) draftFor(plan, root, notifications);
  orderSuccessors(plan);
  orderRemovedStops(plan);
  orderRemoteActions(plan);
  draftFencingAndShutdowns(plan);
  applyOrders(plan);
  orderProbes(plan);
  return { plan, notifications };
}

/** Drafts the actions demanded by the status section, and the recurring operations that are already active. */
function draftDemands(plan: ActionPlan): void {
  const { clusterState, placement } = plan;
  for (const { instance, node, operation, intervalMs } of clusterState.activeRecurring) {
    plan.action(plan.subjectOf(instance), operation, { node, isOptional: true, intervalMs });
  }
  for (const demand of clusterState.demands) {
    switch (demand.type) {
      case 'stop':
      case 'demote':
        plan.action(plan.subjectOf(demand.instance), demand.type, {
          node: demand.node,
          isOptional: demand.type === 'stop' && demand.isOptional,
        });
        break;
      case 'fence': {
        const fencing = plan.fencing(demand.node, { isOptional: true, reason: demand.reason });
        const delay = demand.hasPriorityDelay ? priorityDelay(plan, demand.node) : undefined;
        if (delay !== undefined) note(fencing, 'priority-fencing-delay', String(delay));
        break;
      }
      case 'clearFailCount': {
        const draft = draftClearFailCount(plan, plan.subjectOf(demand.instance), demand.node, demand.reason);
        if (demand.afterFencing !== undefined) {
          plan.link(plan.fencing(demand.afterFencing, { isOptional: true }), draft, OrderFlag.firstImpliesThen);
        }
        break;
      }
      case 'clearHistory':
        plan.action(plan.subjectOf(demand.instance), 'lrm_delete', { node: demand.node, isOptional: false });
        break;
    }
  }
  for (const { node, reason } of placement.fencing) {
    // Placement has already marked cluster members as unclean.
    if (node.kind === 'member') plan.fencing(node, { isOptional: true, reason });
    else plan.mustFence(node, reason);
  }
}

/**
 * The `priority-fencing-delay` for a target, in whole seconds. In an even split, the side that fences the
 * higher-priority node waits this long in addition to any device delay. Undefined if the option is not set.
 */
function priorityDelay(plan: ActionPlan, node: Node): number | undefined {
  const delayMs = plan.clusterState.options.priorityFencingDelayMs;
  if (delayMs === 0) return undefined;
  if (node.kind !== 'member' || plan.isOnline(node)) return 0;
  const members = plan.clusterState.nodes.filter((one) => one.kind === 'member');
  if (members.filter((one) => plan.isOnline(one)).length > Math.floor(members.length / 2)) return 0;
  const priorities = members.map((one) => one.priority);
  const top = Math.max(...priorities);
  if (top === Math.min(...priorities) || node.priority < top) return 0;
  return Math.round(delayMs / 1000);
}

const flagOfEffect = {
  ordered: OrderFlag.ordered,
  asymmetric: OrderFlag.asymmetric,
  serialized: OrderFlag.serialize,
  firstImpliesThen: OrderFlag.firstImpliesThen,
  thenImpliesFirst: OrderFlag.thenImpliesFirst,
  unrunnableFirstBlocks: OrderFlag.unrunnableFirstBlocks,
  minRunnable: OrderFlag.minRunnable,
  firstImpliesThenGraphed: OrderFlag.firstImpliesThenGraphed,
  ifRequiredOnSameNode: OrderFlag.ifRequiredOnSameNode,
} as const;

function orderAsConfigured(plan: ActionPlan, { first, then, effects }: OrderRelation): void {
  const side = (end: OrderEnd): Side => {
    if (end.type === 'action') return { subject: plan.subjectOf(end.resource), key: keyOf(end.action) };
    const draft = plan.point(end.gate.name);
    draft.requiredBefore = end.gate.required;
    return { draft };
  };
  plan.order(
    side(first),
    side(then),
    effects.reduce((bits, effect) => bits | flagOfEffect[effect], 0),
  );
}

/** Requests the implicit orderings of a resource, which depend on its kind. */
function orderImplied(plan: ActionPlan, subject: Subject): void {
  switch (subject.kind) {
    case 'primitive': {
      if (!subject.isManaged) return;
      orderPrimitive(plan, subject);
      if (!primitive(subject).isFenceDevice && plan.clusterState.options.hasUnfencing && subject.of.needsUnfencing) {
        orderRestartsAroundUnfencing(plan, subject, candidatesOf(plan, subject));
      }
      if (plan.clusterState.options.placementStrategy !== 'default' && primitive(subject).utilization.size > 0) {
        orderByUtilization(plan, subject, candidatesOf(plan, subject));
      }
      orderLaunched(plan, subject);
      return;
    }
    case 'group':
      orderGroup(plan, subject, (member) => orderImplied(plan, member));
      return;
    case 'clone':
      orderClone(plan, subject, (instance) => orderImplied(plan, instance));
      return;
    default:
      orderBundle(plan, subject, innerClone(subject), (part) => orderImplied(plan, part));
  }
}

const candidatesOf = (plan: ActionPlan, subject: Subject): readonly Node[] =>
  plan.placement.places[subject.of.index]?.candidates ?? [];

/** The clone of the resource that runs inside a bundle's containers. */
const innerClone = (bundle: Subject): Subject | undefined => bundle.children.find((child) => child.kind === 'clone');

function draftFor(plan: ActionPlan, subject: Subject, notifications: Map<Subject, Notifications>): void {
  switch (subject.kind) {
    case 'primitive':
      draftPrimitive(plan, subject);
      return;
    case 'group':
      for (const member of subject.children) draftPrimitive(plan, member);
      draftGroupPseudoActions(plan, subject);
      return;
    case 'clone': {
      for (const instance of subject.children) draftFor(plan, instance, notifications);
      const points = draftInstancePseudoActions(plan, subject, subject.children);
      if (!subject.of.isPromotable) {
        notifications.set(subject, points);
        return;
      }
      // Second pass over the instances: a start that became required in the first pass also requires a stop.
      for (const instance of subject.children) draftFor(plan, instance, notifications);
      notifications.set(subject, draftRolePseudoActions(plan, subject, points));
      return;
    }
    default:
      draftBundle(plan, subject, notifications);
  }
}

function draftBundle(plan: ActionPlan, bundle: Subject, notifications: Map<Subject, Notifications>): void {
  for (const { ip, container, remote } of bundle.replicas) {
    for (const part of [ip, container, remote]) if (part !== undefined) draftPrimitive(plan, part);
  }
  const containers = bundle.replicas.map((replica) => replica.container);
  for (const container of containers) draftPrimitive(plan, container);
  draftInstancePseudoActions(plan, bundle, containers);
  const inner = innerClone(bundle);
  if (inner === undefined) return;
  draftFor(plan, inner, notifications);
  if (inner.of.isPromotable) draftBundleRolePseudoActions(plan, bundle);
}
