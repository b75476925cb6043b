/** The input and the verdict that the clients of all quorum devices have in common. */
import type { VoterSet, NodeId } from '@systole/kernel';
import type { ViewName } from './view-name.ts';

export interface ReportedView {
  readonly type: 'view';
  readonly view: ViewName;
  /** The members in view order. The first accesses a witness on behalf of all. */
  readonly members: readonly NodeId[];
  readonly active: boolean;
  readonly base: VoterSet;
  /** The highest quorate view that any member of this view has been in. */
  readonly lineage: number;
  /** The members that have stored the view's CIB. Empty until the view has had quorum. */
  readonly storedOn: readonly NodeId[];
  /** All members have stored the CIB, and the view is about to acknowledge a change that only they will have. */
  readonly acknowledgesAlone?: boolean;
  /** The operator has chosen to proceed without state that only absent nodes have. */
  readonly goesOnWithout?: boolean;
}

export interface DeviceVerdict {
  readonly type: 'deviceVerdict';
  readonly view: ViewName;
  readonly vote: 'grant' | 'deny' | 'wait';
  /** When the lease expires, on this node's monotonic clock. */
  readonly leaseUntil: number;
  readonly exclusiveAfterMs: number;
  readonly reason: string;
  /** For `grant`: the device records that only this view's members have the newest state. */
  readonly isNoted?: boolean;
  /** For `deny`: the only nodes that have the newest state. None of them is in this view. */
  readonly newestOn?: readonly NodeId[];
  /** For `wait`: the same members may proceed once they form a view with a number above this. */
  readonly mustExceed?: number;
  /** For `wait`: until when the vote is worth waiting for. Such a verdict changes nothing else. */
  readonly expectedBy?: number;
}
