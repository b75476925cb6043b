/** The part of a plan that may run while the DC waits for the sake of resources that have state. */
import { type Cib, recoveryClass } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { historyName } from '../contract/transition-action.ts';
import { withoutPremature } from './premature-actions.ts';
import { withoutActions } from './without-actions.ts';

export function onlyStateless(transition: Transition, cib: Cib): Transition {
  const isAllowed = (action: TransitionAction): boolean =>
    action.kind === 'pseudo'
      ? action.maintenance === undefined
      : action.kind === 'rsc' && recoveryClass(cib.configuration, historyName(action)) === 'stateless';
  const allowed = withoutActions(transition, (action) => !isAllowed(action));
  return withoutPremature(allowed, transition, cib);
}
