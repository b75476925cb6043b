/**
 * Inputs, effects and options of the cluster resource manager.
 *
 * It knows nodes by name and messages as plain JSON, and knows nothing of datagrams, processes, fence devices or files:
 * `node/src/routing/crm-router.ts` turns these effects into inputs of the parts that do.
 */
import type { AgentName, Change, Cib, OperationResult, ReplicaState, ResourceHistory } from '@systole/cib';
import type { Epoch, ErrorCode, Instant, Random, StartTimer, StopTimer, TimerExpired } from '@systole/kernel';
import type { Transition } from '@systole/pe';
import type { AlertEvent } from './alert-event.ts';
import type { Alerted, ControllerMessage, Position, Relayed } from './messages.ts';

export interface ViewMember {
  readonly name: string;
  /** Tells this run of the node's daemon from previous ones. */
  readonly incarnation: number;
}

export interface DepartedMember extends ViewMember {
  /** Only `left` is clean; after anything else its services may still run. */
  readonly cause: string;
  /** So long this node had not heard it. */
  readonly silentMs?: number;
}

export type CrmInput =
  /** Instead of `expectedNodes`: one of them is gone for good. */
  | { readonly type: 'expectNodes'; readonly nodes: readonly string[] }
  /** The local resource manager knows what runs here. Until then this node takes part, but gets no resources. */
  | { readonly type: 'lrmReady'; readonly history: readonly ResourceHistory[] }
  /** The view ends; what is delivered until `viewInstalled` is delivered to exactly these members. */
  | { readonly type: 'viewEnding'; readonly survivors: readonly string[] }
  | {
      readonly type: 'viewInstalled';
      readonly number: number;
      /** In order of rank. */
      readonly members: readonly ViewMember[];
      readonly departed: readonly DepartedMember[];
    }
  | { readonly type: 'viewActive' }
  | {
      readonly type: 'quorum';
      readonly state: 'held' | 'uncertain' | 'lost';
      readonly reason: string;
      /** From so long after the view's activation on, no other partition believes itself quorate. */
      readonly exclusiveAfterMs?: number;
    }
  /** A message in the agreed order. `message` is what came off the wire: checked here. */
  | {
      readonly type: 'delivered';
      readonly from: string;
      readonly position: Position;
      readonly isTransitional: boolean;
      /** For a message of this node: the id it was sent with. */
      readonly messageId?: number;
      readonly message: unknown;
    }
  /** A message of this node has no place in the order, and those who move on with this node never see it. */
  | { readonly type: 'rejected'; readonly messageId: number; readonly reason: string }
  /** The policy engine's answer to `schedule`. */
  | { readonly type: 'scheduled'; readonly scheduleId: number; readonly outcome: ScheduleOutcome }
  /** An operation of the local resource manager has a result. */
  | ({ readonly type: 'operationEnded' } & OperationResult)
  | {
      readonly type: 'operationCancelled';
      readonly operationId?: string;
      readonly resource: string;
      readonly removed: readonly string[];
    }
  | {
      readonly type: 'historyForgotten';
      readonly operationId?: string;
      readonly resource: string;
      readonly records?: readonly string[];
    }
  | {
      readonly type: 'fenceEnded';
      readonly requestId: string;
      readonly target: string;
      readonly action: 'off' | 'reboot' | 'on';
      readonly outcome: 'ok' | 'failed' | 'timedOut' | 'noDevice' | 'refused';
      readonly devices: readonly string[];
      readonly executor?: string;
      /** As it was asked for. */
      readonly incarnation?: number;
      readonly reason: string;
    }
  /** These fence devices report a node in its grace period as powered off. */
  | { readonly type: 'poweredOff'; readonly target: string; readonly devices: readonly string[] }
  | { readonly type: 'request'; readonly requestId: string; readonly request: ClientRequest }
  /** A remote node that this one holds has told something. */
  | ({ readonly type: 'remoteTold' } & Omit<Relayed, 'type'>)
  /** Whether this node can reach a remote node; `reason`: why not. */
  | { readonly type: 'remoteReached'; readonly node: string; readonly isReached: boolean; readonly reason: string }
  /** An operator has the members go on, though they have lost their CIB and no other has one. */
  | { readonly type: 'acceptLoss' }
  /** This node has told a recipient of alerts: the others need not. */
  | Alerted
  /** Leave in order: resources first. */
  | { readonly type: 'shutDown'; readonly reason: string }
  | TimerExpired;

export type ScheduleOutcome =
  | { readonly type: 'transition'; readonly transition: Transition }
  /** The policy engine could not make sense of the CIB. */
  | { readonly type: 'failed'; readonly message: string };

/** What an operator, a tool or an agent asks of this node. Exactly one `answer` each. */
export type ClientRequest =
  | {
      readonly type: 'change';
      readonly change: Change;
      readonly user: string;
      readonly command?: string;
      /** Refused unless the configuration is still of this epoch. */
      readonly ifEpoch?: number;
    }
  /** Sets (null: removes) transient attributes of a node; after `dampenMs` without another change of the same name. */
  | {
      readonly type: 'setAttributes';
      readonly node: string;
      readonly values: Readonly<Record<string, string | null>>;
      /** Agents' notes to each other: no decision depends on them, so none is made again because of them. */
      readonly isPrivate?: true;
      readonly dampenMs?: number;
    }
  /** Forgets failures (or, with `isWhole`, all that is known) of resources, so that they are looked at afresh. */
  | {
      readonly type: 'cleanUp';
      readonly resource?: string;
      readonly node?: string;
      readonly operation?: string;
      readonly intervalMs?: number;
      readonly isWhole: boolean;
      /** What runs is another manager's from now on. */
      readonly isGivenAway?: true;
    }
  /** What runs there of a resource counts as failed, whatever its agent says. `resource` is its name in the history. */
  | { readonly type: 'markFailed'; readonly resource: string; readonly node: string }
  | { readonly type: 'fence'; readonly target: string; readonly action: 'off' | 'reboot' | 'on'; readonly user: string }
  /** All members let the node in at once that they keep out, or another machine of its name. */
  | { readonly type: 'readmit'; readonly node: string }
  /** An operator confirms that the node is down. */
  | { readonly type: 'confirmDown'; readonly target: string; readonly user: string };

export type Answer =
  | { readonly ok: true; readonly value: unknown }
  | {
      readonly ok: false;
      readonly code: ErrorCode;
      readonly message: string;
      readonly details?: Readonly<Record<string, unknown>>;
    };

/**
 * What was asked with this `schedule` is carried out as a transition, or could not be decided: its input is worth keeping.
 * Nothing waits for it.
 */
export interface KeepInput {
  readonly type: 'keepInput';
  readonly scheduleId: number;
  readonly transitionId: string;
  /** 0: the policy engine failed, and there is no transition. */
  readonly number: number;
  readonly cause: string;
}

export type CrmEffect =
  /** To all members, this node included, in the agreed order. `durable`: on a quorum's disks before it is delivered. */
  | {
      readonly type: 'send';
      readonly messageId: number;
      readonly service: 'agreed' | 'safe' | 'durable';
      readonly message: ControllerMessage;
    }
  | { readonly type: 'schedule'; readonly scheduleId: number; readonly cib: Cib; readonly at: Epoch }
  | KeepInput
  | {
      readonly type: 'execute';
      readonly operationId: string;
      readonly resource: string;
      readonly agent: AgentName;
      readonly operation: string;
      readonly intervalMs: number;
      readonly timeoutMs: number;
      readonly stopTimeoutMs?: number;
      readonly startDelayMs?: number;
      readonly parameters: Readonly<Record<string, string>>;
      readonly resourceParameters?: Readonly<Record<string, string>>;
      readonly meta: Readonly<Record<string, string>>;
      readonly transitionKey: string;
      readonly expectedExitCode: number;
      readonly featureSet?: string;
    }
  | {
      readonly type: 'cancel';
      readonly operationId: string;
      readonly resource: string;
      readonly operation: string;
      readonly intervalMs: number;
    }
  /** Reset this machine now, as `no-quorum-policy=fence` asks. */
  | { readonly type: 'resetSelf'; readonly reason: string }
  | { readonly type: 'markFailed'; readonly resource: string }
  /** Another node is ordered to migrate a resource to this one. */
  | { readonly type: 'expectArrival'; readonly request: Extract<CrmEffect, { type: 'execute' }> }
  | { readonly type: 'readmit'; readonly node: string }
  | {
      readonly type: 'forget';
      readonly operationId?: string;
      readonly resource: string;
      readonly isGivenAway?: true;
    }
  | {
      readonly type: 'fence';
      readonly requestId: string;
      readonly target: string;
      readonly action: 'off' | 'reboot' | 'on';
      readonly timeoutMs: number;
      readonly delayMs?: number;
      /** The target's silence during its grace period counts towards the watchdog timeout. */
      readonly countsSilence?: boolean;
      readonly client: string;
      readonly isManual?: boolean;
      /** The target's; it comes back with the result. */
      readonly incarnation?: number;
    }
  | {
      readonly type: 'confirmDown';
      readonly requestId: string;
      readonly target: string;
      readonly by: string;
      readonly incarnation?: number;
    }
  /** The fencer is to poll the power state of exactly these nodes. */
  | { readonly type: 'watchPower'; readonly targets: readonly string[] }
  /** A lost node's grace period has begun: flap damping must not keep it out. */
  | { readonly type: 'expectReturn'; readonly node: string; readonly withinMs: number }
  /** A node is a full member: what runs there is known. */
  | {
      readonly type: 'memberJoined';
      readonly node: string;
      readonly incarnation: number;
      /** While it was away it has begun nothing that others may have begun as well. */
      readonly hasKeptRules: boolean;
    }
  /** The CIB is another now. `isWhole`: taken over from another member, so the copy on disk is to be replaced. */
  | {
      readonly type: 'cibChanged';
      readonly before: Cib;
      readonly after: Cib;
      readonly isConfiguration: boolean;
      readonly isWhole: boolean;
    }
  /** This node's copy is that of the view: durable entries may now be stored on top of it. */
  | { readonly type: 'integrated'; readonly number: number; readonly dc: string }
  /** This node's copy is that of a quorate view: nothing that was acknowledged is missing in it. */
  | { readonly type: 'confirmed' }
  | { readonly type: 'answer'; readonly requestId: string; readonly answer: Answer }
  /** Leave the membership now: nothing runs here any more, or the wait for that is over. */
  | { readonly type: 'leave'; readonly reason: string; readonly isClean: boolean }
  /** For a remote node that this one holds. */
  | { readonly type: 'relay'; readonly node: string; readonly term: string; readonly order: RemoteOrder }
  /** Connections of this node to remote nodes end, all or that to `node`; whoever may connect makes them anew. */
  | { readonly type: 'releaseRemotes'; readonly node?: string; readonly reason: string }
  /** What a remote node has told up to this number is known to all members. */
  | { readonly type: 'acknowledge'; readonly node: string; readonly number: number }
  /** Something that alerts may tell of: the same at all members of the view, in the same order. */
  | { readonly type: 'alert'; readonly event: AlertEvent }
  /** A member has told a recipient of alerts. */
  | Alerted
  /** Something for log, timeline and event stream; also everything that waits for a state looks again. */
  | Report
  | StartTimer
  | StopTimer;

/** What a remote node's executor can be asked for. */
export type RemoteOrder = Extract<
  CrmEffect,
  { type: 'execute' | 'cancel' | 'markFailed' | 'expectArrival' | 'forget' }
>;

export interface Report {
  readonly type: 'report';
  readonly level: 'error' | 'warn' | 'info' | 'debug';
  /** Stable: scripts rely on it. `node.lost`, `dc.elected`, `resource.failed`, … */
  readonly event: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Separates the configuration changes that may have been acknowledged from those that a membership change interrupted. */
export interface LastCommit {
  /** The configuration epoch up to which changes were delivered in a stable, quorate view. */
  readonly epoch: number;
  /** The members of the last quorate view. */
  readonly members: readonly string[];
}

export interface CrmOptions {
  readonly self: string;
  readonly incarnation: number;
  /** Nodes that the node's own file expects; each is entered into the CIB when the partition first has quorum. */
  readonly expectedNodes: readonly string[];
  /** Entered as `fencing-grace` together with the first nodes of a new cluster. */
  readonly initialGraceMs?: number | undefined;
  readonly random: Random;
  readonly wallClock: () => Epoch;
  /** For dates in rules; absent: UTC. */
  readonly timeZone?: string;
  /** Asked before anything is started or fenced: what was last said of quorum may be old news. Absent: it never is. */
  readonly isQuorumHeldNow?: () => boolean;
  /** What survived of the CIB; absent at the first start. `hasLost`: it is an older one, or nothing, and the newest is gone. */
  readonly saved?: {
    readonly state: ReplicaState;
    readonly lineage: number;
    readonly hasLost?: boolean;
    readonly lastCommit?: LastCommit | undefined;
  };
  /** After so long this node's watchdog resets it. 0: it has none; absent: that is not known. */
  readonly watchdogMs?: number;
  /** The node's disk was last used by another machine. */
  readonly isCopiedMachine?: boolean;
  readonly now: Instant;
}
