/**
 * Pseudo-actions and orderings for clones and bundles. The pseudo-actions mark when all instances have been started,
 * stopped, promoted or demoted.
 */
import { INFINITY } from '@systole/cib';
import { Flag, isOptional, isRunnable, set } from '../graph/draft.ts';
import { has, OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import type { CloneInstance } from '../cluster-state/nodes-and-instances.ts';
import { draftNotificationPoints, type Notifications } from './notification-points.ts';

interface Activity {
  isActive: boolean;
  isStarting: boolean;
  isStopping: boolean;
  /** At least one instance both stops and starts. */
  isRestarting: boolean;
}

/** Drafts the start and stop pseudo-actions. Call it after the instances' own actions have been drafted. */
export function draftInstancePseudoActions(
  plan: ActionPlan,
  collective: Subject,
  instances: readonly Subject[],
): Notifications {
  const state: Activity = { isActive: false, isStarting: false, isStopping: false, isRestarting: false };
  for (const instance of instances) addActivity(plan, instance, state);
  const start = plan.pseudo(collective, 'start', { isOptional: !state.isStarting, isRunnable: true });
  const started = plan.pseudo(collective, 'running', { isOptional: !state.isStarting, isRunnable: false });
  started.priority = INFINITY;
  if (state.isActive || state.isStarting) set(started, Flag.runnable);
  const stop = plan.pseudo(collective, 'stop', { isOptional: !state.isStopping, isRunnable: true });
  const stopped = plan.pseudo(collective, 'stopped', { isOptional: !state.isStopping, isRunnable: true });
  stopped.priority = INFINITY;
  if (!state.isRestarting) set(stop, Flag.migratable);
  if (collective.kind !== 'clone') return {};
  const notifications = {
    start: draftNotificationPoints(plan, collective, 'start', start, started),
    stop: draftNotificationPoints(plan, collective, 'stop', stop, stopped),
  };
  plan.link(notifications.stop?.postDone, notifications.start?.pre, OrderFlag.ordered);
  return notifications;
}

function addActivity(plan: ActionPlan, instance: Subject, state: Activity): void {
  if (instance.kind !== 'primitive') {
    for (const child of instance.children) addActivity(plan, child, state);
    return;
  }
  if (instance.of.activeNodes.length > 0) state.isActive = true;
  const isStarting = plan.find(instance, 'start_0').some((draft) => !isOptional(draft) && isRunnable(draft));
  // A stop implied by fencing counts as a stop, although no agent executes it.
  const isStopping = plan
    .find(instance, 'stop_0')
    .some((draft) => !isOptional(draft) && has(draft.flags, Flag.runnable | Flag.pseudo));
  state.isStarting ||= isStarting;
  state.isStopping ||= isStopping;
  state.isRestarting ||= isStarting && isStopping;
}

/** Drafts the promote and demote pseudo-actions of a promotable clone. */
export function draftRolePseudoActions(plan: ActionPlan, clone: Subject, soFar: Notifications): Notifications {
  const change = { isPromoting: false, isDemoting: false };
  for (const instance of clone.children) addRoleChange(plan, instance, change);
  const promote = plan.pseudo(clone, 'promote', { isOptional: !change.isPromoting, isRunnable: true });
  const promoted = plan.pseudo(clone, 'promoted', { isOptional: !change.isPromoting, isRunnable: true });
  promoted.priority = INFINITY;
  const onPromote = draftNotificationPoints(plan, clone, 'promote', promote, promoted);
  const demote = plan.pseudo(clone, 'demote', { isOptional: !change.isDemoting, isRunnable: true });
  const demoted = plan.pseudo(clone, 'demoted', { isOptional: !change.isDemoting, isRunnable: true });
  demoted.priority = INFINITY;
  const onDemote = draftNotificationPoints(plan, clone, 'demote', demote, demoted);
  plan.link(soFar.stop?.postDone, onPromote?.pre, OrderFlag.ordered);
  plan.link(soFar.start?.postDone, onPromote?.pre, OrderFlag.ordered);
  plan.link(onDemote?.postDone, onPromote?.pre, OrderFlag.ordered);
  plan.link(onDemote?.postDone, soFar.start?.pre, OrderFlag.ordered);
  plan.link(onDemote?.postDone, soFar.stop?.pre, OrderFlag.ordered);
  return { ...soFar, promote: onPromote, demote: onDemote };
}

function addRoleChange(
  plan: ActionPlan,
  instance: Subject,
  change: { isPromoting: boolean; isDemoting: boolean },
): void {
  if (instance.kind !== 'primitive') {
    for (const child of instance.children) addRoleChange(plan, child, change);
    return;
  }
  const isRequired = (draft: ActionDraft): boolean => !isOptional(draft);
  change.isPromoting ||= plan.find(instance, 'promote_0').some(isRequired);
  change.isDemoting ||= plan.find(instance, 'demote_0').some(isRequired);
}

/**
 * Drafts a bundle's promote and demote pseudo-actions as optional; the bundled resource determines whether they are
 * required.
 */
export function draftBundleRolePseudoActions(plan: ActionPlan, bundle: Subject): void {
  for (const [begin, end] of [
    ['promote', 'promoted'],
    ['demote', 'demoted'],
  ] as const) {
    plan.pseudo(bundle, begin, { isOptional: true, isRunnable: true });
    plan.pseudo(bundle, end, { isOptional: true, isRunnable: true }).priority = INFINITY;
  }
}

/** Orders a clone relative to its instances and, for an ordered clone, the instances relative to each other. */
export function orderClone(plan: ActionPlan, clone: Subject, orderInstance: (instance: Subject) => void): void {
  const { isOrdered, isPromotable } = clone.of as CloneInstance;
  plan.orderActions(clone, 'stopped', clone, 'start', OrderFlag.ordered);
  plan.orderActions(clone, 'start', clone, 'running', OrderFlag.unrunnableFirstBlocks);
  plan.orderActions(clone, 'stop', clone, 'stopped', OrderFlag.unrunnableFirstBlocks);
  if (isPromotable) {
    plan.orderActions(clone, 'demoted', clone, 'stop', OrderFlag.ordered);
    plan.orderActions(clone, 'running', clone, 'promote', OrderFlag.unrunnableFirstBlocks);
  }
  for (const [index, instance] of clone.children.entries()) {
    orderInstance(instance);
    plan.orderActions(
      clone,
      'start',
      instance,
      'start',
      OrderFlag.unrunnableFirstBlocks | OrderFlag.thenImpliesFirstGraphed,
    );
    plan.orderActions(instance, 'start', clone, 'running', OrderFlag.firstImpliesThenGraphed);
    plan.orderActions(clone, 'stop', instance, 'stop', OrderFlag.thenImpliesFirstGraphed);
    plan.orderActions(instance, 'stop', clone, 'stopped', OrderFlag.firstImpliesThenGraphed);
    if (!isOrdered) continue;
    for (const enqueue of clone.children.slice(index + 1)) {
      plan.orderActions(instance, 'start', enqueue, 'start', OrderFlag.ordered);
      plan.orderActions(enqueue, 'stop', instance, 'stop', OrderFlag.ordered);
    }
  }
  if (isPromotable) orderPromotions(plan, clone, isOrdered);
}

function orderPromotions(plan: ActionPlan, clone: Subject, isOrdered: boolean): void {
  orderRoleChanges(plan, clone);
  let previous: Subject | undefined;
  for (const instance of clone.children) {
    plan.orderActions(instance, 'demote', instance, 'promote', OrderFlag.ordered);
    plan.orderActions(clone, 'promote', instance, 'promote', OrderFlag.ordered);
    plan.orderActions(instance, 'promote', clone, 'promoted', OrderFlag.ordered);
    if (isOrdered && previous !== undefined)
      plan.orderActions(previous, 'promote', instance, 'promote', OrderFlag.ordered);
    plan.orderActions(clone, 'demote', instance, 'demote', OrderFlag.thenImpliesFirstGraphed);
    plan.orderActions(instance, 'demote', clone, 'demoted', OrderFlag.firstImpliesThenGraphed);
    if (isOrdered && previous !== undefined)
      plan.orderActions(instance, 'demote', previous, 'demote', OrderFlag.ordered);
    previous = instance;
  }
}

/** Orders all demotions first, then stops, then starts, then promotions. */
export function orderRoleChanges(plan: ActionPlan, collective: Subject): void {
  const pairs = [
    ['stopped', 'start'],
    ['stopped', 'promote'],
    ['demoted', 'stop'],
    ['demoted', 'start'],
    ['demoted', 'promote'],
    ['running', 'promote'],
    ['demote', 'demoted'],
  ] as const;
  for (const [first, then] of pairs) plan.orderActions(collective, first, collective, then, OrderFlag.ordered);
}
