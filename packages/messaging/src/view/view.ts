/** What a view of the membership is: its name, its members, and where they speak from. */
import type { NodeId } from '@systole/kernel';

/** Names one membership view: its number grows at every node, and the hash tells apart views of equal number. */
export interface ViewTag {
  /** 1 … 2^48 − 1; 0 names no view. */
  readonly number: number;
  /** 32 bits over number, initiator, its incarnation and the members. */
  readonly hash: number;
}

/** One run of a node's daemon: a restarted node is another member. */
export interface Identity {
  readonly node: NodeId;
  readonly incarnation: number;
}

export interface Member extends Identity {
  /** The view this member came from. */
  readonly previous: ViewTag;
  /** Number of the last active quorate view this member has been in; 0: none. The highest holds the newest state. */
  readonly lineage: number;
}

export interface View {
  readonly tag: ViewTag;
  /** In order of rank: members[0] is the sequencer, which orders the messages. Oldest members first. */
  readonly members: readonly Member[];
  /** The protocol spoken in this view: the highest that all members know. */
  readonly protocol: number;
  /** Bits of the optional features that all members have. */
  readonly features: number;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The highest quorate view that any member has been in. `own`: this node's, which may have risen since the view was made. */
export const lineageOf = ({ members }: View, own: number): number =>
  Math.max(own, ...members.map(({ lineage }) => lineage));
