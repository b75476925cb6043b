/** When a procedure may treat a busy cluster as idle: a service that was already down must not hold up maintenance. */
import type { WaitingAction } from '@systole/api';
import type { Cib } from '@systole/cib';
import { isActivation, isRecovery } from '@systole/diagnostics/decision/remaining-actions';
import { wasDown } from './services.ts';

/** The first restart after a failure usually succeeds, and a drain would interrupt it. */
const failuresMin = 2;

/** Whether these actions only start services that the procedure does not watch, or that keep failing. */
export function isOnlyRetrying(cib: Cib, remaining: readonly WaitingAction[] | undefined): boolean {
  const { procedure } = cib.status;
  const isRetry = (action: WaitingAction): boolean =>
    procedure?.data?.['down'] === undefined
      ? isRecovery(cib, action, failuresMin)
      : isActivation(action) &&
        [action, action.waitsFor ?? action].every(
          ({ resource }) => resource !== undefined && wasDown(procedure, resource),
        );
  return remaining?.every(isRetry) === true;
}
