/**
 * The interface that routers share during a step: the current time, queues for inputs and effects, ordered messages,
 * timers, processes and the log. The parts of a node do not know each other; routers turn the effects of one into
 * inputs of another.
 */
import type { CrmInput } from '@systole/crm';
import type { Instant, Report, StartProcess } from '@systole/kernel';
import type { LrmInput } from '@systole/lrm';
import type { EngineInput, KeyInput } from '@systole/messaging';
import type { StonithInput } from '@systole/stonith';
import type { AlertsInput } from '@systole/alerts/alerts';
import type { NodeEffect, ProcessOwner } from '../context/contract.ts';
import type { LinksInput } from '@systole/remote/links-contract';
import type { LocksInput } from '@systole/dlm/contract';
import type { Submission } from './submissions.ts';
import type { NetworkInput } from '../network/network.ts';

/** A position in the total order of messages. */
export interface OrderPosition {
  readonly view: number;
  readonly sequence: number;
}

export type RoutedInput =
  /** If `view` is set, the message is valid only in that view. */
  | { readonly for: 'messaging'; readonly input: EngineInput; readonly view?: number }
  /** `unconfirmedAt`: the input delivers a change that is not on the disks of a quorum yet. */
  | { readonly for: 'crm'; readonly input: CrmInput; readonly unconfirmedAt?: OrderPosition }
  | { readonly for: 'lrm'; readonly input: LrmInput }
  | { readonly for: 'stonith'; readonly input: StonithInput }
  | { readonly for: 'alerts'; readonly input: AlertsInput }
  | { readonly for: 'links'; readonly input: LinksInput }
  | { readonly for: 'keys'; readonly input: KeyInput }
  | { readonly for: 'network'; readonly input: NetworkInput }
  | { readonly for: 'connections'; readonly input: { readonly from: string; readonly message: unknown } }
  /** Without an input, signals that the facts the lock manager depends on may have changed. */
  | { readonly for: 'locks'; readonly input?: LocksInput };

type Subsystem = 'messaging' | 'crm' | 'lrm' | 'stonith' | 'node';

export interface NodeContext {
  /** The time of the current step. */
  readonly now: () => Instant;
  /** Queues an input for later in the same step. */
  readonly enqueue: (work: RoutedInput) => void;
  readonly emit: (effect: NodeEffect) => void;
  /** Submits an ordered message. It is rejected if `view` has ended by then. */
  readonly submit: (submission: Submission, view?: number) => void;
  /** Calls `expired` in the step in which the timer is due. Replaces any timer with the same id. */
  readonly startTimer: (id: string, delayMs: number, expired: () => void) => void;
  readonly stopTimer: (id: string) => void;
  /** Starts a process and notifies `owner` when it exits. */
  readonly startProcess: (owner: ProcessOwner, process: StartProcess) => void;
  /**
   * Emits the node's final effect; no further steps run. `isKnown` means that the other members know that it has left.
   */
  readonly stop: (exitCode: number, reason: string, isKnown?: boolean) => void;
  readonly report: (
    subsystem: Subsystem,
    level: Report['level'],
    event: string,
    text: string,
    fields: Readonly<Record<string, unknown>>,
  ) => void;
}
