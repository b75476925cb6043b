/** The part of a plan that may run while the DC waits for the sake of resources that have state. */
import { type Cib, postponesActions, recoveryClass, recoveryClasses } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { historyName } from '../contract/transition-action.ts';
import { editNodeState } from '../status/node-state.ts';
import { withoutPremature, withoutPreparations } from './premature-actions.ts';
import { withoutActions } from './without-actions.ts';

/** Makes the policy engine plan the stateless resources so that they do not wait for postponed actions. */
export const withPostponement = (cib: Cib, dc: string): Cib =>
  recoveryClasses(cib.configuration).has('stateless')
    ? editNodeState(cib, dc, (state) => ({ ...state, other: { ...state.other, [postponesActions]: 'true' } }))
    : cib;

/** `transition` is what remains of the plan `whole` without the absent nodes and the operations in flight. */
export function onlyStateless(transition: Transition, whole: Transition, cib: Cib): Transition {
  const isAllowed = (action: TransitionAction): boolean =>
    action.kind === 'pseudo'
      ? action.maintenance === undefined
      : action.kind === 'rsc' && recoveryClass(cib.configuration, historyName(action)) === 'stateless';
  const allowed = withoutActions(transition, (action) => !isAllowed(action));
  return withoutPremature(withoutPreparations(allowed, whole, cib), transition, cib);
}
