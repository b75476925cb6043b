/**
 * Routes the effects of the alert subsystem: processes and log messages to the host, delivery confirmations to the
 * controller.
 */
import { unreachable } from '@systole/kernel';
import type { AlertsEffect } from '@systole/alerts/context';
import type { NodeContext } from './node-context.ts';

export function routeAlertsEffect(
  effect: AlertsEffect,
  { enqueue, emit, startTimer, startProcess }: NodeContext,
): void {
  switch (effect.type) {
    case 'startProcess':
      startProcess('alerts', effect);
      break;
    case 'startTimer':
      startTimer(effect.id, effect.delayMs, () =>
        enqueue({ for: 'alerts', input: { type: 'timerExpired', id: effect.id } }),
      );
      break;
    case 'alerted':
      enqueue({ for: 'crm', input: effect });
      break;
    case 'answer':
      emit(effect);
      break;
    case 'report':
      emit({ ...effect, subsystem: 'node' });
      break;
    default:
      unreachable(effect);
  }
}
