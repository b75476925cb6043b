/**
 * Applies one ordering flag to a pair of actions by clearing action flags on either side.
 *
 * Semantics: Pacemaker's pcmk__update_ordered_actions() for primitives, including its handling of restarts and
 * asymmetric orderings (lib/pacemaker/pcmk_sched_actions.c).
 */
import { clear, Flag, giveReason, isOptional, isRunnable } from './draft.ts';
import { has, OrderFlag } from './order-flags.ts';
import { Role, roleOf } from './subject.ts';
import type { ActionDraft, Link } from './plan-elements.ts';

/** Result bits that indicate which of the two actions changed. */
export const First = 1;
export const Then = 2;

/**
 * Whether an ordering flag can change anything, given the first action's flags. This is a fast path: a clone has many
 * instances, and most of its predecessors (one probe per node) affect none of them.
 */
export function canMatter(orderFlags: number, flags: number): boolean {
  switch (orderFlags) {
    case OrderFlag.ordered:
    case OrderFlag.minRunnable:
      return false;
    case OrderFlag.unrunnableFirstBlocks:
      return !has(flags, Flag.runnable);
    case OrderFlag.firstImpliesThen:
      return !has(flags, Flag.optional);
    default:
      return true;
  }
}

const optionalAndRunnable = Flag.optional | Flag.runnable;
const flagsAffectingIdleLinks =
  OrderFlag.unmigratableThenBlocks | OrderFlag.minRunnable | OrderFlag.firstImpliesSameNodeThen;

/**
 * Whether a link has no effect. Most links join two optional, runnable actions, and few ordering flags affect such a
 * pair.
 */
export const hasNoEffect = ({ first, then, active }: Link): boolean =>
  (first.flags & then.flags & optionalAndRunnable) === optionalAndRunnable && !has(active, flagsAffectingIdleLinks);

/**
 * Applies one ordering flag. `flags` are the first action's effective flags; `filter` selects the action flags to
 * propagate.
 */
export function applyOrderFlag(
  first: ActionDraft,
  then: ActionDraft,
  flags: number,
  filter: number,
  orderFlags: number,
): number {
  const thenBefore = then.flags;
  const firstBefore = first.flags;

  if (has(orderFlags, OrderFlag.asymmetric)) followAsymmetric(first, then);

  if (has(orderFlags, OrderFlag.thenImpliesFirst) && !has(thenBefore, Flag.optional)) {
    if (has(filter, Flag.optional) && !has(flags, Flag.optional) && has(firstBefore, Flag.optional)) {
      clearBecause(first, Flag.optional, then);
    }
    if (has(flags, Flag.migratable) && !has(then.flags, Flag.migratable)) clearBecause(first, Flag.migratable, then);
  }

  if (
    has(orderFlags, OrderFlag.promotedThenImpliesFirst) &&
    then.subject?.role === Role.promoted &&
    has(filter, Flag.optional) &&
    !isOptional(then)
  ) {
    clearBecause(first, Flag.optional, then);
    if (!has(then.flags, Flag.migratable)) clearBecause(first, Flag.migratable, then);
  }

  if (has(orderFlags, OrderFlag.unmigratableThenBlocks) && has(filter, Flag.optional)) {
    const both = Flag.migratable | Flag.runnable;
    if ((then.flags & both) !== both) clearBecause(first, Flag.runnable, then);
    if (!isOptional(then)) clearBecause(first, Flag.optional, then);
  }

  if (has(orderFlags, OrderFlag.firstElseThen) && has(filter, Flag.optional) && !isRunnable(first)) {
    clearBecause(then, Flag.migratable, first);
    clear(then, Flag.pseudo);
  }

  if (
    has(orderFlags, OrderFlag.unrunnableFirstBlocks) &&
    has(filter, Flag.runnable) &&
    isRunnable(then) &&
    !has(flags, Flag.runnable)
  ) {
    clearBecause(then, Flag.runnable, first);
    clearBecause(then, Flag.migratable, first);
  }

  if (
    has(orderFlags, OrderFlag.firstImpliesThen) &&
    has(filter, Flag.optional) &&
    isOptional(then) &&
    !has(flags, Flag.optional) &&
    !has(first.flags, Flag.migratable)
  ) {
    clearBecause(then, Flag.optional, first);
  }

  if (has(orderFlags, OrderFlag.restart)) followRestart(first, then, filter);

  let changed = 0;
  if (then.flags !== thenBefore) changed |= Then;
  if (first.flags !== firstBefore) changed |= First;
  return changed;
}

/** Clears a flag because of another action, and records that action as the reason if it belongs to another resource. */
function clearBecause(draft: ActionDraft, flag: number, because: ActionDraft): void {
  if (!has(draft.flags, flag)) return;
  clear(draft, flag);
  if (draft.subject === because.subject) return;
  const what = flag === Flag.runnable ? 'unrunnable' : flag === Flag.migratable ? 'unmigrateable' : 'required';
  const whose = because.subject === undefined ? '' : ` ${because.subject.id}`;
  giveReason(draft, `${what}${whose} ${because.operation}`);
}

/**
 * Asymmetric ordering: an unrunnable `first` blocks `then`, unless the resource of `then` is already in the desired
 * state.
 */
function followAsymmetric(first: ActionDraft, then: ActionDraft): void {
  if (then.subject === undefined || isRunnable(first)) return;
  if (isOptional(then)) {
    const role = roleOf(then.subject, 'now');
    if (role === Role.stopped && then.operation === 'stop') return;
    const active = then.subject.of.activeNodes;
    const isOnlyHere = active.length === 1 && active[0] === then.node;
    if (role >= Role.started && then.operation === 'start' && isOnlyHere) return;
  }
  clearBecause(then, Flag.optional, first);
  clearBecause(then, Flag.runnable, first);
}

/** Restart ordering: a stop is required if the start (or the earlier group member's stop) that follows it is. */
function followRestart(first: ActionDraft, then: ActionDraft, filter: number): void {
  const isThenRequired = has(filter, Flag.optional) && !isOptional(then);
  // A resource that should restart but cannot start is still stopped.
  const isThenStuck =
    has(filter, Flag.runnable) &&
    !isRunnable(then) &&
    (then.subject?.isManaged ?? false) &&
    first.subject === then.subject;
  if (!isThenRequired && !isThenStuck) return;
  if (isRunnable(first)) clearBecause(first, Flag.optional, then);
  if (!isOptional(then)) clearBecause(first, Flag.optional, then);
  if (!has(then.flags, Flag.migratable)) clearBecause(first, Flag.migratable, then);
  if (!isOptional(first) && !isRunnable(first)) clearBecause(then, Flag.runnable, first);
}
