/**
 * Drafts the actions that take a primitive from its current role to its next role: demote and stop, then start and
 * promote.
 *
 * Every active primitive gets the actions of an in-place restart, marked optional. Orderings can then refer to them,
 * and anything that later requires a stop (a dependency's restart, fencing) finds the stop and the following start
 * already drafted. Actions known to be necessary are drafted as required.
 */
import { clear, Flag, isOptional, isRunnable, set } from '../graph/draft.ts';
import { keyOf } from '../graph/action-keys.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { primitive, Role } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { abortDanglingMigrations, canMigrate, draftMigration } from './migration.ts';
import { draftRecurring } from './recurring.ts';
import { orderAfterUnfencing } from './unfencing.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

/** Drafts all actions of one primitive. */
export function draftPrimitive(plan: ActionPlan, subject: Subject): void {
  if (subject.nextRole === Role.unknown) {
    subject.nextRole = subject.assigned === undefined ? Role.stopped : Role.started;
  }
  const active = activity(plan, subject);
  const { current } = active;
  abortDanglingMigrations(plan, subject);

  const target = subject.assigned;
  const isMoving =
    current !== undefined && target !== undefined && current !== target && subject.nextRole >= Role.started;
  let needsStop = isMoving;
  let migrates = isMoving && canMigrate(plan, subject, current);

  const partial = subject.migration;
  if (partial !== undefined) {
    const continues = migrates && active.count === 2 && current === partial.source && target === partial.target;
    if (!continues) {
      needsStop = true;
      subject.migration = undefined;
      migrates = false;
    }
    subject.stopsUnexpected = false;
  } else {
    // If the resource does not require fencing, a copy on an unclean node is not counted.
    const copies = subject.of.needsFencing ? active.count : active.cleanCount;
    subject.stopsUnexpected = false;
    if (copies > 1) {
      const policy = subject.of.multipleActive;
      if (policy === 'stop_start' || policy === 'stop_unexpected') needsStop = true;
      subject.stopsUnexpected = policy === 'stop_unexpected';
    }
  }

  if (subject.hasPendingStart) {
    set(plan.action(subject, 'start', { node: target, isOptional: true }), Flag.always);
  }

  let needsPromote = false;
  if (!isMoving) {
    if (subject.isFailed) {
      if (subject.mustStopIfFailed) needsStop = true;
      else if (subject.nextRole === Role.promoted) needsPromote = true;
    } else if (subject.isBlocked) {
      needsStop = true;
    } else if (subject.role > Role.started && current !== undefined && target !== undefined) {
      // If the start is already required, the promoted instance is being recovered.
      if (!isOptional(plan.action(subject, 'start', { node: target, isOptional: true }))) needsStop = true;
    }
  }

  draftRestart(plan, subject, needsStop, needsPromote);
  draftRoleChange(plan, subject);
  draftRecurring(plan, subject);
  if (migrates && current !== undefined) draftMigration(plan, subject, current);
}

interface Activity {
  readonly current: Node | undefined;
  readonly count: number;
  readonly cleanCount: number;
}

/**
 * Counts the nodes where the resource is active and picks the current one: the source of a partial migration; otherwise
 * the first clean node, if the resource can be recovered without fencing; otherwise the first node.
 */
function activity(plan: ActionPlan, subject: Subject): Activity {
  const nodes = subject.of.activeNodes;
  const isClean = (node: Node): boolean => plan.isOnline(node) && !plan.isUnclean(node);
  const source = subject.migration?.source;
  const preferred =
    source !== undefined
      ? nodes.find((node) => node === source)
      : subject.of.needsFencing
        ? undefined
        : nodes.find(isClean);
  return { current: preferred ?? nodes[0], count: nodes.length, cleanCount: nodes.filter(isClean).length };
}

/** The node that is treated as the resource's current location. */
export const currentNode = (plan: ActionPlan, subject: Subject): Node | undefined => activity(plan, subject).current;

// -------------------------------------------------------------- role changes

/** Drafts a restart: down to stopped, then back up to the current role. */
function draftRestart(plan: ActionPlan, subject: Subject, needsStop: boolean, needsPromote: boolean): void {
  subject.isRestarting = true;
  let { role } = subject;
  while (role !== Role.stopped) {
    const next = towardsStopped(role);
    if (!step(plan, subject, role, next, !needsStop)) break;
    role = next;
  }
  while (subject.role <= subject.nextRole && role !== subject.role && !subject.isBlocked) {
    const next = towards(role, subject.role);
    const isRequired = needsStop || (next === Role.promoted && needsPromote);
    if (!step(plan, subject, role, next, !isRequired)) break;
    role = next;
  }
  subject.isRestarting = false;
}

/** Drafts the steps from the current role to the next role. */
function draftRoleChange(plan: ActionPlan, subject: Subject): void {
  let { role } = subject;
  while (role !== subject.nextRole) {
    const next = towards(role, subject.nextRole);
    if (!step(plan, subject, role, next, false)) break;
    role = next;
  }
}

const towardsStopped = (role: number): number => (role === Role.promoted ? Role.unpromoted : Role.stopped);

/** The next intermediate role on the way to `target`. Promotion and demotion both pass through unpromoted. */
function towards(role: number, target: number): number {
  switch (role) {
    case Role.unknown:
      return Role.stopped;
    case Role.stopped:
      if (target === Role.unknown) return Role.stopped;
      return target === Role.promoted ? Role.unpromoted : target;
    case Role.started:
      return target === Role.unknown ? Role.stopped : target;
    case Role.unpromoted:
      return target >= Role.unpromoted ? target : Role.stopped;
    default:
      if (target === Role.unknown) return Role.stopped;
      return target === Role.promoted ? Role.promoted : Role.unpromoted;
  }
}

/** Drafts the action for one role change. Returns false if the change needs no action. */
function step(plan: ActionPlan, subject: Subject, from: number, to: number, isOptionalStep: boolean): boolean {
  const node = subject.assigned;
  if (from === to) return false;
  if (to === Role.stopped) draftStops(plan, subject, isOptionalStep);
  else if (from === Role.promoted) draftDemotions(plan, subject, isOptionalStep);
  else if (from === Role.stopped) {
    if (node !== undefined) draftStart(plan, subject, node, isOptionalStep);
  } else if (to === Role.promoted) {
    if (node !== undefined) draftPromotion(plan, subject, node, isOptionalStep);
  } else return false; // started and unpromoted are the same state for the agent
  return true;
}

/**
 * Whether the copy on `node` keeps running while the unexpected copies are stopped (`multiple-active=stop_unexpected`).
 */
const staysHere = (subject: Subject, node: Node): boolean =>
  subject.stopsUnexpected && subject.isRestarting && subject.nextRole > Role.stopped && subject.assigned === node;

function draftStops(plan: ActionPlan, subject: Subject, isOptionalStep: boolean): void {
  let isOptionalHere = isOptionalStep;
  for (const node of subject.of.activeNodes) {
    if (staysHere(subject, node)) continue;
    if (subject.migration !== undefined) {
      // A partial migration continues to its target; copies on any other node are stopped.
      if (node === subject.migration.target && node === subject.assigned) continue;
      isOptionalHere = false;
    }
    const stop = plan.action(subject, 'stop', { node, isOptional: isOptionalHere });
    if (subject.assigned === undefined) stop.reason = 'node availability';
    else if (subject.isRestarting && subject.stopsUnexpected) stop.reason = 'being multiply active';
    if (!subject.isManaged) clear(stop, Flag.runnable);
    if (subject.of.needsUnfencing) {
      plan.link(stop, plan.fencing(node, { operation: 'on', isOptional: true }), OrderFlag.thenImpliesFirst);
    }
  }
}

function draftStart(plan: ActionPlan, subject: Subject, node: Node, isOptionalStep: boolean): void {
  const start = plan.action(subject, 'start', { node, isOptional: true });
  orderAfterUnfencing(plan, subject, node, start, OrderFlag.firstImpliesThen);
  if (isRunnable(start) && !isOptionalStep && subject.isManaged) clear(start, Flag.optional);
  if (staysHere(subject, node)) set(start, Flag.pseudo);
}

function draftPromotion(plan: ActionPlan, subject: Subject, node: Node, isOptionalStep: boolean): void {
  const canStart = plan.findOn(subject, 'start_0', node).every(isRunnable);
  if (!canStart) {
    for (const promote of plan.findOn(subject, 'promote_0', node)) clear(promote, Flag.runnable);
    return;
  }
  const promote = plan.action(subject, 'promote', { node, isOptional: isOptionalStep });
  if (staysHere(subject, node)) set(promote, Flag.pseudo);
}

function draftDemotions(plan: ActionPlan, subject: Subject, isOptionalStep: boolean): void {
  for (const node of subject.of.activeNodes) {
    if (!staysHere(subject, node)) plan.action(subject, 'demote', { node, isOptional: isOptionalStep });
  }
}

// -------------------------------------------------------------- implicit orderings of primitives

/** Orders stop before start, demote before stop, and start before promote. */
export function orderPrimitive(plan: ActionPlan, subject: Subject): void {
  if (!subject.isManaged) return;
  const on = (operation: string): { subject: Subject; key: string } => ({ subject, key: keyOf(operation) });
  plan.order(on('stop'), on('start'), OrderFlag.ordered | OrderFlag.firstImpliesThen | OrderFlag.restart);
  if (subject.top.of.isPromotable || subject.role > Role.unpromoted) {
    plan.order(on('demote'), on('stop'), OrderFlag.promotedThenImpliesFirst);
    plan.order(on('start'), on('promote'), OrderFlag.unrunnableFirstBlocks);
  }
  if (plan.newest(subject, 'lrm_delete_0') !== undefined) orderProbeInsteadOf(plan, subject, 'lrm_delete');
}

/** Cancels the deletion of a history that a probe on the same node is about to rewrite. */
function orderProbeInsteadOf(plan: ActionPlan, subject: Subject, deletion: 'delete' | 'lrm_delete'): void {
  const orderFlags = OrderFlag.ifOnSameNode | OrderFlag.thenCancelsFirst;
  plan.order({ subject, key: keyOf(deletion) }, { subject, key: 'monitor_0' }, orderFlags);
}

/**
 * A launched resource starts after its launcher and stops before it. A guest connection stops after its launcher has
 * been probed.
 */
export function orderLaunched(plan: ActionPlan, subject: Subject): void {
  const { launcher } = subject;
  if (launcher === undefined || !subject.isManaged) return;
  const isConnection = primitive(subject).isConnection;
  if (isConnection) {
    plan.orderActions(launcher, 'monitor', subject, 'stop', OrderFlag.ordered);
  } else if (primitive(launcher).isConnection || launcher.launched.some((one) => primitive(one).isConnection)) {
    return; // the resource runs on the remote node, whose orderings apply
  }
  plan.orderActions(launcher, 'start', subject, 'start', OrderFlag.firstImpliesThen | OrderFlag.unrunnableFirstBlocks);
  plan.orderActions(subject, 'stop', launcher, 'stop', OrderFlag.thenImpliesFirst);
}

/** Deletes a resource's history on a node, after its stop and before its start. */
export function draftCleanUp(
  plan: ActionPlan,
  subject: Subject,
  node: Node,
  isOptionalStep: boolean,
): ActionDraft | undefined {
  if (subject.isFailed || plan.isUnclean(node) || !plan.isOnline(node)) return undefined;
  const orderFlags = isOptionalStep ? OrderFlag.firstImpliesThen : OrderFlag.ordered;
  const draft = plan.action(subject, 'delete', { node, isOptional: isOptionalStep });
  if (subject.isManaged) orderProbeInsteadOf(plan, subject, 'delete');
  plan.orderActions(subject, 'stop', subject, 'delete', orderFlags);
  plan.orderActions(subject, 'delete', subject, 'start', orderFlags);
  return draft;
}
