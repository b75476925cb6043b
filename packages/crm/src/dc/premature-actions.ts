/** When part of a plan has to wait, the actions that only prepare that part wait too. */
import type { Cib } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { historyName } from '../contract/transition-action.ts';
import { nodeState, transientAttributes } from '../status/node-state.ts';
import { lastFailureId, mayActivate } from '../status/operations.ts';
import { withoutActions } from './without-actions.ts';

/** Removes premature actions from `allowed`, which is the part of `whole` that could be executed now. */
export const withoutPremature = (allowed: Transition, whole: Transition, cib: Cib): Transition =>
  withoutEarlyNotifications(withoutHalfMoves(allowed, whole, cib), whole);

/** A healthy resource is not stopped ahead of a prerequisite whose own stop or demotion has to wait. */
export function withoutPreparations(allowed: Transition, whole: Transition, cib: Cib): Transition {
  const kept = new Set(allowed.actions);
  const unrelated = new Set(withoutActions(reversed(whole), (one) => isEnding(one) && !kept.has(one)).actions);
  return withoutActions(allowed, (one) => isEnding(one) && !unrelated.has(one) && !isUrgent(one, cib));
}

const reversed = (transition: Transition): Transition => ({
  ...transition,
  orderings: transition.orderings.map(([first, then]) => [then, first] as const),
});

/**
 * A healthy resource is not stopped or demoted for a move or restart whose second half has to wait. The stop does
 * proceed if the resource has failed, if its node is shutting down, or if such a stop or a fencing depends on it.
 */
function withoutHalfMoves(allowed: Transition, whole: Transition, cib: Cib): Transition {
  const optional = new Set(
    withoutActions(reversed(allowed), (action) => action.kind === 'fence' || isUrgent(action, cib)).actions,
  );
  for (let rest = allowed; ;) {
    const kept = new Set(rest.actions);
    const held = whole.actions.filter((one) => one.kind === 'rsc' && mayActivate(one.operation) && !kept.has(one));
    const waiting = new Set(held.map(roleKey));
    const next = withoutActions(rest, (one) => isEnding(one) && optional.has(one) && waiting.has(roleKey(one)));
    if (next === rest) return rest;
    rest = next;
  }
}

/** Clone instances are not notified in advance of an operation that has to wait. */
function withoutEarlyNotifications(rest: Transition, whole: Transition): Transition {
  const operationsOf = ({ actions }: Transition): ReadonlySet<string> =>
    new Set(actions.filter(({ kind }) => kind === 'rsc').map((one) => `${one.operation} ${historyName(one)}`));
  const [planned, kept] = [operationsOf(whole), operationsOf(rest)];
  return withoutActions(rest, (action) => {
    if (action.operation !== 'notify' || action.meta['notify_type'] !== 'pre') return false;
    const announced = `${action.meta['notify_operation']} ${historyName(action)}`;
    return planned.has(announced) && !kept.has(announced);
  });
}

function isUrgent(action: TransitionAction, cib: Cib): boolean {
  const state = isEnding(action) ? nodeState(cib, action.node ?? '') : undefined;
  if (state === undefined) return false;
  const resource = historyName(action);
  const records = state.history.find(({ id }) => id === resource)?.operations ?? [];
  const failure = records.find(({ id }) => id === lastFailureId(resource));
  const hasFailed = records.every(({ intervalMs, callId }) => intervalMs > 0 || callId <= (failure?.callId ?? -1));
  return hasFailed || transientAttributes(state).has('shutdown');
}

export const isEnding = ({ kind, operation }: TransitionAction): boolean =>
  kind === 'rsc' && (operation === 'stop' || operation === 'demote');

/** A key shared by the stop and start of an instance, and another shared by its demotion and promotion. */
export const roleKey = (action: TransitionAction): string =>
  `${action.operation === 'promote' || action.operation === 'demote' ? 'promoted' : 'started'} ${action.instance ?? historyName(action)}`;
