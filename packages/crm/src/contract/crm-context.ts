/** State shared by the controller's components: the current step, the CIB and the quorum state. */
import type { Cib } from '@systole/cib';
import type { StepContext } from '@systole/kernel';
import type { CrmEffect } from './contract.ts';
import type { ControllerMessage } from './messages.ts';

/** `unknown` means that no view has been installed since the daemon started. */
export type QuorumState = 'held' | 'uncertain' | 'lost' | 'unknown';

export interface CrmContext extends StepContext<CrmEffect> {
  readonly cib: () => Cib;
  readonly quorum: () => QuorumState;
  readonly quorumReason: () => string;
  /** Whether quorum is held at this instant, as opposed to at the last `quorum` input. */
  readonly isQuorumHeldNow: () => boolean;
  /** Whether the members that are shutting down will take quorum with them (`status/quorum-ending.ts`). */
  readonly isQuorumEnding: () => boolean;
  /** Whether a cluster that was restored from a backup has replaced this one. */
  readonly isSuperseded: () => boolean;
  /** Whether this node may act without quorum, because of `no-quorum-policy=ignore`. */
  readonly ignoresQuorum: () => boolean;
  /** Whether the members of this view have agreed on one CIB. */
  readonly isAgreed: () => boolean;
  /** Whether every member has the behavior that a gate of `feature-set.ts` names. */
  readonly supports: (gate: number) => boolean;
  /** Sends a message in total order, and returns its id. */
  readonly post: (message: ControllerMessage) => number;
  /** Prevents a message from being sent or resent. Returns false if it is in flight and may still be delivered. */
  readonly withdraw: (messageId: number) => boolean;
  /** Whether the message has ever left this node. */
  readonly wasSent: (messageId: number) => boolean;
}
