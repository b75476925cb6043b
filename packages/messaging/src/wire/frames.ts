/**
 * The frames that nodes exchange, one interface per frame. `encode.ts` defines their encoding, and
 * docs/design/protocol.md their meaning.
 *
 * Every view-change frame carries `attempt`, the tag that the new view will have. The tag covers the number, the
 * initiator, its incarnation and the members, so a reply can never be attributed to the wrong attempt.
 */
import type { NodeId, QuorumMemory } from '@systole/kernel';
import type { Identity, ViewTag } from '../view/view.ts';

/**
 * The delivery guarantee of a message.
 * - `agreed`: delivered in the same order everywhere. A node that crashes may be the only one to have delivered it.
 * - `safe`: every member of the view has received it before any member delivers it.
 * - `durable`: safe, and also stored by members with a quorum of the votes.
 */
export type Service = 'agreed' | 'safe' | 'durable';

/** An inclusive range of sequence numbers. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** What the sender of a heartbeat knows of one peer. */
export interface Echo extends Identity {
  /** The number of the newest heartbeat received from the peer. */
  readonly number: number;
  /** Time since the peer was last heard, saturating at 65535. */
  readonly silenceMs: number;
  /** Whether the peer is reachable: its session is proven and its heartbeat timeout has not expired. */
  readonly heard: boolean;
  /** Bit masks of the links on which the peer's multicast and unicast have arrived recently. */
  readonly multicastLinks: number;
  readonly unicastLinks: number;
}

export type NodeState = 'joining' | 'operational' | 'promised' | 'recovering' | 'installed';

export interface HeartbeatFrame {
  readonly type: 'heartbeat';
  readonly number: number;
  readonly state: NodeState;
  readonly active: boolean;
  readonly quorate: boolean;
  readonly leaving: boolean;
  readonly diskFailed: boolean;
  readonly applicationStalled: boolean;
  /** The sender does not confirm this view: it has promised to another, or its vote still waits for its disk. */
  readonly promised: boolean;
  /** There is a quorum device, and the sender has not yet stored the application state of this view. */
  readonly unstored: boolean;
  /**
   * The sender has the device's grant, but no confirmation that the device has recorded this view's members as holders
   * of the newest state.
   */
  readonly unnoted: boolean;
  readonly view: ViewTag;
  readonly members: readonly NodeId[];
  readonly highestNumber: number;
  readonly received: number;
  readonly highest: number;
  readonly stable: number;
  readonly durable: number;
  /** The sequence number up to which the sender has stored all durable entries. */
  readonly ownDurable: number;
  readonly stallMs: number;
  readonly generation: number;
  readonly revision: number;
  readonly lineage: number;
  /** Time remaining on the device's grant for this view; 0 if none is known. */
  readonly deviceLeaseMs: number;
  /** The sender's wall clock in milliseconds since the Unix epoch; 0 if unknown. */
  readonly wall: number;
  readonly echoes: readonly Echo[];
}

export interface ProposalFrame {
  readonly type: 'proposal';
  readonly attempt: ViewTag;
  readonly members: readonly Identity[];
}

/** A member's state at the time of its promise. */
export interface Report {
  readonly view: ViewTag;
  readonly active: boolean;
  readonly received: number;
  /** Entries held beyond `received`. */
  readonly ranges: readonly Range[];
  readonly stable: number;
  readonly durable: number;
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly memory: QuorumMemory;
}

interface PromiseFrame {
  readonly type: 'promise';
  readonly attempt: ViewTag;
  readonly report: Report;
}

export type RefusalReason = 'stale' | 'cannotHear' | 'wouldDrop' | 'version' | 'configuration';

export interface RefusalFrame {
  readonly type: 'refusal';
  readonly attempt: ViewTag;
  readonly why: RefusalReason;
  readonly highestNumber: number;
  readonly missing: readonly NodeId[];
}

export interface Holder {
  readonly node: NodeId;
  readonly received: number;
  readonly ranges: readonly Range[];
}

/** The members that come from the same view, and the cut up to which they must deliver before it ends. */
export interface Group {
  readonly view: ViewTag;
  readonly members: readonly NodeId[];
  readonly cut: number;
}

export interface RecoveryPlanFrame {
  readonly type: 'recoveryPlan';
  readonly attempt: ViewTag;
  readonly groups: readonly (Group & { readonly holders: readonly Holder[] })[];
}

interface RecoveredFrame {
  readonly type: 'recovered';
  readonly attempt: ViewTag;
}

export interface InstallationFrame {
  readonly type: 'installation';
  readonly attempt: ViewTag;
  readonly members: readonly Identity[];
  readonly groups: readonly Group[];
  readonly protocol: number;
  /** One quorum memory per member, in the order of `members`. */
  readonly memories: readonly QuorumMemory[];
  /**
   * Members that announced their departure to the initiator. All members use this list, because their own observations
   * may differ.
   */
  readonly left: readonly Identity[];
}

interface InstalledFrame {
  readonly type: 'installed';
  readonly view: ViewTag;
}

interface ActivationFrame {
  readonly type: 'activation';
  readonly view: ViewTag;
}

/**
 * `application`: a message fragment. `departure`: the origin is leaving. `baseChange`: a durable change of the quorum
 * voter set.
 */
export type EntryKind = 'application' | 'departure' | 'baseChange';

/** A message fragment as submitted to the sequencer. */
export interface Entry {
  readonly local: number;
  readonly service: Service;
  readonly kind: EntryKind;
  readonly first: boolean;
  readonly last: boolean;
  readonly bytes: Uint8Array;
}

export interface OrderedEntry extends Entry {
  /** Rank of its origin in the view. */
  readonly rank: number;
}

interface SubmissionFrame {
  readonly type: 'submission';
  readonly view: ViewTag;
  readonly entries: readonly Entry[];
}

export interface OrderedFrame {
  readonly type: 'ordered';
  readonly view: ViewTag;
  /** Sequence number of the first entry. The others are numbered consecutively. */
  readonly first: number;
  readonly stable: number;
  readonly durable: number;
  readonly entries: readonly OrderedEntry[];
}

interface TailFrame {
  readonly type: 'tail';
  readonly view: ViewTag;
  readonly highest: number;
  readonly stable: number;
  readonly durable: number;
  readonly receiptWanted: boolean;
}

interface ReceiptFrame {
  readonly type: 'receipt';
  readonly view: ViewTag;
  readonly received: number;
  readonly durable: number;
}

interface GapFrame {
  readonly type: 'gap';
  readonly view: ViewTag;
  readonly ranges: readonly Range[];
}

interface SubmissionGapFrame {
  readonly type: 'submissionGap';
  readonly view: ViewTag;
  readonly next: number;
}

export interface PingFrame {
  readonly type: 'ping' | 'pong';
  readonly token: number;
  /** The sender's clock modulo 2^32. The pong returns it, plus the time that the ping was queued at the receiver. */
  readonly sent: number;
}

interface SizeFrame {
  readonly type: 'sizeProbe' | 'sizeReply';
  readonly size: number;
}

interface StaleIncarnationFrame {
  readonly type: 'staleIncarnation';
  readonly mustExceed: number;
}

interface UnreliableFrame {
  readonly type: 'unreliable';
  readonly bytes: Uint8Array;
}

export type Frame =
  | HeartbeatFrame
  | ProposalFrame
  | PromiseFrame
  | RefusalFrame
  | RecoveryPlanFrame
  | RecoveredFrame
  | InstallationFrame
  | InstalledFrame
  | ActivationFrame
  | SubmissionFrame
  | OrderedFrame
  | TailFrame
  | ReceiptFrame
  | GapFrame
  | SubmissionGapFrame
  | PingFrame
  | SizeFrame
  | StaleIncarnationFrame
  | UnreliableFrame;
