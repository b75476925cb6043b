/**
 * What goes into the fencer and what comes out. One fencer runs on every node; the one that is asked becomes the
 * originator of the request and talks to the others by messages, whose delivery is the node's business.
 *
 * Process ids and timer ids of this package begin with `stonith/`.
 */
import type { AgentName, FencingLevel } from '@systole/cib';
import type {
  Epoch,
  KillProcess,
  ProcessEnded,
  Random,
  StartProcess,
  StartTimer,
  StopTimer,
  TimerExpired,
} from '@systole/kernel';
import type { AgentPlaces, FirstExisting } from '@systole/ra';
import type { FenceAction, FenceOutcome, FencingEvent } from './fencing-event.ts';
import type { FencerMessage } from './message.ts';

/** A configured primitive of class stonith. */
export interface FenceDevice {
  readonly id: string;
  readonly agent: AgentName;
  readonly parameters: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
  /** Whether constraints and its target-role let this node use it; others may all the same. */
  readonly isAllowedHere: boolean;
}

/** All devices of the configuration, in its order. Those that did not change keep their state. */
export interface DevicesChanged {
  readonly type: 'devicesChanged';
  readonly devices: readonly FenceDevice[];
}

/** All fencing levels of the configuration, in its order. */
export interface TopologyChanged {
  readonly type: 'topologyChanged';
  readonly levels: readonly FencingLevel[];
}

/** Which nodes can be reached now, this one included; and every node the configuration knows, with its attributes. */
export interface MembersChanged {
  readonly type: 'membersChanged';
  readonly members: readonly string[];
  /** Only the silence of a node that is not in the quorate partition proves anything: its watchdog will have fired. */
  readonly isQuorate: boolean;
  /** Nodes whose daemons are heard, members or not: one that sends and hears nothing is no member, but runs. */
  readonly heard?: readonly string[];
  readonly nodes?: readonly FencerNode[];
}

export interface FencerNode {
  readonly name: string;
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** Its daemon may have left services running there and stopped the watchdog: silence proves nothing. */
  readonly isUnguarded?: boolean;
  /** It has no vote and no daemon that reads messages on disks: only a device proves anything of it. */
  readonly isRemote?: boolean;
  /** After so long without its daemon its watchdog resets it, as it has told; 0: it has none. */
  readonly watchdogMs?: number;
}

/** The members of a view have one CIB. Who is a full member by it is told next. */
interface CibAgreed {
  readonly type: 'cibAgreed';
}

/** A node is a full member: it has told what runs there. Its fencing for having been lost is called off. */
export interface MemberJoined {
  readonly type: 'memberJoined';
  readonly node: string;
  readonly incarnation: number;
  /** While it was away it has begun nothing that the others may have begun as well. */
  readonly hasKeptRules: boolean;
}

export interface OptionsChanged {
  readonly type: 'optionsChanged';
  readonly options: FencerOptions;
}

export interface FencerOptions {
  /** `stonith-watchdog-timeout`: after so long a node that hears no other has reset itself. 0: no watchdog fencing. */
  readonly watchdogTimeoutMs: number;
  /** Nodes whose watchdog may be trusted; absent: every node. */
  readonly watchdogNodes?: readonly string[];
  /** `fencing-reaction`: what this node does after storage fencing. Absent: `panic`, which resets the machine. */
  readonly reaction?: 'stop' | 'panic';
  /** Fence one node at a time, if false. */
  readonly isConcurrent: boolean;
  /**
   * How long a target may still be heard after a device claims to have cut it off; then the device is not believed. 0 believes at once. Absent: 10 s.
   */
  readonly goneTimeoutMs?: number;
}

/** Asks for a node to be fenced (`off`, `reboot`) or let in again (`on`). */
export interface Fence {
  readonly type: 'fence';
  readonly requestId: string;
  readonly target: string;
  readonly action: FenceAction;
  /** For one device; the whole request may take longer, as `fenceAccepted` says. */
  readonly timeoutMs: number;
  /** Added to the devices' own delays for the first device; -1: no delays at all. */
  readonly delayMs?: number;
  /** The target had a grace period: its silence since it was lost counts towards the watchdog timeout. */
  readonly countsSilence?: boolean;
  /** The same success so recently counts as this one's. */
  readonly toleranceMs?: number;
  /** What asks, for the history: `te`, `shell`, … */
  readonly client?: string;
  /** Allows the target to fence itself: a person insists. */
  readonly isManual?: boolean;
  /** The target's incarnation that is meant; comes back with the answer. */
  readonly incarnation?: number;
}

/** A person says that the node is down. Counts as fenced, and is recorded under their name. */
export interface ConfirmDown {
  readonly type: 'confirmDown';
  readonly requestId: string;
  readonly target: string;
  readonly by: string;
  readonly incarnation?: number;
}

/** Polls the power state of exactly these nodes from now on; answered by `poweredOff`. To be repeated in each view. */
export interface WatchPower {
  readonly type: 'watchPower';
  readonly targets: readonly string[];
}

/** Which devices can fence a node, from where; answered by `devicesFound`. */
export interface FindDevices {
  readonly type: 'findDevices';
  readonly requestId: string;
  readonly target: string;
}

/** Runs a device's `monitor` or `status`, or asks what it can fence. */
export interface AskDevice {
  readonly type: 'askDevice';
  readonly requestId: string;
  readonly device: string;
  readonly action: 'monitor' | 'list' | 'status';
  readonly target?: string;
  readonly timeoutMs: number;
}

/** Forgets finished fencing, of one target or of all, on every node. */
export interface CleanHistory {
  readonly type: 'cleanHistory';
  readonly target?: string;
}

/** What this node remembered of fencing when it stopped. */
export interface RestoreHistory {
  readonly type: 'restoreHistory';
  readonly events: readonly FencingEvent[];
}

/** Fence agents that the previous run of this daemon has left at work, by the ids of their processes. */
export interface RestoreAgents {
  readonly type: 'restoreAgents';
  readonly processes: readonly string[];
}

export interface PeerMessage {
  readonly type: 'peerMessage';
  readonly from: string;
  /** Checked here; anything that is no `FencerMessage` is rejected. */
  readonly message: unknown;
}

export type StonithInput =
  | DevicesChanged
  | TopologyChanged
  | MembersChanged
  | CibAgreed
  | MemberJoined
  | OptionsChanged
  | Fence
  | ConfirmDown
  | WatchPower
  | AskDevice
  | FindDevices
  | CleanHistory
  | RestoreHistory
  | RestoreAgents
  | PeerMessage
  | ProcessEnded
  | TimerExpired;

/** To one member, or to every member but ourselves if `to` is absent. */
export interface SendPeer {
  readonly type: 'sendPeer';
  readonly to?: string;
  readonly message: FencerMessage;
}

/** How long a request of ours may take in all: the caller should wait so long. */
export interface FenceAccepted {
  readonly type: 'fenceAccepted';
  readonly requestId: string;
  readonly totalTimeoutMs: number;
}

/** The answer to a request made on this node. Exactly one a request. */
export interface FenceEnded {
  readonly type: 'fenceEnded';
  readonly requestId: string;
  readonly target: string;
  readonly action: FenceAction;
  readonly outcome: FenceOutcome;
  /** The devices that did it. */
  readonly devices: readonly string[];
  /** The node whose fencer ran them. */
  readonly executor?: string;
  /** As it was asked for. */
  readonly incarnation?: number;
  /** For an operator: what happened, or why not. */
  readonly reason: string;
  /** With success: the attempts that had failed before, a sentence each. Each names a device to repair. */
  readonly setbacks?: readonly string[];
}

/** A fencing has ended, on this node or another: every node hears of each once. */
export interface FencingHeard {
  readonly type: 'fencingHeard';
  readonly event: FencingEvent;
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
  /** For `status`: whether the target has power; for `list`: what the device can fence. */
  readonly isOn?: boolean;
  readonly targets?: readonly string[];
  readonly reason: string;
}

export interface DevicesFound {
  readonly type: 'devicesFound';
  readonly requestId: string;
  readonly target: string;
  /** Those this node can use. */
  readonly devices: readonly string[];
}

/** What has been fenced, newest first; bounded. */
export interface HistoryChanged {
  readonly type: 'historyChanged';
  readonly history: readonly FencingEvent[];
}

/** This node is to reset itself, now and without saving anything: it is being fenced by its watchdog. */
export interface ResetSelf {
  readonly type: 'resetSelf';
  readonly reason: string;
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
  | PoweredOff
  | StopSelf
  | DeviceAnswered
  | DevicesFound
  | HistoryChanged
  | ResetSelf
  | Rejected;

/** What the fencer is told when it is made. */
export interface StonithOptions {
  readonly node: string;
  readonly places: AgentPlaces;
  readonly firstExisting: FirstExisting;
  readonly random: Random;
  readonly wallClock: () => Epoch;
}
