/**
 * The record of one fencing operation, as kept in the history, announced to other fencers and reported to the node.
 * Plain JSON, also on disk.
 */
import type { Epoch } from '@systole/kernel';

export type FenceAction = 'off' | 'reboot' | 'on';

/** The `reason` of a pending operation that ignores the devices' delays. */
export const withoutDelay = 'without delay';

export type FenceOutcome =
  /** Confirmed by a device's successful exit, by expiry of the watchdog timeout, or by an operator. */
  | 'ok'
  /** Every available method was tried and failed. */
  | 'failed'
  | 'timedOut'
  /** No node has a device that can fence the target. */
  | 'noDevice'
  /** The request was invalid, or was cancelled because the target has rejoined. */
  | 'refused';

export interface FencingEvent {
  readonly id: string;
  readonly target: string;
  readonly action: FenceAction;
  readonly state: 'pending' | 'ok' | 'failed';
  readonly outcome?: FenceOutcome;
  readonly devices: readonly string[];
  readonly executor?: string;
  readonly originator: string;
  readonly client: string;
  readonly startedAt: Epoch;
  readonly endedAt?: Epoch;
  readonly reason: string;
  readonly setbacks?: readonly string[];
}
