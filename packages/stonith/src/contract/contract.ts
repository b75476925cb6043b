/**
 * The fencer's inputs and effects. A fencer runs on every node. The one that receives a request becomes its originator,
 * and coordinates with the others through messages that the node delivers.
 *
 * Process ids and timer ids of this package start with `stonith/`.
 */
import type { AgentName, FencingLevel } from '@systole/cib';
import type {
  Epoch,
  KillProcess,
  ProcessEnded,
  Random,
  Report,
  StartProcess,
  StartTimer,
  StopTimer,
  TimerExpired,
} from '@systole/kernel';
import type { AgentPlaces, FirstExisting } from '@systole/ra';
import type { FenceAction, FenceOutcome, FencingEvent } from './fencing-event.ts';
import type { FencerMessage } from './message.ts';
import type { FencingRecords } from './records.ts';

/** A configured primitive of class stonith. */
export interface FenceDevice {
  readonly id: string;
  readonly agent: AgentName;
  readonly parameters: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
  /**
   * Whether location constraints and `target-role` allow this node to use the device. Other nodes may be allowed
   * regardless.
   */
  readonly isAllowedHere: boolean;
}

/** All configured devices, in configuration order. Unchanged devices keep their state. */
export interface DevicesChanged {
  readonly type: 'devicesChanged';
  readonly devices: readonly FenceDevice[];
}

/** All configured fencing levels, in configuration order. */
export interface TopologyChanged {
  readonly type: 'topologyChanged';
  readonly levels: readonly FencingLevel[];
}

/** The current members, including this node, and all configured nodes with their attributes. */
export interface MembersChanged {
  readonly type: 'membersChanged';
  readonly members: readonly string[];
  /** Whether this partition has quorum. Only then does a node's silence imply that its watchdog has fired. */
  readonly isQuorate: boolean;
  /**
   * Nodes whose heartbeats are arriving, members or not. A node that can send but not receive is no member, yet is
   * still running.
   */
  readonly heard?: readonly string[];
  /** Those of them that do not receive this node's heartbeats. */
  readonly deaf?: readonly string[];
  readonly nodes?: readonly FencerNode[];
}

export interface FencerNode {
  readonly name: string;
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The node's daemon may have disarmed the watchdog with resources still running, so its silence proves nothing. */
  readonly isUnguarded?: boolean;
  /**
   * A remote node. It has no vote and does not watch fencing disks, so only a fence device can confirm that it is down.
   */
  readonly isRemote?: boolean;
  /** The watchdog timeout that the node has reported; 0 if it has no watchdog. */
  readonly watchdogMs?: number;
  /** The last incarnation of the node's daemon that has joined. */
  readonly incarnation?: number;
}

/** The members of a view have agreed on one CIB. `memberJoined` inputs follow for the full members in it. */
interface CibAgreed {
  readonly type: 'cibAgreed';
}

/** A node has reported its resources and is a full member. Any fencing requested because it was lost is cancelled. */
export interface MemberJoined {
  readonly type: 'memberJoined';
  readonly node: string;
  readonly incarnation: number;
  /** While disconnected, the node started nothing that the others may also have started. */
  readonly isConflictFree: boolean;
}

/** A remote node is no longer connected, and so is not a full member until it joins again. */
interface RemoteLost {
  readonly type: 'remoteLost';
  readonly node: string;
}

export interface OptionsChanged {
  readonly type: 'optionsChanged';
  readonly options: FencerOptions;
}

export interface FencerOptions {
  /**
   * `stonith-watchdog-timeout`: the time after which an isolated node is assumed to have reset itself. 0 disables
   * watchdog fencing.
   */
  readonly watchdogTimeoutMs: number;
  /** The nodes whose watchdog can be trusted. Absent means all nodes. */
  readonly watchdogNodes?: readonly string[];
  /** `fencing-reaction`: what this node does after storage fencing. Defaults to `panic`, which resets the machine. */
  readonly reaction?: 'stop' | 'panic';
  /** Whether several nodes may be fenced concurrently. */
  readonly isConcurrent: boolean;
  /**
   * How long a target may still be heard after a device reports success, before that report is rejected. 0 accepts it
   * immediately. Defaults to 10 s.
   */
  readonly goneTimeoutMs?: number;
}

/** Requests that a node be fenced (`off`, `reboot`) or unfenced (`on`). */
export interface Fence {
  readonly type: 'fence';
  readonly requestId: string;
  readonly target: string;
  readonly action: FenceAction;
  /** The timeout per device. `fenceAccepted` reports the total for the request. */
  readonly timeoutMs: number;
  /** Added to the first device's own delay. -1 disables all delays. */
  readonly delayMs?: number;
  /** The target had a grace period: its silence since it was lost counts towards the watchdog timeout. */
  readonly countsSilence?: boolean;
  /** If the same action succeeded within this time, the request succeeds without fencing again. */
  readonly toleranceMs?: number;
  /** The requesting client, for the history: `te`, `shell`, … */
  readonly client?: string;
  /** An operator's explicit request, which allows the target to fence itself. */
  readonly isManual?: boolean;
  /** The incarnation of the target that the request applies to. Returned in the answer. */
  readonly incarnation?: number;
}

/** An operator confirms that the node is down. It counts as fenced, and the history records the operator's name. */
export interface ConfirmDown {
  readonly type: 'confirmDown';
  readonly requestId: string;
  readonly target: string;
  readonly by: string;
  readonly incarnation?: number;
}

/**
 * Replaces the set of nodes whose power state is polled. Results arrive as `poweredOff`. Must be repeated in each view.
 */
export interface WatchPower {
  readonly type: 'watchPower';
  readonly targets: readonly string[];
}

/** Asks which devices can fence a node. Answered by `devicesFound`. */
export interface FindDevices {
  readonly type: 'findDevices';
  readonly requestId: string;
  readonly target: string;
}

/** Runs a device's `monitor`, `status` or `list` action. */
export interface AskDevice {
  readonly type: 'askDevice';
  readonly requestId: string;
  readonly device: string;
  readonly action: 'monitor' | 'list' | 'status';
  readonly target?: string;
  readonly timeoutMs: number;
  /** The question is cancelled as soon as anything else needs the device. */
  readonly isBackground?: true;
}

/** Clears completed operations from the fencing history on every node, for one target or for all. */
export interface CleanHistory {
  readonly type: 'cleanHistory';
  readonly target?: string;
}

/** Ends the distrust of a device for a node, on every node. Answered by `deviceTrusted`. */
export interface TrustDevice {
  readonly type: 'trustDevice';
  readonly requestId: string;
  readonly device: string;
  readonly target: string;
}

/** The node is being removed or replaced. Discards the proof of its fencing, on every node. */
export interface MachineRetired {
  readonly type: 'machineRetired';
  readonly target: string;
}

/** The fencing history and records that this node saved before it stopped. */
export interface RestoreHistory {
  readonly type: 'restoreHistory';
  readonly events: readonly FencingEvent[];
  readonly records?: FencingRecords | undefined;
}

/** The process ids of fence agents left running by the previous run of this daemon. */
export interface RestoreAgents {
  readonly type: 'restoreAgents';
  readonly processes: readonly string[];
}

export interface PeerMessage {
  readonly type: 'peerMessage';
  readonly from: string;
  /** Untrusted. Anything that is not a valid `FencerMessage` is rejected. */
  readonly message: unknown;
}

export type StonithInput =
  | DevicesChanged
  | TopologyChanged
  | MembersChanged
  | CibAgreed
  | MemberJoined
  | RemoteLost
  | OptionsChanged
  | Fence
  | ConfirmDown
  | WatchPower
  | AskDevice
  | FindDevices
  | CleanHistory
  | TrustDevice
  | MachineRetired
  | RestoreHistory
  | RestoreAgents
  | PeerMessage
  | ProcessEnded
  | TimerExpired;

/** Sends a message to one member, or to all other members if `to` is absent. */
export interface SendPeer {
  readonly type: 'sendPeer';
  readonly to?: string;
  readonly message: FencerMessage;
}

/** The total timeout of a local request, which is how long the caller should wait. */
export interface FenceAccepted {
  readonly type: 'fenceAccepted';
  readonly requestId: string;
  readonly totalTimeoutMs: number;
}

/** The result of a request made on this node. Emitted exactly once per request. */
export interface FenceEnded {
  readonly type: 'fenceEnded';
  readonly requestId: string;
  readonly target: string;
  readonly action: FenceAction;
  readonly outcome: FenceOutcome;
  /** The devices that fenced the target. */
  readonly devices: readonly string[];
  /** The node that ran the devices. */
  readonly executor?: string;
  /** The incarnation given in the request. */
  readonly incarnation?: number;
  /** A human-readable description of the outcome. */
  readonly reason: string;
  /** `returned-early`: the target was told to reset itself, and was back before the watchdog fencing timeout. */
  readonly code?: 'returned-early';
  /** On success: one sentence for each earlier failed attempt, naming the device that needs repair. */
  readonly setbacks?: readonly string[];
}

/** A fencing operation has finished, on any node. Emitted once per operation on every node. */
export interface FencingHeard {
  readonly type: 'fencingHeard';
  readonly event: FencingEvent;
}

/** This node has completed a fencing whose originator cannot record it, because that was the target or is lost. */
export interface FencedForPeer {
  readonly type: 'fencedForPeer';
  readonly event: FencingEvent;
  /** The target's incarnation before the device acted; 0 if unknown. */
  readonly incarnation: number;
}

/** The cluster has wrongly considered this node fenced, and there is another way to fence it. */
export interface FenceSelf {
  readonly type: 'fenceSelf';
}

export interface RecordsChanged {
  readonly type: 'recordsChanged';
  readonly records: FencingRecords;
}

export interface DeviceTrusted {
  readonly type: 'deviceTrusted';
  readonly requestId: string;
  readonly wasDistrusted: boolean;
}

/** These devices report a watched node as powered off. Emitted on every member; it is not a fencing confirmation. */
export interface PoweredOff {
  readonly type: 'poweredOff';
  readonly target: string;
  readonly devices: readonly string[];
}

export interface DeviceAnswered {
  readonly type: 'deviceAnswered';
  readonly requestId: string;
  readonly device: string;
  readonly isOk: boolean;
  /**
   * For `status`: whether the target is powered on. For `list`, `targets` holds the nodes that the device can fence.
   */
  readonly isOn?: boolean;
  readonly targets?: readonly string[];
  /** A background question was cancelled, so this says nothing about the device. */
  readonly isInterrupted?: true;
  /** A background `status` was not run, because the device cannot report a power state. */
  readonly isUnsupported?: true;
  readonly reason: string;
}

export interface DevicesFound {
  readonly type: 'devicesFound';
  readonly requestId: string;
  readonly target: string;
  /** The devices that this node can use. */
  readonly devices: readonly string[];
}

/** The fencing history, newest first and limited in length. */
export interface HistoryChanged {
  readonly type: 'historyChanged';
  readonly history: readonly FencingEvent[];
}

/** This node must reset immediately, without saving anything, because it is being fenced. */
export interface ResetSelf {
  readonly type: 'resetSelf';
  readonly reason: string;
  /** The other nodes wait for the watchdog timeout in any case. */
  readonly isByWatchdog?: boolean;
}

/** This node has been cut off from storage, and `fencing-reaction` is `stop`: the daemon exits and stays down. */
export interface StopSelf {
  readonly type: 'stopSelf';
  readonly reason: string;
}

export interface Rejected {
  readonly type: 'rejected';
  readonly subsystem: 'stonith';
  readonly reason: string;
}

export type StonithEffect =
  | StartProcess
  | KillProcess
  | StartTimer
  | StopTimer
  | SendPeer
  | FenceAccepted
  | FenceEnded
  | FencingHeard
  | FencedForPeer
  | FenceSelf
  | RecordsChanged
  | Report
  | DeviceTrusted
  | PoweredOff
  | StopSelf
  | DeviceAnswered
  | DevicesFound
  | HistoryChanged
  | ResetSelf
  | Rejected;

/** The fencer's constructor options. */
export interface StonithOptions {
  readonly node: string;
  readonly places: AgentPlaces;
  readonly firstExisting: FirstExisting;
  readonly random: Random;
  readonly wallClock: () => Epoch;
  /** Identifies the current boot of this machine. Without it, fencing of this node is never proven or distrusted. */
  readonly boot?: string | undefined;
  /** The watchdog device ended the previous boot during a test. No other reset proves a watchdog. */
  readonly hasPassedWatchdogTest?: boolean | undefined;
}
