/**
 * The engine's inputs and effects: the contract between this package and its host.
 *
 * The engine is a pure state machine, one per node. `step(input, now)` consumes one event and returns effects, which
 * the host must execute in order. `wakeAt()` is the only timer that the host maintains. Production and the simulator
 * exchange the same bytes with it.
 *
 * Outgoing frames are queued, then batched and encrypted on the next `tick`; `wakeAt()` is due immediately while any
 * are queued. The host should read its sockets first, pass application inputs next, and call `tick` last whenever
 * `wakeAt() <= now`. This order minimizes the number of datagrams, and ensures that no peer is suspected while its
 * datagrams are still unread.
 *
 * The protocol is described in docs/design/protocol.md.
 */
import type { Epoch, Instant, NodeId, QuorumDecision, QuorumMemory, QuorumPolicy, Random } from '@systole/kernel';
import type { Configuration } from './configuration.ts';
import type { Seal } from '../wire/seal.ts';
import type { Address, View, ViewTag } from '../view/view.ts';
import type { Service } from '../wire/frames.ts';

/**
 * An identifier that the application chooses for a message it submits. Returned in `deliver`, `accepted` and
 * `rejected`.
 */
export type Handle = number;

/**
 * Why a node is no longer in the view. Only `left` is a clean departure; otherwise the node may still be running
 * resources.
 */
export type DepartureCause = 'left' | 'lost' | 'restarted' | 'laggard' | 'partial';

export interface Departure {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly cause: DepartureCause;
  /** For cause `lost`: the time since this node last heard from the departed node. */
  readonly silentMs?: number;
}

/** The engine's persistent state. Plain JSON, which the host replaces atomically. */
export interface StateRecord {
  readonly incarnation: number;
  /**
   * The highest view number that this node had promised or seen at the time of the save. A restart never goes below it.
   */
  readonly highestNumber: number;
  readonly quorum: QuorumMemory;
  /** See `generation.ts`. Absent in a cluster that was never restored. */
  readonly generation?: number;
  /** The last known addresses of this node and of the members of its views. */
  readonly hosts?: readonly KnownHost[];
  /** Where to look for peers if multicast does not reach them. Unlike `hosts`, it includes nodes that have shut down. */
  readonly peerAddresses?: readonly KnownHost[];
}

export interface KnownHost {
  readonly node: NodeId;
  readonly link: number;
  readonly host: string;
}

/** The persistent state as recovered at startup. */
export interface SavedRecord extends Omit<StateRecord, 'quorum'> {
  /** Absent if the quorum memory was lost. */
  readonly quorum?: QuorumMemory;
  /**
   * Amnesia: this node has lost stored state (in this record or elsewhere) that it may have acknowledged to other
   * nodes.
   */
  readonly hasForgotten?: true;
  /** This node was set up from a backup, and has not been in a quorate view since. */
  readonly isRestored?: true;
}

export type QuorumState = {
  /**
   * `held`: the node may act. `uncertain`: it must not start or decide anything; this may clear within one lease.
   * `lost`: it applies `no-quorum-policy`.
   */
  readonly state: 'held' | 'uncertain' | 'lost';
  readonly view: ViewTag;
  /** When this state began, on this node's monotonic clock. */
  readonly since: Instant;
  /**
   * For `held`: the delay, from when this state was first reported, after which no node outside the view can still
   * consider itself quorate. If no device vote is involved, the delay may be counted from the view's activation. Absent
   * if exclusivity cannot be guaranteed.
   */
  readonly exclusiveAfterMs?: number;
  /** A human-readable explanation. */
  readonly reason: string;
  /** The quorum decision behind this state. Absent while no view is active. */
  readonly decision?: QuorumDecision;
  /** For `lost`: a restored cluster has replaced this one, so the node must stop its resources whatever the policy. */
  readonly isSuperseded?: true;
};

export type EngineInput =
  | {
      readonly type: 'datagram';
      readonly link: number;
      readonly via: 'multicast' | 'unicast';
      readonly from: Address;
      readonly bytes: Uint8Array;
      /** How long a deferrable datagram was queued in the kernel. Absent if the host reads all datagrams on arrival. */
      readonly waitedMs?: number;
    }
  | { readonly type: 'tick' }
  | { readonly type: 'submit'; readonly handle: Handle; readonly service: Service; readonly body: Uint8Array }
  /** Best-effort delivery, without ordering, acknowledgement or retransmission. At most `unreliableBytesMax` bytes. */
  | { readonly type: 'unreliable'; readonly to: NodeId | 'all'; readonly body: Uint8Array }
  /** The record of this `save` effect is on disk, which also completes all earlier saves. */
  | { readonly type: 'saved'; readonly token: number }
  /** The application has stored a durable entry, or has failed to. */
  | { readonly type: 'persisted'; readonly view: ViewTag; readonly sequence: number; readonly ok: boolean }
  | { readonly type: 'leave'; readonly reason: string }
  | { readonly type: 'reconfigure'; readonly configuration: Configuration }
  | { readonly type: 'linkChanged'; readonly link: number; readonly up: boolean; readonly mtu: number }
  | { readonly type: 'sendFailed'; readonly link: number; readonly code: string; readonly host?: string }
  /** The transport knows that these hosts are unreachable, so there is no need to wait for the heartbeat timeout. */
  | { readonly type: 'gone'; readonly link: number; readonly hosts: readonly string[] }
  /** The wall clock jumped ahead of the monotonic clock: the machine was suspended, or its clock was set. */
  | { readonly type: 'clockStepped'; readonly wallAheadMs: number }
  /** The current wall-clock time. The host sends it once a second so that clock skew between nodes can be reported. */
  | { readonly type: 'wallClock'; readonly wall: Epoch }
  /** Liveness signal from the application thread. After the first one, the engine expects at least one per second. */
  | { readonly type: 'applicationAlive' }
  /** Whether the host still has unread datagrams, because an event-loop turn reached its read limit on a socket. */
  | { readonly type: 'backlog'; readonly present: boolean }
  /** The quorum device's verdict on a view. The lease is measured from when the request was sent. */
  | {
      readonly type: 'deviceVerdict';
      readonly view: ViewTag;
      readonly vote: 'grant' | 'deny' | 'wait';
      readonly leaseUntil: Instant;
      readonly exclusiveAfterMs: number;
      /**
       * Whether the device has recorded that only this view's members have the newest state. Absent if it does not
       * track that.
       */
      readonly isNoted?: boolean;
      /** For `deny`: the only nodes that have the newest state. None of them is in this view. */
      readonly newestOn?: readonly NodeId[];
      /**
       * The members must form a view with a higher number, because the device has voted for another view with this one, or
       * to release a lease that is no longer needed.
       */
      readonly mustExceed?: number;
      /** For `wait`: until when the vote is worth waiting for. Such a verdict changes nothing else. */
      readonly expectedBy?: number;
      /** For `wait`: see `EngineStatus.hasOldLease`. Such a verdict changes nothing else. */
      readonly oldLeaseUntil?: Instant;
    }
  /** The operator changed the quorum memory (`quorum proceed`, `quorum force`), so quorum must be re-evaluated. */
  | { readonly type: 'quorumMemory'; readonly memory: QuorumMemory }
  /**
   * The application has stored the state of this quorate view (by default the current one). This ends the node's
   * amnesia.
   */
  | { readonly type: 'remembers'; readonly view?: number }
  /** The application has received the state of a quorate view. It may not be on disk yet. */
  | { readonly type: 'caughtUp' }
  /** Whether the cluster configuration has resources. A restored cluster without any does not replace the old one. */
  | { readonly type: 'resources'; readonly present: boolean }
  /** The nodes whose exclusion would kill a service. They stay if a broken path leaves a choice. */
  | { readonly type: 'preferred'; readonly nodes: readonly NodeId[] }
  /** The operator readmits a flap-damped node immediately, or lets another machine take over its name. */
  | { readonly type: 'readmit'; readonly node: NodeId }
  /** A lost node is in its fencing grace period: flap damping must not keep it out until it is fenced. */
  | { readonly type: 'expectReturn'; readonly node: NodeId; readonly withinMs: number }
  /** The node was fenced or has shut down, and runs no resources. Another machine may now use its name. */
  | { readonly type: 'nodeDown'; readonly node: NodeId };

export type RejectionReason = 'viewEnded' | 'queueFull' | 'tooLarge' | 'notActive' | 'leaving';

export type EngineEffect =
  /** Save in the background, in order, and answer with `saved`. A later record may replace one that is still waiting. */
  | { readonly type: 'save'; readonly token: number; readonly record: StateRecord }
  | { readonly type: 'transmit'; readonly link: number; readonly to: Address | 'multicast'; readonly bytes: Uint8Array }
  | {
      readonly type: 'deliver';
      readonly view: ViewTag;
      readonly sequence: number;
      readonly origin: NodeId;
      readonly service: Service;
      readonly body: Uint8Array;
      /** Delivered while the view is ending, so agreement holds only among the survivors. */
      readonly transitional: boolean;
      /** A durable message that is not on the disks of a quorum yet. `durable` follows, unless the view ends first. */
      readonly isUnconfirmed?: true;
      /** Set on the sending node only: the handle that was passed to `submit`. */
      readonly handle?: Handle;
    }
  /** The unconfirmed messages up to this sequence are on the disks of a quorum now. */
  | { readonly type: 'durable'; readonly view: ViewTag; readonly sequence: number }
  /**
   * Follows the `deliver` of a locally submitted message: the message has been assigned its position in the total
   * order.
   */
  | { readonly type: 'accepted'; readonly handle: Handle }
  /** The message was never ordered. No node that moves to the next view together with this one delivers it. */
  | { readonly type: 'rejected'; readonly handle: Handle; readonly reason: RejectionReason }
  /**
   * Store this entry and answer with `persisted`. The entry is not committed yet and may never become part of the
   * agreed history.
   */
  | {
      readonly type: 'storeDurable';
      readonly view: ViewTag;
      readonly sequence: number;
      readonly origin: NodeId;
      readonly body: Uint8Array;
    }
  /** A message that a peer sent with `unreliable`. */
  | { readonly type: 'unreliable'; readonly from: NodeId; readonly body: Uint8Array }
  /** The view is ending. Messages delivered between now and the next `view` effect reach exactly these survivors. */
  | { readonly type: 'viewEnding'; readonly view: ViewTag; readonly survivors: readonly NodeId[] }
  | {
      readonly type: 'view';
      readonly view: View;
      readonly previous: ViewTag;
      readonly joined: readonly NodeId[];
      readonly departed: readonly Departure[];
    }
  /** All members have installed the view, so messages can be submitted. */
  | { readonly type: 'viewActive'; readonly view: ViewTag }
  | { readonly type: 'quorum'; readonly state: QuorumState }
  /** This node has joined its first generation (`generation.ts`). */
  | { readonly type: 'generation'; readonly number: number }
  /** The submission queue has room again after a `queueFull` rejection. */
  | { readonly type: 'drained' }
  /**
   * No multicast traffic is arriving on this link. Leave and rejoin the group, because IGMP-snooping switches can drop
   * members.
   */
  | { readonly type: 'rejoinGroup'; readonly link: number }
  /** A peer sent an authentic datagram under an accepted key other than this node's primary key. */
  | { readonly type: 'keyInUse'; readonly keyId: number; readonly node: NodeId }
  /**
   * The peers that are currently reachable, in ascending order. A reachable node may be a non-member and still be
   * running. `deaf` are those of them that do not receive this node's heartbeats.
   */
  | { readonly type: 'heard'; readonly nodes: readonly NodeId[]; readonly deaf: readonly NodeId[] }
  /**
   * This node has left and the host may stop. `isKnown` is true if the departure was confirmed, false if waiting for
   * that timed out.
   */
  | { readonly type: 'left'; readonly isKnown: boolean }
  /**
   * The host must restart the engine from `record`. `staleIncarnation`: peers know a higher incarnation of this node.
   */
  | { readonly type: 'restart'; readonly reason: 'staleIncarnation'; readonly record: StateRecord }
  /** An event for the log: a stable event name and structured fields. */
  | { readonly type: 'report'; readonly event: string; readonly fields: Readonly<Record<string, unknown>> };

/** The arguments of `createEngine`. */
export interface EngineOptions {
  readonly configuration: Configuration;
  readonly seal: Seal;
  /** Source of session ids, from which session keys are derived. Must be cryptographically secure in production. */
  readonly random: Random;
  readonly quorum: QuorumPolicy;
  /** The last `save` that reached the disk; absent at a node's first start. */
  readonly saved?: SavedRecord;
  /** The wall-clock time at startup. The incarnation is derived from it and from the saved incarnation. */
  readonly wall: Epoch;
  readonly now: Instant;
}

export interface PreparedHeartbeats {
  /** The datagrams of each heartbeat that has not been sent yet, in order. */
  readonly remaining: (readonly Extract<EngineEffect, { type: 'transmit' }>[])[];
  /** The engine's next deadline other than a heartbeat. */
  readonly until: number;
}

export interface Engine {
  /** Processes one input and returns the effects in execution order. Never blocks, and never throws on bad input. */
  step(input: EngineInput, now: Instant): readonly EngineEffect[];
  /** The deadline by which the host must call `step({ type: 'tick' })`. */
  wakeAt(): Instant;
  /**
   * Whether a tick at `now` would only send a prepared heartbeat. If so, the host need not read deferrable datagrams
   * first.
   */
  isHeartbeatPrepared(now: Instant): boolean;
  /** A JSON snapshot for `systole net status` and the metrics. Has no side effects. */
  status(now: Instant): EngineStatus;
}

export interface PeerLinkStatus {
  readonly link: number;
  readonly up: boolean;
  /** How this node sends to the peer on this link. */
  readonly path: 'multicast' | 'unicast';
  /** The source address of the peer's latest datagram. Absent if none has arrived. */
  readonly address?: string;
  /** Smoothed round-trip time. Absent until measured. */
  readonly rttMs?: number;
  /** Fraction of the peer's heartbeats lost on this link, 0 … 1. */
  readonly loss: number;
  readonly lastHeardMs?: number;
  /** The peer's address before this node restarted. Absent once `address` is known. */
  readonly savedAddress?: string;
  /** How long the peer has been served by unicast because multicast does not reach it. */
  readonly multicastLostMs?: number;
  /** The packet size in use, if the path drops packets as large as the link's MTU. */
  readonly reducedMtu?: number;
}

/** A machine whose datagrams keep being rejected. */
export interface RejectedSender {
  readonly reason: 'otherCluster' | 'wrongKey' | 'unknownNode' | 'ownName' | 'olderGeneration' | 'laterGeneration';
  /** The node id that the datagrams claim. */
  readonly node: NodeId;
  readonly host: string;
}

export interface PeerStatus {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly protocol: { readonly min: number; readonly max: number };
  /** The peer's generation (`generation.ts`); 0 if it has none. */
  readonly configurationRevision: number;
  readonly heard: boolean;
  readonly hearsMe: boolean;
  readonly silenceMs?: number;
  /** How long the peer's heartbeats have been arriving without acknowledging ours. Absent if it hears this node. */
  readonly oneWayMs?: number;
  /** The current heartbeat timeout for this peer. */
  readonly limitMs: number;
  readonly stallMs: number;
  readonly view: ViewTag;
  /** The peer's wall clock minus ours, where both are known. */
  readonly clockSkewMs?: number;
  /** Milliseconds until flap damping allows this peer to rejoin. */
  readonly dampedMs?: number;
  /** The peer is in a quorate view that currently refuses to admit this node. */
  readonly keepsOut?: true;
  /**
   * Set if the two nodes have no protocol version in common and so cannot share a view: the peer's release relative to
   * ours.
   */
  readonly release?: 'earlier' | 'later';
  /** The address of another machine that claims this peer's name and is being kept waiting. */
  readonly claimedFrom?: string;
  readonly links: readonly PeerLinkStatus[];
}

export interface EngineStatus {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly mode: 'starting' | 'joining' | 'operational' | 'promised' | 'recovering' | 'installed' | 'left';
  readonly view: View;
  readonly active: boolean;
  readonly quorum: QuorumState;
  /** Another machine is using this node's name, so this node is waiting. */
  readonly isNameTaken?: boolean;
  /** The cluster was restored from a backup without this machine, which stays idle. */
  readonly isSuperseded?: boolean;
  /** No name conflict is confirmed: this node is only checking for one, because its address has changed. */
  readonly isNameUntold?: boolean;
  /** Time remaining on the device's vote for this view; 0 if the view does not have the vote. */
  readonly deviceLeaseMs: number;
  /** The device has not voted for this view yet, and its lease for an earlier view has not expired. */
  readonly isGrantPending?: boolean;
  /** The witness cannot vote for these members yet, because a lease that none of them holds must expire first. */
  readonly hasOldLease?: boolean;
  /** The view is quorate only with the device's vote. */
  readonly isDeviceNeeded: boolean;
  /** See `QuorumDecision`. */
  readonly learners?: readonly NodeId[];
  /** The nodes that have left gracefully and not restarted since. Absent if there are none, or no quorum device. */
  readonly departed?: readonly { readonly node: NodeId; readonly incarnation: number }[];
  /** The members that have stored this view's application state. Empty if there is no quorum device. */
  readonly storedOn: readonly NodeId[];
  /**
   * All members have stored the state, and a durable entry is waiting for the device to record them as its only
   * holders.
   */
  readonly awaitsNote: boolean;
  readonly memory: QuorumMemory;
  readonly highestNumber: number;
  readonly peers: readonly PeerStatus[];
  readonly links: readonly {
    readonly link: number;
    readonly up: boolean;
    /** The link has no socket, because its address or interface is missing. */
    readonly isClosed?: boolean;
    readonly mtu: number;
    readonly sendFailures: number;
    /** The error code, while sends keep failing. */
    readonly sendError?: string;
  }[];
  /** Absent if there are none. */
  readonly rejectedSenders?: readonly RejectedSender[];
  readonly order: {
    readonly received: number;
    readonly highest: number;
    readonly delivered: number;
    readonly stable: number;
    readonly durable: number;
    readonly logEntries: number;
    readonly logBytes: number;
    readonly pendingEntries: number;
    readonly pendingBytes: number;
  };
  readonly stallMs: number;
  readonly counters: Readonly<Record<string, number>>;
}
