/**
 * Routes the effects of the links to remote nodes: events to the controller, results to the local resource manager, and
 * network I/O to the host.
 */
import { unreachable } from '@systole/kernel';
import type { LinksEffect } from '@systole/remote/links-contract';
import type { NodeContext } from './node-context.ts';

export function routeLinksEffect(effect: LinksEffect, { enqueue, emit, startTimer }: NodeContext): void {
  switch (effect.type) {
    case 'toCrm':
      enqueue({ for: 'crm', input: effect.input });
      break;
    case 'toLrm':
      enqueue({ for: 'lrm', input: effect.input });
      break;
    case 'dialRemote':
    case 'sendRemote':
    case 'closeRemote':
    case 'remoteAsks':
      emit(effect);
      break;
    case 'wake':
      startTimer('links.wake', effect.delayMs, () => enqueue({ for: 'links', input: { type: 'lookAround' } }));
      break;
    default:
      unreachable(effect);
  }
}
