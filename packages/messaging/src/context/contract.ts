/**
 * What goes into the engine and what comes out: the package's contract with its host.
 *
 * The engine is one pure core per node. `step(input, now)` takes one thing that happened and answers with what must be
 * done about it, in the order in which it must be done; `wakeAt()` is the only timer its host keeps. The same bytes go
 * in and come out in production and in the simulator.
 *
 * Frames that a step wants sent are collected, and leave, bundled and sealed, with the next `tick`; `wakeAt()` is due
 * at once while any wait. So a host that reads its sockets first, then takes the application's inputs, and calls `tick`
 * last whenever `wakeAt() <= now`, sends as few datagrams as fit, and has read all that a peer sent before it judges its silence.
 *
 * Rules: docs/design/protocol.md.
 */
import type { Epoch, Instant, NodeId, QuorumMemory, Random } from '@systole/kernel';
import type { Configuration } from './configuration.ts';
import type { Decision, QuorumPolicy } from './quorum-policy.ts';
import type { Seal } from '../wire/seal.ts';
import type { Address, View, ViewTag } from '../view/view.ts';
import type { Service } from '../wire/frames.ts';

/** A handle the application chose for a message of its own; comes back in `deliver`, `accepted` and `rejected`. */
export type Handle = number;

/** Why a node is no longer in the view. Only `left` is clean; after any other it may still be running its services. */
export type DepartureCause = 'left' | 'lost' | 'restarted' | 'laggard' | 'partial';

export interface Departure {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly cause: DepartureCause;
  /** Of a lost one: so long this node had not heard it. */
  readonly silentMs?: number;
}

/** What the host keeps on disk for the engine, replaced as a whole. Plain JSON. */
export interface StateRecord {
  readonly incarnation: number;
  /** The highest view number this node has promised or seen when it saved; a start never goes below. */
  readonly highestNumber: number;
  readonly quorum: QuorumMemory;
  /** Where members of its views spoke from, and where this node was itself. */
  readonly hosts?: readonly KnownHost[];
}

export interface KnownHost {
  readonly node: NodeId;
  readonly link: number;
  readonly host: string;
}

/** What is known of it at a start. */
export interface SavedRecord extends Omit<StateRecord, 'quorum'> {
  /** Absent: it was lost. */
  readonly quorum?: QuorumMemory;
  /** Of what this node had on its disk, here or elsewhere, something is gone that others may have been promised. */
  readonly hasForgotten?: true;
}

export type QuorumState = {
  /** `held`: may act. `uncertain`: start nothing new, decide nothing; may clear within a lease. `lost`: stop as configured. */
  readonly state: 'held' | 'uncertain' | 'lost';
  readonly view: ViewTag;
  /** When this state began, on this node's monotonic clock. */
  readonly since: Instant;
  /**
   * With `held`: no other node believes itself quorate from so long on after this was first said; without a device's vote
   * already from so long after the view's activation on. Absent: never promised.
   */
  readonly exclusiveAfterMs?: number;
  /** A sentence for an operator. */
  readonly reason: string;
  /** The decision behind it; absent while no view is active. */
  readonly decision?: Decision;
};

export type EngineInput =
  | {
      readonly type: 'datagram';
      readonly link: number;
      readonly via: 'multicast' | 'unicast';
      readonly from: Address;
      readonly bytes: Uint8Array;
      /** So long the kernel kept it, since it could wait. Absent: the host reads such datagrams as they come, like all others. */
      readonly waitedMs?: number;
    }
  | { readonly type: 'tick' }
  | { readonly type: 'submit'; readonly handle: Handle; readonly service: Service; readonly body: Uint8Array }
  /** Sent once, without order, acknowledgement or repetition; at most `unreliableBytesMax`. */
  | { readonly type: 'unreliable'; readonly to: NodeId | 'all'; readonly body: Uint8Array }
  /** The record of this `save` effect is on disk, which also completes all earlier saves. */
  | { readonly type: 'saved'; readonly token: number }
  /** The application has stored a durable entry, or could not. */
  | { readonly type: 'persisted'; readonly view: ViewTag; readonly sequence: number; readonly ok: boolean }
  | { readonly type: 'leave'; readonly reason: string }
  | { readonly type: 'reconfigure'; readonly configuration: Configuration }
  | { readonly type: 'linkChanged'; readonly link: number; readonly up: boolean; readonly mtu: number }
  | { readonly type: 'sendFailed'; readonly link: number; readonly code: string }
  /** What carries the datagrams knows that none will come from these hosts: there is no need to wait for their silence. */
  | { readonly type: 'gone'; readonly link: number; readonly hosts: readonly string[] }
  /** The wall clock ran ahead of the monotonic one by so much at once: the machine slept, or the clock was set. */
  | { readonly type: 'clockStepped'; readonly wallAheadMs: number }
  /** The wall clock's present reading, given now and then (each second) so that skew between nodes can be reported. */
  | { readonly type: 'wallClock'; readonly wall: Epoch }
  /** The application's thread is alive. Once given, it is expected at least each second. */
  | { readonly type: 'applicationAlive' }
  /** The host is still reading a backlog (a turn met its cap of datagrams on some socket), or has finished. */
  | { readonly type: 'backlog'; readonly present: boolean }
  /** The quorum device's answer for a view; the lease counts from the instant the question was sent. */
  | {
      readonly type: 'deviceVerdict';
      readonly view: ViewTag;
      readonly vote: 'grant' | 'deny' | 'wait';
      readonly leaseUntil: Instant;
      readonly exclusiveAfterMs: number;
      /** Whether the device has noted that this view's members alone have the newest state. Absent: it keeps no such note. */
      readonly isNoted?: boolean;
      /** With `deny`: only these nodes have the newest state, and none of them is in this view. */
      readonly newestOn?: readonly NodeId[];
      /** Another view has had the vote under this number: the members are to form one with a higher. */
      readonly mustExceed?: number;
    }
  /** The operator changed the quorum memory (`quorum proceed`, `quorum force`): it is decided again. */
  | { readonly type: 'quorumMemory'; readonly memory: QuorumMemory }
  /** The application's state of this quorate view (absent: the present) is on disk: what this node had forgotten counts no more. */
  | { readonly type: 'remembers'; readonly view?: number }
  /** The operator lets a damped node back in at once, or another machine of its name. */
  | { readonly type: 'readmit'; readonly node: NodeId }
  /** A lost node is in its fencing grace period: flap damping must not keep it out until it is fenced. */
  | { readonly type: 'expectReturn'; readonly node: NodeId; readonly withinMs: number }
  /** Nothing runs on the node any more, it was fenced or has left: another machine may take its name. */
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
      /** Delivered while the view ends: agreed among the survivors only. */
      readonly transitional: boolean;
      /** A durable message that is not on the disks of a quorum yet. `durable` follows, unless the view ends first. */
      readonly isUnconfirmed?: true;
      /** Present at the origin: the handle given with `submit`. */
      readonly handle?: Handle;
    }
  /** The unconfirmed messages up to this sequence are on the disks of a quorum now. */
  | { readonly type: 'durable'; readonly view: ViewTag; readonly sequence: number }
  /** Follows the `deliver` of a message of one's own: it has its place in the order. */
  | { readonly type: 'accepted'; readonly handle: Handle }
  /** It has no place in any order and no node that moves on with this one delivers it. */
  | { readonly type: 'rejected'; readonly handle: Handle; readonly reason: RejectionReason }
  /** Store this entry of the order and answer with `persisted`; it may still turn out to be part of no agreed history. */
  | {
      readonly type: 'storeDurable';
      readonly view: ViewTag;
      readonly sequence: number;
      readonly origin: NodeId;
      readonly body: Uint8Array;
    }
  /** What came by `unreliable`. */
  | { readonly type: 'unreliable'; readonly from: NodeId; readonly body: Uint8Array }
  /** The view ends here; what follows until `view` is delivered to exactly these survivors. */
  | { readonly type: 'viewEnding'; readonly view: ViewTag; readonly survivors: readonly NodeId[] }
  | {
      readonly type: 'view';
      readonly view: View;
      readonly previous: ViewTag;
      readonly joined: readonly NodeId[];
      readonly departed: readonly Departure[];
    }
  /** All members have installed the view: messages flow from now on. */
  | { readonly type: 'viewActive'; readonly view: ViewTag }
  | { readonly type: 'quorum'; readonly state: QuorumState }
  /** There is room for submissions again after a `queueFull`. */
  | { readonly type: 'drained' }
  /** Multicast does not arrive on this link: leave the group and join it again (snooping switches forget members). */
  | { readonly type: 'rejoinGroup'; readonly link: number }
  /** A peer's datagram under a key that is accepted, but not the one that this node seals with, was authentic. */
  | { readonly type: 'keyInUse'; readonly keyId: number; readonly node: NodeId }
  /** The nodes heard now, in ascending order. One that does not hear the others is no member, and still runs. */
  | { readonly type: 'heard'; readonly nodes: readonly NodeId[] }
  /** This node has left, and the host may stop. `isKnown`: a view without it exists; else waiting for one took too long. */
  | { readonly type: 'left'; readonly isKnown: boolean }
  /** This node cannot go on as it is: `staleIncarnation`: restart the engine with a higher one, as saved. */
  | { readonly type: 'restart'; readonly reason: 'staleIncarnation'; readonly record: StateRecord }
  /** Something an operator may want to read: a stable event name and its facts. */
  | { readonly type: 'report'; readonly event: string; readonly fields: Readonly<Record<string, unknown>> };

/** What `createEngine` needs. */
export interface EngineOptions {
  readonly configuration: Configuration;
  readonly seal: Seal;
  /** Session ids are drawn from it and keys derived from those: in production it must be cryptographically strong. */
  readonly random: Random;
  readonly quorum: QuorumPolicy;
  /** The last `save` that reached the disk; absent at a node's first start. */
  readonly saved?: SavedRecord;
  /** The wall clock at start: with the saved one it makes the incarnation. */
  readonly wall: Epoch;
  readonly now: Instant;
}

export interface Engine {
  /** Takes one input; answers with effects in the order they must happen. Never waits; never throws for bad input. */
  step(input: EngineInput, now: Instant): readonly EngineEffect[];
  /** When the host must call `step({ type: 'tick' })` at the latest. */
  wakeAt(): Instant;
  /** A tick at this time only sends a heartbeat that is sealed already: datagrams that can wait need not be read for it. */
  isHeartbeatPrepared(now: Instant): boolean;
  /** A picture for `systole messaging status` and metrics. Plain JSON; changes nothing. */
  status(now: Instant): EngineStatus;
}

export interface PeerLinkStatus {
  readonly link: number;
  readonly up: boolean;
  /** How this node sends to the peer on this link. */
  readonly path: 'multicast' | 'unicast';
  /** Where it was heard from last; absent until then. */
  readonly address?: string;
  /** Smoothed round trip; absent until measured. */
  readonly rttMs?: number;
  /** Share of the peer's heartbeats lost on this link, 0 … 1. */
  readonly loss: number;
  readonly lastHeardMs?: number;
}

export interface PeerStatus {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly protocol: { readonly min: number; readonly max: number };
  readonly configurationRevision: number;
  readonly heard: boolean;
  readonly hearsMe: boolean;
  readonly silenceMs?: number;
  /** The silence at which this peer is suspected at present. */
  readonly limitMs: number;
  readonly stallMs: number;
  readonly view: ViewTag;
  /** The peer's wall clock minus ours, where both are known. */
  readonly clockSkewMs?: number;
  /** Merging with this peer is held back until then (milliseconds from now). */
  readonly dampedMs?: number;
  /** It is in a quorate view that does not let this node in at present. */
  readonly keepsOut?: true;
  /** It speaks no protocol that this node does, and is in no view with it: its release is an earlier or a later one. */
  readonly release?: 'earlier' | 'later';
  /** Another machine calls itself by this peer's name, from there, and has to wait. */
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
  /** Another machine has this node's name: this one waits. */
  readonly isNameTaken?: boolean;
  /** That is not known: it only asks, since it was at another address before. */
  readonly isNameUntold?: boolean;
  /** So long the device's vote for this view still holds; 0: it has none. */
  readonly deviceLeaseMs: number;
  /** This view may act with the device's vote, and not without it. */
  readonly isDeviceNeeded: boolean;
  /** The members that have the application's state of this view on disk. Empty where there is no quorum device. */
  readonly storedOn: readonly NodeId[];
  /** All have, and something durable waits until the device has noted that they alone will have it. */
  readonly awaitsNote: boolean;
  readonly memory: QuorumMemory;
  readonly highestNumber: number;
  readonly peers: readonly PeerStatus[];
  readonly links: readonly {
    readonly link: number;
    readonly up: boolean;
    readonly mtu: number;
    readonly sendFailures: number;
  }[];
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
