/** Types that describe a membership view: its tag, its members and their addresses. */
import type { NodeId } from '@systole/kernel';

/** Identifies a view. The number increases at every node, and the hash distinguishes views with the same number. */
export interface ViewTag {
  /** 1 … 2^48 − 1; 0 means no view. */
  readonly number: number;
  /** A 32-bit hash of the number, the initiator, its incarnation and the members. */
  readonly hash: number;
}

/** One run of a node's daemon. A restarted node counts as a different member. */
export interface Identity {
  readonly node: NodeId;
  readonly incarnation: number;
}

export interface Member extends Identity {
  /** The view this member came from. */
  readonly previous: ViewTag;
  /**
   * Number of the last active, quorate view that this member was in; 0 if none. The member with the highest has the
   * newest state.
   */
  readonly lineage: number;
}

export interface View {
  readonly tag: ViewTag;
  /** The members in rank order, oldest first. `members[0]` is the sequencer. */
  readonly members: readonly Member[];
  /** The protocol version used in this view: the highest that all members support. */
  readonly protocol: number;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The highest lineage of any member. `own` is this node's, which may have increased since the view was formed. */
export const lineageOf = ({ members }: View, own: number): number =>
  Math.max(own, ...members.map(({ lineage }) => lineage));
