/**
 * The quorum memory: each node's persistent quorum state. `messaging` transports and saves it, and `quorum` bases its
 * decisions on it. It is defined here so that neither package imports the other.
 */

/** A node's id on the wire, 1 … 65535, unique within the cluster. Only the upper layers use node names. */
export type NodeId = number;

export interface Voter {
  readonly node: NodeId;
  /** From 0 (a member without a vote) to 255. */
  readonly votes: number;
}

/**
 * The versioned set of voters against which quorum is counted. Voter sets are ordered by generation, then by
 * revision.
 */
export interface VoterSet {
  /** Number of times that an operator has forced quorum, 0 … 65535. */
  readonly generation: number;
  /** Number of agreed changes in this generation, 0 … 2^32 − 1. */
  readonly revision: number;
  /** The voters in ascending order of node id, without duplicates. */
  readonly voters: readonly Voter[];
  /**
   * Votes of the quorum device (arbiter or witness); 0 if there is none. They count towards the total, and towards any
   * view that it grants them to.
   */
  readonly deviceVotes: number;
}

/**
 * The next voter set, accepted and saved but not yet known to be chosen. Revision r + 1 is decided by one Paxos instance
 * among the voters of revision r. The ballot is the number of the view in which the change was proposed, and the
 * highest ballot wins.
 */
export interface PendingVoterSet {
  readonly base: VoterSet;
  readonly viewNumber: number;
}

/** A node's quorum state, which persists across restarts and is included in each promise to join a view. */
export interface QuorumMemory {
  readonly base: VoterSet;
  readonly pending?: PendingVoterSet;
  /** Number of the last active, quorate view that this node was in; 0 if none. */
  readonly lineage: number;
  /** The members of that view in ascending order, or all voters if there has been none. */
  readonly lastQuorateMembers: readonly NodeId[];
  /** The node started with `wait_for_all`, and has since neither seen all voters at once nor joined a quorate view. */
  readonly waiting: boolean;
  /** The voter set was forced by an operator. */
  readonly forced: boolean;
  /** Amnesia: the node has lost some or all of its stored state, and has not stored the CIB of a quorate view since. */
  readonly hasForgotten?: true;
  /** The operator has chosen to proceed without state that only absent nodes have. Cleared by the next quorate view. */
  readonly goesOnWithout?: true;
}

export interface QuorumReport {
  readonly node: NodeId;
  readonly memory: QuorumMemory;
}
