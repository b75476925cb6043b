/**
 * Shared by the routers during one step: the instant, inputs for other parts, effects for the host, messages to all members, timers,
 * processes and the log. Parts of a node do not know each other; the routers turn the effects of one into inputs of another.
 */
import type { CrmInput, Report } from '@systole/crm';
import type { Instant, StartProcess } from '@systole/kernel';
import type { LrmInput } from '@systole/lrm';
import type { EngineInput, KeyInput } from '@systole/messaging';
import type { StonithInput } from '@systole/stonith';
import type { AlertsInput } from '@systole/alerts/alerts';
import type { NodeEffect, ProcessOwner } from '../context/contract.ts';
import type { LinksInput } from '@systole/remote/links-contract';
import type { LocksInput } from '@systole/dlm/contract';
import type { Submission } from './submissions.ts';
import type { NetworkInput } from '../network/network.ts';

/** A place in the agreed order. */
export interface OrderPosition {
  readonly view: number;
  readonly sequence: number;
}

export type RoutedInput =
  /** `view`: a message that means something in that view only. */
  | { readonly for: 'messaging'; readonly input: EngineInput; readonly view?: number }
  /** `unconfirmedAt`: the input delivers a change that is not on the disks of a quorum yet. */
  | { readonly for: 'crm'; readonly input: CrmInput; readonly unconfirmedAt?: OrderPosition }
  | { readonly for: 'lrm'; readonly input: LrmInput }
  | { readonly for: 'stonith'; readonly input: StonithInput }
  | { readonly for: 'alerts'; readonly input: AlertsInput }
  | { readonly for: 'links'; readonly input: LinksInput }
  | { readonly for: 'keys'; readonly input: KeyInput }
  | { readonly for: 'network'; readonly input: NetworkInput }
  /** Without an input: what it goes by may have changed. */
  | { readonly for: 'locks'; readonly input?: LocksInput };

type Subsystem = 'messaging' | 'crm' | 'lrm' | 'stonith' | 'node';

export interface NodeContext {
  /** The instant of this step. */
  readonly now: () => Instant;
  /** In the same step, after what was given before. */
  readonly enqueue: (work: RoutedInput) => void;
  readonly emit: (effect: NodeEffect) => void;
  /** `view`: rejected if that view is over by then. */
  readonly submit: (submission: Submission, view?: number) => void;
  /** `expired` is called in the step at which it is due. Another timer of that id is replaced. */
  readonly startTimer: (id: string, delayMs: number, expired: () => void) => void;
  readonly stopTimer: (id: string) => void;
  /** The owner is told of its end. */
  readonly startProcess: (owner: ProcessOwner, process: StartProcess) => void;
  /** The node's last effect; nothing is stepped any more. `isKnown`: the others know that this node has gone. */
  readonly stop: (exitCode: number, reason: string, isKnown?: boolean) => void;
  readonly report: (
    subsystem: Subsystem,
    level: Report['level'],
    event: string,
    text: string,
    fields: Readonly<Record<string, unknown>>,
  ) => void;
}
