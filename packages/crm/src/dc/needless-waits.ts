/** Finds the operations that may be waiting for the health check of a resource that the plan stops or demotes anyway. */
import type { Transition, TransitionAction } from '@systole/pe';
import { historyName } from '../contract/transition-action.ts';
import { mayActivate } from '../status/operations.ts';
import type { HeldAction } from './hold-back.ts';

/** The `cancel` actions that end those waits, by the id of the operation in flight. */
export function needlessWaits(
  held: readonly HeldAction[],
  { pending = [] }: Transition,
): ReadonlyMap<string, TransitionAction> {
  const cancels = new Map<string, TransitionAction>();
  for (const { action, blocker } of held) {
    const { id, operation, resource, node } = blocker;
    const undoes = action.kind === 'rsc' && (action.operation === 'stop' || action.operation === 'demote');
    if (!undoes || !mayActivate(operation) || action.node !== node || historyName(action) !== resource) continue;
    const planned = pending.find((one) => one.resource === resource && one.node === node);
    if ((blocker.hasHealthCheck ?? planned?.hasHealthCheck) === true)
      cancels.set(id, { ...action, operation: 'cancel', key: `${resource}_${operation}_0`, meta: { operation } });
  }
  return cancels;
}
