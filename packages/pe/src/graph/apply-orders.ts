/**
 * Turns ordering requests into links once all actions are drafted. A request whose second action does not exist has no
 * effect. One whose first action does not exist can still make the second unrunnable.
 */
import { clear, Flag } from './draft.ts';
import { has, OrderFlag } from './order-flags.ts';
import type { OrderRequest } from './order-request.ts';
import type { ActionPlan } from './action-plan.ts';
import { Role, roleOf } from './subject.ts';
import type { ActionDraft, Subject } from './plan-elements.ts';

/** Applies requests in creation order, so that an action created for one request is visible to later ones. */
export function applyOrders(plan: ActionPlan): void {
  for (const request of plan.requests) apply(plan, request);
}

function apply(plan: ActionPlan, request: OrderRequest): void {
  const { first, firstDraft, then, thenDraft, orderFlags } = request;
  if (first === undefined) {
    if (then === undefined) plan.link(firstDraft, thenDraft, orderFlags);
    else orderAfter(plan, firstDraft, then, request);
    return;
  }
  if (firstDraft !== undefined) link(plan, firstDraft, request);
  else for (const draft of firstsOf(plan, first, request)) link(plan, draft, request);
}

function link(plan: ActionPlan, first: ActionDraft, request: OrderRequest): void {
  if (request.then === undefined) plan.link(first, request.thenDraft, request.orderFlags);
  else orderAfter(plan, first, request.then, request);
}

/**
 * The `first` actions of a request. If none exists and its absence must block other actions, an unrunnable one is
 * created.
 */
function firstsOf(plan: ActionPlan, subject: Subject, { firstKey: key, then }: OrderRequest): readonly ActionDraft[] {
  const found = plan.find(subject, key);
  if (found.length > 0 || subject === then) return found;
  const at = key.lastIndexOf('_');
  const operation = key.slice(0, at);
  const role = roleOf(subject, 'now');
  if (role === Role.stopped && operation === 'stop') return [];
  if (role === Role.unpromoted && operation === 'demote') return [];
  return [plan.action(subject, operation, { isOptional: true, intervalMs: Number(key.slice(at + 1)), key })];
}

function orderAfter(plan: ActionPlan, first: ActionDraft | undefined, subject: Subject, request: OrderRequest): void {
  const { thenKey, thenDraft, orderFlags } = request;
  let effectiveFlags = orderFlags;
  // The stop that cleans up a dangling migration must not cause a restart.
  if (first?.subject === subject && has(first.flags, Flag.migrationAbort))
    effectiveFlags &= ~OrderFlag.firstImpliesThen;
  if (first === undefined && !has(effectiveFlags, OrderFlag.firstImpliesThen)) return;
  if (thenDraft !== undefined) linkOrBlock(plan, first, thenDraft, effectiveFlags);
  else for (const draft of plan.find(subject, thenKey)) linkOrBlock(plan, first, draft, effectiveFlags);
}

function linkOrBlock(plan: ActionPlan, first: ActionDraft | undefined, then: ActionDraft, orderFlags: number): void {
  if (first === undefined) clear(then, Flag.runnable);
  else plan.link(first, then, orderFlags);
}
