/**
 * Inputs, effects and options of the cluster resource manager.
 *
 * It identifies nodes by name and treats messages as plain JSON. It knows nothing of datagrams, processes, fence
 * devices or files: `crm-router.ts` in package `node` turns its effects into inputs for the subsystems that do.
 */
import type { AgentName, Change, Cib, OperationResult, ReplicaState, ResourceHistory, Origin } from '@systole/cib';
import type { Epoch, ErrorCode, Instant, Random, Report, StartTimer, StopTimer, TimerExpired } from '@systole/kernel';
import type { Transition } from '@systole/pe';
import type { AlertEvent } from './alert-event.ts';
import type { Alerted, ControllerMessage, Position, Relayed } from './messages.ts';
import type { Rank } from './rank.ts';

export interface ViewMember {
  readonly name: string;
  /** Distinguishes this run of the node's daemon from earlier ones. */
  readonly incarnation: number;
}

export interface DepartedMember extends ViewMember {
  /** Only `left` is a clean departure. After any other, the node may still be running resources. */
  readonly cause: string;
  /** The time since this node last heard from the departed node. */
  readonly silentMs?: number;
}

export type CrmInput =
  /** Replaces `expectedNodes`, after a node has been removed permanently. */
  | { readonly type: 'expectNodes'; readonly nodes: readonly string[] }
  /**
   * The local resource manager knows which resources are running here. Until then, this node is a member but is given
   * no resources.
   */
  | {
      readonly type: 'lrmReady';
      readonly history: readonly ResourceHistory[];
      /** The history omits resources that must be probed again. */
      readonly isPartial?: true;
    }
  /** The view is ending. Messages delivered between now and `viewInstalled` reach exactly these members. */
  | { readonly type: 'viewEnding'; readonly survivors: readonly string[] }
  | {
      readonly type: 'viewInstalled';
      readonly number: number;
      /** The members in rank order. */
      readonly members: readonly ViewMember[];
      readonly departed: readonly DepartedMember[];
    }
  | { readonly type: 'viewActive' }
  | {
      readonly type: 'quorum';
      readonly state: 'held' | 'uncertain' | 'lost';
      readonly reason: string;
      /** The delay after the view's activation from which no other partition can still consider itself quorate. */
      readonly exclusiveAfterMs?: number;
      /** The voters that have quorum by themselves, in two-node mode. Absent while the membership is changing. */
      readonly soloVoters?: readonly string[];
      /** A cluster that was restored from a backup has replaced this one. */
      readonly isSuperseded?: boolean;
    }
  /** A message delivered in total order. `message` is unvalidated wire data. */
  | {
      readonly type: 'delivered';
      readonly from: string;
      readonly position: Position;
      readonly isTransitional: boolean;
      /** For a message sent by this node: the id that it was sent with. */
      readonly messageId?: number;
      readonly message: unknown;
    }
  /**
   * A message from this node was never ordered. No node that moves to the next view together with this one delivers it.
   */
  | { readonly type: 'rejected'; readonly messageId: number; readonly reason: string }
  /** The policy engine's answer to `schedule`. */
  | { readonly type: 'scheduled'; readonly scheduleId: number; readonly outcome: ScheduleOutcome }
  /** The local resource manager has completed an operation. */
  | ({ readonly type: 'operationEnded'; readonly output?: string } & OperationResult)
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
      /** The incarnation given in the request. */
      readonly incarnation?: number;
      readonly reason: string;
      /** Identifies the reason for the caller. */
      readonly code?: string;
    }
  /** The nodes whose heartbeats are arriving, whether or not they are members. */
  | { readonly type: 'heard'; readonly nodes: readonly string[] }
  /** These fence devices report a node in its grace period as powered off. */
  | { readonly type: 'poweredOff'; readonly target: string; readonly devices: readonly string[] }
  | { readonly type: 'request'; readonly requestId: string; readonly request: ClientRequest }
  /** A message from a remote node that this member holds. */
  | ({ readonly type: 'remoteTold' } & Omit<Relayed, 'type'>)
  /** Whether this node can reach a remote node. If not, `reason` explains why. */
  | { readonly type: 'remoteReached'; readonly node: string; readonly isReached: boolean; readonly reason: string }
  /** The operator lets the members proceed although they have lost their CIB and no other member has one. */
  | { readonly type: 'acceptLoss' }
  /** The operator lets the members proceed without the absent nodes. */
  | { readonly type: 'proceed' }
  /** This node has notified an alert recipient, so the others need not. */
  | Alerted
  /** Shut down gracefully: stop or move the resources, then leave. */
  | { readonly type: 'shutDown'; readonly reason: string }
  | TimerExpired;

export type ScheduleOutcome =
  | { readonly type: 'transition'; readonly transition: Transition }
  /** The policy engine could not process the CIB. */
  | { readonly type: 'failed'; readonly message: string };

/** A request to this node from an operator, a tool or an agent. Each gets exactly one `answer`. */
export type ClientRequest =
  | {
      readonly type: 'change';
      readonly change: Change;
      readonly user: string;
      readonly command?: string;
      readonly origin?: Origin;
      /** The change is rejected unless the configuration still has this epoch. */
      readonly ifEpoch?: number;
    }
  /**
   * Sets transient node attributes, or deletes those that are null. With `dampenMs`, a change takes effect after that
   * delay, unless it is reverted first.
   */
  | {
      readonly type: 'setAttributes';
      readonly node: string;
      readonly values: Readonly<Record<string, string | null>>;
      /**
       * Private attributes are for communication between agents. No decision depends on them, so they trigger no new
       * plan.
       */
      readonly isPrivate?: true;
      readonly dampenMs?: number;
    }
  /** Clears the failures of resources or, with `isWhole`, their entire history, so that they are probed again. */
  | {
      readonly type: 'cleanUp';
      readonly resource?: string;
      readonly node?: string;
      readonly operation?: string;
      readonly intervalMs?: number;
      readonly isWhole: boolean;
      /** The running resources are being handed over to another cluster manager. */
      readonly isGivenAway?: true;
    }
  /**
   * Marks a resource as failed on a node, regardless of what its agent reports. `resource` is its name in the history.
   */
  | { readonly type: 'markFailed'; readonly resource: string; readonly node: string }
  | {
      readonly type: 'fence';
      readonly target: string;
      readonly action: 'off' | 'reboot' | 'on';
      readonly user: string;
      /** Replaces `fencing-timeout` for this request. */
      readonly timeoutMs?: number;
    }
  /** Makes all members readmit a flap-damped node immediately, or admit another machine under its name. */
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
 * Asks the host to save the input of a `schedule`, because it produced a transition or made the policy engine fail.
 * Nothing waits for the save.
 */
export interface KeepInput {
  readonly type: 'keepInput';
  readonly scheduleId: number;
  readonly transitionId: string;
  /** The transition's number; 0 if the policy engine failed. */
  readonly number: number;
  readonly cause: string;
}

export type CrmEffect =
  /**
   * Sends a message to all members, including this node, in total order. A `durable` message is stored by a quorum
   * before delivery.
   */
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
  /** Reset this machine immediately. With `isOverdue`, the other nodes already assume that it has happened. */
  | { readonly type: 'resetSelf'; readonly reason: string; readonly isOverdue?: true }
  | { readonly type: 'markFailed'; readonly resource: string }
  /** Another node has been instructed to migrate a resource to this one. */
  | { readonly type: 'expectArrival'; readonly request: Extract<CrmEffect, { type: 'execute' }> }
  | { readonly type: 'readmit'; readonly node: string }
  /** An operator has cleared the failures on this node, of one resource or of all. */
  | { readonly type: 'cleanedUp'; readonly resource: string | undefined }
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
      /** The target's incarnation, which is returned with the result. */
      readonly incarnation?: number;
    }
  | {
      readonly type: 'confirmDown';
      readonly requestId: string;
      readonly target: string;
      readonly by: string;
      readonly incarnation?: number;
    }
  /** Replaces the set of nodes whose power state the fencer polls. */
  | { readonly type: 'watchPower'; readonly targets: readonly string[] }
  /** A lost node's grace period has begun: flap damping must not keep it out. */
  | { readonly type: 'expectReturn'; readonly node: string; readonly withinMs: number }
  /** A node is a full member: it has reported which resources it is running. */
  | {
      readonly type: 'memberJoined';
      readonly node: string;
      readonly incarnation: number;
      /** While disconnected, the node started nothing that the others may also have started. */
      readonly isConflictFree: boolean;
    }
  /** The CIB has changed. If `isWhole`, it was adopted from another member, and the copy on disk must be replaced. */
  | {
      readonly type: 'cibChanged';
      readonly before: Cib;
      readonly after: Cib;
      readonly isConfiguration: boolean;
      readonly isWhole: boolean;
    }
  /** This node has the view's agreed CIB, so durable entries may now be stored on top of it. */
  | { readonly type: 'integrated'; readonly number: number; readonly dc: string }
  /** This node has the CIB of a quorate view, so it contains every acknowledged change. */
  | { readonly type: 'confirmed' }
  | { readonly type: 'answer'; readonly requestId: string; readonly answer: Answer }
  /** Leave the membership now, because all resources have stopped or the wait for them has timed out. */
  | { readonly type: 'leave'; readonly reason: string; readonly isClean: boolean }
  /** Forwards a command to a remote node that this member holds. */
  | { readonly type: 'relay'; readonly node: string; readonly term: string; readonly order: RemoteCommand }
  /** Closes this node's connection to `node`, or to all remote nodes. Any eligible member may then reconnect. */
  | { readonly type: 'releaseRemotes'; readonly node?: string; readonly reason: string }
  /** All members have received the remote node's messages up to this number. */
  | { readonly type: 'acknowledge'; readonly node: string; readonly number: number }
  /** An event for alerts. All members of the view emit the same events in the same order. */
  | { readonly type: 'alert'; readonly event: AlertEvent }
  /** A member has notified an alert recipient. */
  | Alerted
  /** An event for the log, the timeline and the event stream. It also wakes clients that are waiting for a state. */
  | Report
  | ((StartTimer | StopTimer) & { readonly awaits?: DcWait });

/** What the DC waits for while a timer runs: the result of an action, or the time from which it may plan. */
type DcWait = { readonly type: 'result'; readonly operationId: string } | { readonly type: 'readiness' };

/** The commands that a remote node's executor accepts. */
export type RemoteCommand = Extract<
  CrmEffect,
  { type: 'execute' | 'cancel' | 'markFailed' | 'expectArrival' | 'forget' }
>;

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
  /** The nodes listed in the configuration file. Each is added to the CIB when the partition first has quorum. */
  readonly expectedNodes: readonly string[];
  /** The `fencing-grace` value to set when the first nodes of a new cluster are added. */
  readonly initialGraceMs?: number | undefined;
  /** Whether a cluster that forms for the first time enables `self-healing`. */
  readonly initialSelfHealing?: boolean | undefined;
  readonly random: Random;
  readonly wallClock: () => Epoch;
  /** The time zone for dates in rules. Defaults to UTC. */
  readonly timeZone?: string;
  /**
   * Checked before anything is started or fenced, because the last `quorum` input may be outdated. If absent, that
   * input is trusted.
   */
  readonly isQuorumHeldNow?: () => boolean;
  /**
   * The CIB recovered from disk; absent on first start. `hasLost` means that the newest copy was lost, and this one is
   * older or empty.
   */
  readonly saved?: Rank & {
    readonly state: ReplicaState;
    readonly hasLost?: boolean;
    readonly lastCommit?: LastCommit | undefined;
  };
  /** This node's watchdog timeout. 0 if it has no watchdog; absent if unknown. */
  readonly watchdogMs?: number;
  /** The configured watchdog device does not exist, so this node may run only stateless resources. */
  readonly isWatchdogMissing?: boolean;
  /** Whether these members would have quorum by themselves. If absent, no shutdown waits for other members. */
  readonly haveQuorum?: (members: readonly string[]) => boolean;
  /** The node's disk was last used by another machine. */
  readonly isCopiedMachine?: boolean;
  readonly now: Instant;
}
