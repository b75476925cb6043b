/** Routes the effects of the local resource manager: results to the controller, processes and files to the host. */
import { unreachable } from '@systole/kernel';
import { failureOutputOf, type LrmEffect } from '@systole/lrm';
import type { NodeContext } from './node-context.ts';

export function routeLrmEffect(
  effect: LrmEffect,
  { enqueue, emit, startTimer, stopTimer, startProcess, report }: NodeContext,
): void {
  switch (effect.type) {
    case 'startProcess':
      startProcess('lrm', effect);
      break;
    case 'killProcess':
    case 'readSecrets':
    case 'watchResource':
      emit(effect);
      break;
    case 'startTimer':
      startTimer(effect.id, effect.delayMs, () =>
        enqueue({ for: 'lrm', input: { type: 'timerExpired', id: effect.id } }),
      );
      break;
    case 'stopTimer':
      stopTimer(effect.id);
      break;
    case 'operationPending':
      break; // every member recorded it when the command was delivered
    case 'operationEnded': {
      const { operationId, resource, agent, record, alsoChanged, removed, hasSucceeded, expectedExitCode } = effect;
      const result = { operationId, resource, agent, record, alsoChanged, removed, hasSucceeded, expectedExitCode };
      enqueue({ for: 'crm', input: { type: 'operationEnded', ...result, ...failureOutputOf(effect) } });
      break;
    }
    case 'operationCancelled':
    case 'historyForgotten':
      enqueue({ for: 'crm', input: effect });
      break;
    case 'saveHistory': {
      const { resource, saved } = effect;
      emit({ type: 'saveResource', resource, ...(saved === undefined ? {} : { saved }) });
      break;
    }
    case 'askDevice':
      enqueue({ for: 'stonith', input: effect });
      break;
    case 'askConnection':
      enqueue({ for: 'links', input: effect });
      break;
    case 'ready':
      enqueue({ for: 'crm', input: { ...effect, type: 'lrmReady' } });
      break;
    case 'confirmingFailure':
      report('lrm', 'info', 'resource.suspect', effect.text, { resource: effect.resource });
      break;
    case 'rejected':
      report('lrm', 'error', 'input.rejected', effect.reason, {});
      break;
    default:
      unreachable(effect);
  }
}
