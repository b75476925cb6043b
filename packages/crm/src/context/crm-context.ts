/** What the parts of the controller share: the step under way, the CIB, and whether this node may act. */
import type { Cib } from '@systole/cib';
import type { StepContext } from '@systole/kernel';
import type { CrmEffect } from './contract.ts';
import type { ControllerMessage } from './messages.ts';

/** `unknown`: no view has been installed since the start of the daemon. */
export type QuorumState = 'held' | 'uncertain' | 'lost' | 'unknown';

export interface CrmContext extends StepContext<CrmEffect> {
  readonly cib: () => Cib;
  readonly quorum: () => QuorumState;
  readonly quorumReason: () => string;
  /** At this very moment, not as of the last news. */
  readonly isQuorumHeldNow: () => boolean;
  /** The members of this view have one CIB. */
  readonly isAgreed: () => boolean;
  /** In the agreed order; returns the message's id. */
  readonly post: (message: ControllerMessage) => number;
  /** The message is not sent, or sent again. False if it is in flight and may still be delivered. */
  readonly withdraw: (messageId: number) => boolean;
  /** Whether the message has ever left this node. */
  readonly wasSent: (messageId: number) => boolean;
}
