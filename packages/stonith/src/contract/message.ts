/** Messages between fencers. Plain JSON; `check-message.ts` validates every incoming one. */
import type { FenceAction, FenceOutcome, FencingEvent } from './fencing-event.ts';
import type { FencingRecords } from './records.ts';

/** The limit for every list in a message. The longest is the history. */
export const listLengthMax = 500;

/** The pseudo-device that represents the target's own watchdog in a fencing level. */
export { watchdogDevice } from '@systole/kernel';

/** Asks which devices a peer can use against a target. Every peer answers, even if it has none. */
export interface Query {
  readonly kind: 'query';
  readonly operation: string;
  readonly target: string;
  readonly action: FenceAction;
  readonly timeoutMs: number;
  /** Whether the target may offer its own devices, because the request is manual or no other member remains. */
  readonly allowsSelf: boolean;
}

export interface QueryAnswer {
  readonly kind: 'queryAnswer';
  readonly operation: string;
  readonly devices: readonly OfferedDevice[];
}

/** A peer's device that can fence the target, with its timing and capabilities. */
export interface OfferedDevice {
  readonly id: string;
  /** The device has responded to a monitor, list, status or fencing action on that peer. */
  readonly isVerified: boolean;
  /**
   * The device must run for unfencing. Such a device revokes access to storage or the network instead of cutting power.
   */
  readonly isUnfencing: boolean;
  /** The device's own timeouts by action. The request's timeout applies to the others. */
  readonly timeoutMs: Readonly<Partial<Record<FenceAction, number>>>;
  /** The maximum delay before `off` or `reboot` for this target. */
  readonly delayMs: number;
  readonly supports: readonly FenceAction[];
  /** A reboot must leave the device off, because it is configured so or because `on` would lift the fence. */
  readonly isRebootOff: boolean;
}

/** Asks a peer to run an action on one of its devices. */
export interface Perform {
  readonly kind: 'perform';
  readonly operation: string;
  /** The step number within the operation, which identifies late answers to earlier steps. */
  readonly step: number;
  readonly target: string;
  readonly action: FenceAction;
  readonly device: string;
  readonly timeoutMs: number;
  /** Added to the device's own delay. -1 disables all delays. */
  readonly delayMs: number;
  /** Whether success of this step completes the fencing. */
  readonly completes: boolean;
}

export interface Performed {
  readonly kind: 'performed';
  readonly operation: string;
  readonly step: number;
  readonly outcome: 'ok' | 'failed' | 'timedOut';
  readonly reason: string;
}

/** Whether a device that was switched off as part of a reboot must be switched on again. */
export const mustComeBack = (offer: OfferedDevice): boolean =>
  !offer.isRebootOff && offer.supports.includes('on') && !offer.isUnfencing;

/** Announces the start or end of a fencing operation, for every fencer's history. */
export interface Announcement {
  readonly kind: 'announcement';
  readonly event: FencingEvent;
}

/**
 * A fencer's history, sent to a node that has just joined. If `wantsAnswer` is set, the receiver replies with its own.
 */
export interface HistoryExchange {
  readonly kind: 'history';
  readonly wantsAnswer: boolean;
  readonly events: readonly FencingEvent[];
}

export interface HistoryCleaned {
  readonly kind: 'historyCleaned';
  readonly target?: string;
}

/**
 * The prefix of a `resetYourself` reason after storage fencing. Part of the wire format: older releases send the same
 * text.
 */
export const cutOffReason = 'cut off by ';

/** Tells the target to reset itself, because it is being fenced by watchdog or has been cut off from storage. */
export interface ResetYourself {
  readonly kind: 'resetYourself';
  readonly reason: string;
}

/** Asks a peer to run `status` on one of its devices. */
export interface PowerQuery {
  readonly kind: 'powerQuery';
  readonly operation: string;
  readonly target: string;
  readonly device: string;
  readonly timeoutMs: number;
}

/** `unknown`: the device did not answer. `unsupported`: it cannot report a machine's power state. */
export type PowerState = 'on' | 'off' | 'unknown' | 'unsupported';

export interface PowerAnswer {
  readonly kind: 'powerAnswer';
  readonly operation: string;
  readonly device: string;
  readonly state: PowerState;
}

/** Tells all members that these devices report the target as powered off. */
export interface PoweredOffMessage {
  readonly kind: 'poweredOff';
  readonly target: string;
  readonly devices: readonly string[];
}

/** Changed records, or all of them for a node that has just joined. */
export interface Records extends FencingRecords {
  readonly kind: 'records';
  /** Identifies the current boot of the sender's machine. */
  readonly boot?: string;
}

export type FencerMessage =
  | Records
  | PowerQuery
  | PowerAnswer
  | PoweredOffMessage
  | Query
  | QueryAnswer
  | Perform
  | Performed
  | Announcement
  | HistoryExchange
  | HistoryCleaned
  | ResetYourself;

export const powerStates: readonly PowerState[] = ['on', 'off', 'unknown', 'unsupported'];
export const fenceOutcomes: readonly FenceOutcome[] = ['ok', 'failed', 'timedOut', 'noDevice', 'refused'];
export const fenceActions: readonly FenceAction[] = ['off', 'reboot', 'on'];
