/** What alerts tell of: what the controller has seen, and fencings that have ended, with the time at which this node saw it. */
import type { AlertEvent } from '@systole/crm';
import type { Epoch } from '@systole/kernel';
import type { FencingEvent } from '@systole/stonith';

type Seen =
  | AlertEvent
  | { readonly kind: 'fencing'; readonly id: string; readonly node: string; readonly fencing: FencingEvent };

export type TellableEvent = Seen & { readonly at: Epoch };

/** Undefined where there is nothing to tell yet, or nothing was done: its target came back and is well. */
export const fencingEnded = (fencing: FencingEvent, at: Epoch): TellableEvent | undefined =>
  fencing.state === 'pending' || fencing.outcome === 'refused'
    ? undefined
    : { kind: 'fencing', id: `${fencing.id}.${fencing.state}`, node: fencing.target, fencing, at };

const changing = new Set(['start', 'stop', 'promote', 'demote', 'migrate_to', 'migrate_from']);

/** Of operations people are told what has failed, and what runs elsewhere now; a probe tells nothing new. */
export const isForPeople = (event: TellableEvent): boolean =>
  event.kind !== 'resource' ||
  (event.hasSucceeded
    ? changing.has(event.record.operation)
    : event.record.intervalMs > 0 || changing.has(event.record.operation));

/** A probe that found what it expected is no news. */
export const isNews = (event: TellableEvent): boolean =>
  event.kind !== 'resource' ||
  event.record.operation !== 'monitor' ||
  event.record.intervalMs > 0 ||
  event.record.exitCode !== event.expectedExitCode;
