/**
 * The interface between messaging and the quorum rules. The host supplies a `QuorumPolicy` (from package `quorum`;
 * tests use a simple majority).
 *
 * The engine owns the quorum memory: it carries it in promises and installations, and saves it. The engine also
 * maintains the lease (which members have recently echoed this node in this view) and orders changes of the voter set
 * like any other message. The policy is pure and stateless, so the same arguments give the same result on every member.
 *
 * The decision is computed from the reports in the installation frame, because every member receives identical copies
 * of those.
 */
import type { NodeId, PendingVoterSet, QuorumMemory, QuorumReport } from './quorum-memory.ts';

/** The part of a membership view that quorum needs. */
export interface QuorumView {
  readonly tag: { readonly number: number };
  readonly members: readonly { readonly node: NodeId }[];
}

export interface QuorumDecisionInput {
  readonly view: QuorumView;
  readonly self: NodeId;
  /** One report per member, in view order, as carried by the installation. */
  readonly reports: readonly QuorumReport[];
  /**
   * This node's current memory. It is newer than its report if the voter set changed during this view or an operator
   * modified it.
   */
  readonly memory: QuorumMemory;
  /** The quorum device's grant for this view is currently valid. */
  readonly deviceGranted: boolean;
  /**
   * According to the device, only these nodes have the newest state. It votes for no view that excludes all of them.
   */
  readonly newestOn?: readonly NodeId[];
}

export interface QuorumDecision {
  /** Whether the view is quorate once active, disregarding the lease. */
  readonly ok: boolean;
  /** A human-readable explanation, such as `3 of 5 votes, 3 needed`. */
  readonly reason: string;
  readonly votes: number;
  readonly needed: number;
  readonly total: number;
  /**
   * This node's new memory. It adopts the newest voter set. If `ok`, it also clears `waiting` and sets `lineage` and
   * `lastQuorateMembers` from this view. Nothing needs saving if it equals the current memory.
   */
  readonly memory: QuorumMemory;
  /**
   * False if another partition may hold quorum at the same time (`two_node`). `exclusiveAfterMs` is then not reported.
   */
  readonly exclusive: boolean;
  /** The members that a quorum device must not count, until they have caught up and the view has formed again. */
  readonly learners?: readonly NodeId[];
  /** The pending voter set that the decision took into account. The lease must satisfy it as well. */
  readonly pending?: PendingVoterSet;
}

export interface QuorumChangeContext {
  readonly view: QuorumView;
  readonly self: NodeId;
  readonly memory: QuorumMemory;
  readonly reports: readonly QuorumReport[];
  readonly activeSince: number;
  /** Nodes that left cleanly since the last view, for `allow_downscale`. */
  readonly left: readonly NodeId[];
  readonly deviceGranted?: boolean;
}

/** The quorum rules as pure functions. The `memory` argument is always this node's current memory. */
export interface QuorumPolicy {
  /**
   * Returns the initial memory: `saved` with `waiting` set as configured, or the configured voter set if nothing was
   * saved.
   */
  start(saved: QuorumMemory | undefined): QuorumMemory;
  /**
   * Called when a view is activated and whenever the device's verdict changes. Returns the same result on all members.
   */
  decide(input: QuorumDecisionInput): QuorumDecision;
  /**
   * Whether `nodes` (in ascending order) have a quorum of both the current voter set and any pending voter set. Used
   * for the lease, for durable entries and for choosing merge targets. For the lease, `decision` adds its pending voter
   * set and tie-breaker node.
   */
  enough(
    nodes: readonly NodeId[],
    memory: QuorumMemory,
    deviceGranted: boolean,
    decision: QuorumDecision | undefined,
  ): boolean;
  /** The node's votes in the current voter set; 0 if it is not a voter. */
  votes(node: NodeId, memory: QuorumMemory): number;
  /**
   * Called once a second on the sequencer of an active, quorate view. Returns an encoded change of the voter set to
   * propose, if any.
   */
  proposeChange(context: QuorumChangeContext, now: number): Uint8Array | undefined;
  /**
   * Handles receipt of a proposed change. Returns the memory that must be saved before this node reports the entry as
   * stored.
   */
  changeReceived(body: Uint8Array, memory: QuorumMemory, view: QuorumView): QuorumMemory;
  /** Handles a change that quorums of both the old and the new voter set have stored. Returns the new memory. */
  changeDelivered(body: Uint8Array, memory: QuorumMemory, view: QuorumView): QuorumMemory;
}
