/**
 * The inputs and effects of the local resource manager: its entire interface to the node.
 *
 * The host executes the effects in order. `startProcess`, `killProcess` and the timers are common to all subsystems;
 * the rest are specific to this package. Its process ids and timer ids start with `lrm/`.
 */
import type { AgentName, OperationRecord, OperationResult, ResourceHistory } from '@systole/cib';
import type {
  AgentResult,
  Epoch,
  KillProcess,
  ProcessEnded,
  ProcessGone,
  StartProcess,
  StartTimer,
  StopTimer,
  TimerExpired,
} from '@systole/kernel';
import type { AgentPlaces, FirstExisting } from '@systole/ra';

/**
 * Requests an operation. It runs once if `intervalMs` is 0, and otherwise repeats until it is cancelled or the resource
 * is stopped or cleaned up.
 */
export interface Execute {
  readonly type: 'execute';
  /** The caller's id for this request, included in every effect that concerns it. */
  readonly operationId: string;
  /** The resource's name in the history: `web`, or an instance of a clone, `web:0`. */
  readonly resource: string;
  readonly agent: AgentName;
  /** `start`, `stop`, `monitor`, `promote`, `demote`, `notify`, `migrate_to`, `migrate_from`, `reload-agent`, `reload`, … */
  readonly operation: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /**
   * For operations that activate the resource: its stop timeout. The status keeps it in case the resource is later
   * removed from the configuration.
   */
  readonly stopTimeoutMs?: number;
  /** How long the operation waits at the head of the resource's queue, blocking the operations behind it. */
  readonly startDelayMs?: number;
  /** The agent's parameters by name. The value `lrm://` is a placeholder for a secret stored on the node. */
  readonly parameters: Readonly<Record<string, string>>;
  /** The resource's own parameters, if the operation adds or overrides any. */
  readonly resourceParameters?: Readonly<Record<string, string>>;
  /** Meta attributes by name, without the `CRM_meta_` prefix. `-` and `_` are equivalent. */
  readonly meta: Readonly<Record<string, string>>;
  readonly transitionKey: string;
  /**
   * The exit code that means success: normally 0, 7 for a probe of a resource that should be stopped, and 8 for a
   * monitor of a promoted instance.
   */
  readonly expectedExitCode: number;
  /** Whether a recurring operation reports every run, or only changes in its result (the default). */
  readonly notify?: 'always' | 'changes';
  readonly featureSet?: string;
}

/**
 * Cancels a recurring operation, or a one-time operation that has not started. One that has started completes, but
 * without waiting for its health check.
 */
export interface Cancel {
  readonly type: 'cancel';
  /** Present if the caller wants a reply with its id: `operationCancelled`, or `operationEnded` if a failure record changes. */
  readonly operationId?: string;
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
}

/** Clears a resource's history and cancels its recurring operations, after the operation in progress has finished. */
export interface Forget {
  readonly type: 'forget';
  readonly operationId?: string;
  readonly resource: string;
  /** If present, clears only the failures of this operation. */
  readonly only?: { readonly operation: string; readonly intervalMs: number };
  /**
   * Probe the resource immediately afterwards if it may still be running. The policy engine probes only configured
   * resources.
   */
  readonly looksAfterwards?: true;
  /** The resource has been handed over to another cluster manager. It is left running and is not probed again. */
  readonly isGivenAway?: true;
}

/**
 * Another node is starting to migrate a resource to this one. The resource may arrive at any time from now on, even
 * after the migration is reported as failed. It will run with its original parameters, whatever is configured by then.
 */
export interface ExpectArrival {
  readonly type: 'expectArrival';
  /** The migration request as sent to the source node. */
  readonly request: Execute;
}

/** Marks the local instance of a resource as failed, regardless of what its agent reports. */
export interface MarkFailed {
  readonly type: 'markFailed';
  readonly resource: string;
}

/**
 * The first input after a daemon restart: the state saved by the previous run, and those of its processes that still
 * exist (the host identifies them by pid and start time). No operation starts until `ready` is emitted.
 */
export interface Restore {
  readonly type: 'restore';
  readonly saved: readonly SavedResource[];
  readonly survivors: readonly string[];
  /** True if the node has rebooted since. Nothing can then be running, and all history is discarded. */
  readonly hasRebooted: boolean;
}

/** The answer to `readSecrets`. */
export interface SecretsRead {
  readonly type: 'secretsRead';
  readonly id: string;
  readonly outcome:
    | { readonly type: 'read'; readonly values: Readonly<Record<string, string>> }
    | { readonly type: 'failed'; readonly message: string };
}

/** The fencer's answer to `askDevice`. Fencer replies whose id starts with `lrm/` are routed here. */
export interface DeviceAnswered {
  readonly type: 'deviceAnswered';
  readonly requestId: string;
  readonly isOk: boolean;
  readonly reason: string;
}

/**
 * The answer to `askConnection`. A cancelled result means that the request had no effect, and is not a connection
 * failure.
 */
export interface ConnectionAnswered {
  readonly type: 'connectionAnswered';
  readonly requestId: string;
  readonly result: AgentResult;
}

/**
 * A remote connection started on this node was lost. It counts as stopped, not failed: the remote node keeps running,
 * and other members may still reach it.
 */
export interface ConnectionLost {
  readonly type: 'connectionLost';
  readonly resource: string;
}

/** Cancels all operations that have not started, because the node that requested them is no longer in control. */
export interface CancelQueued {
  readonly type: 'cancelQueued';
}

/** Stops every resource that may be running here, using the parameters that it was started with. */
export interface StopAll {
  readonly type: 'stopAll';
}

/** Cancels all recurring operations when the service manager shuts the node down. */
export interface CancelAll {
  readonly type: 'cancelAll';
}

/**
 * A kernel notification that part of a resource, such as a process, has disappeared. It is not a failure in itself: it
 * brings the next monitor forward, and the monitor decides.
 */
export interface Hint {
  readonly type: 'hint';
  readonly resource: string;
  /** A description in the past tense: `process nginx (1234) ended`. */
  readonly what: string;
  /** Skip the backoff that earlier false hints would impose. */
  readonly isUrgent?: true;
  /** The cluster itself is ending the resource, so this is the reason for any failed monitor until the next start. */
  readonly isCause?: true;
}

/** The host has seen signs that a stopped resource is running. It is probed, and the result is reported like any other. */
export interface StraySuspected {
  readonly type: 'straySuspected';
  readonly resource: string;
  /** Its health check passes, which proves that it runs even if its unit is inactive. */
  readonly responds?: true;
}

export type LrmInput =
  | StraySuspected
  | Execute
  | Cancel
  | CancelAll
  | Forget
  | MarkFailed
  | Hint
  | ExpectArrival
  | Restore
  | SecretsRead
  | DeviceAnswered
  | ConnectionAnswered
  | ConnectionLost
  | CancelQueued
  | StopAll
  | ProcessEnded
  | ProcessGone
  | TimerExpired;

/** An operation has started. Emitted only if the `record_pending` meta attribute is true, which is the default. */
export interface OperationPending {
  readonly type: 'operationPending';
  readonly operationId: string;
  readonly resource: string;
  readonly agent: AgentName;
  /** Status -1, exit code 193. */
  readonly record: OperationRecord;
}

/** An operation has completed. A recurring operation reports its first run, and later runs according to `notify`. */
export interface OperationEnded extends OperationResult {
  readonly type: 'operationEnded';
  /** The start and end of the agent's output: standard error if there was any, otherwise standard output. */
  readonly output: string;
  readonly isRecurring: boolean;
}

/** An operation has been cancelled. `wasKnown` is false if it did not exist, which also counts as success. */
export interface OperationCancelled {
  readonly type: 'operationCancelled';
  readonly operationId?: string;
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly wasKnown: boolean;
  readonly removed: readonly string[];
}

/** A resource's history, or the listed records, has been cleared and must be removed from the status section. */
export interface HistoryForgotten {
  readonly type: 'historyForgotten';
  readonly operationId?: string;
  readonly resource: string;
  /** The ids of the cleared records. Absent if the whole history was cleared. */
  readonly records?: readonly string[];
}

/**
 * Saves the state that the daemon's next run needs for a resource, or deletes it if absent. Must be on disk before
 * later effects are executed.
 */
export interface SaveHistory {
  readonly type: 'saveHistory';
  readonly resource: string;
  readonly saved?: SavedResource;
}

/** Asks the host for secrets that are stored on the node, outside the CIB. */
export interface ReadSecrets {
  readonly type: 'readSecrets';
  readonly id: string;
  readonly resource: string;
  readonly names: readonly string[];
}

/**
 * Asks the local fencer to test a fence device, for the start or monitor of a stonith-class resource. The node forwards
 * it unchanged.
 */
export interface AskDevice {
  readonly type: 'askDevice';
  /** Starts with `lrm/`. */
  readonly requestId: string;
  readonly device: string;
  readonly action: 'monitor';
  readonly timeoutMs: number;
}

/**
 * An operation on a remote connection resource (`ocf:pacemaker:remote`). The daemon executes it itself, without an
 * agent.
 */
export interface AskConnection {
  readonly type: 'askConnection';
  readonly requestId: string;
  /** The name of the connection resource, which is also that of the remote node. */
  readonly connection: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly parameters: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** For a guest node: the local resource that hosts it. */
  readonly container?: string;
  /** Set if that resource is the container of a bundle replica. */
  readonly isReplica?: true;
}

/**
 * Asks the host to watch the current components of a running resource, replacing any earlier watch. Each component that
 * disappears is reported once as a `hint`.
 */
export interface WatchResource {
  readonly type: 'watchResource';
  readonly resource: string;
  /** The `mark` inherited by the agent's processes and their descendants. */
  readonly mark: number;
  /** The agent's path. A process that is running it is a background job of the agent, not part of the service. */
  readonly program: string;
  /** The resource's parameter values. Any that name a local IP address or mount are treated as part of the resource. */
  readonly values: readonly string[];
  /** The systemd unit that may be, or may run, the resource. */
  readonly unit?: string;
}

/**
 * Recovery after `restore` is complete: the previous run's processes have exited and its resources have been probed.
 * The history can now be sent to the DC.
 */
export interface Ready {
  readonly type: 'ready';
  readonly history: readonly ResourceHistory[];
  /** The history omits resources that must be probed again. */
  readonly isPartial?: true;
}

/** An invalid input. It is counted and logged, and has no other effect. */
export interface Rejected {
  readonly type: 'rejected';
  readonly subsystem: 'lrm';
  readonly reason: string;
}

export type LrmEffect =
  | StartProcess
  | KillProcess
  | StartTimer
  | StopTimer
  | OperationPending
  | OperationEnded
  | OperationCancelled
  | HistoryForgotten
  | SaveHistory
  | ReadSecrets
  | AskDevice
  | AskConnection
  | WatchResource
  /** A monitor has failed and is being repeated. This is only logged. */
  | { readonly type: 'confirmingFailure'; readonly resource: string; readonly text: string }
  | Ready
  | Rejected;

/**
 * The request that activated a resource on this node. While the resource may be running, every operation except start
 * and reload uses its parameters.
 */
export interface StartedWith {
  /** The start request or, if no start is known, the probe that found the resource. */
  readonly request: Execute;
  /** The values of the resource's secrets at that time. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** The resource was found running and has been monitored since, so it is treated as if it had been started here. */
  readonly isTakenOver?: true;
  /**
   * Set once the start has succeeded: the range of call ids issued on this node during the start. Resources started
   * later may depend on this one.
   */
  readonly calls?: string;
  /** A health check that was configured after the start, and has passed since. */
  readonly passedCheck?: string;
  /** The timeout with which it has passed. */
  readonly passedTimeoutMs?: number;
  /** The service is running, but its health check has not passed since the start. Further failures do not count. */
  readonly isUnhealthy?: true;
}

/**
 * A resource's saved state, kept until the machine reboots. Plain JSON. It contains parameters and secrets, so the file
 * is readable only by root and lives in a memory-backed directory.
 */
export interface SavedResource {
  readonly resource: string;
  readonly agent: AgentName;
  readonly records: readonly OperationRecord[];
  readonly recurring: readonly Execute[];
  readonly startedWith?: StartedWith;
  /** An incoming migration, and the wall-clock time until which the resource may still arrive. */
  readonly arriving?: { readonly request: Execute; readonly until: Epoch };
  /** The operation in progress and its process, if any. */
  readonly inFlight?: { readonly request: Execute; readonly processId: string; readonly callId: number };
  /** The highest call id issued so far on this node. */
  readonly callId: number;
  /** The mark that identifies the resource's processes. */
  readonly mark?: number;
  readonly usualStartMs?: number;
}

/** A resource whose health check keeps failing. */
export interface FailingInstance {
  readonly resource: string;
  readonly since: Epoch;
  /** The check got no response, as opposed to a wrong one. */
  readonly hasTimedOut: boolean;
}

/** The local resource manager's constructor options. */
export interface LrmOptions {
  readonly node: string;
  readonly nodeId: string;
  /** The agent search paths. `firstExisting` lets the host check which of several files exists. */
  readonly places: AgentPlaces;
  readonly firstExisting: FirstExisting;
  /** Returns a value that changes with the file, so that an updated agent's metadata is read again. */
  readonly fileVersion?: ((path: string) => string | undefined) | undefined;
  /** Maximum number of concurrent probes. */
  readonly probesAtOnce: number;
  /**
   * Returns the reason, if any, why an operation must not start now. Checked at the last moment, because it may have
   * been queued for long.
   */
  readonly refusalOf?: (operation: string, resource: string) => string | undefined;
  /** Whether the resource has `self-healing` in the current configuration. Absent on a remote node. */
  readonly isSelfHealing?: (resource: string) => boolean;
  /** Whether the resource is one of a clone's identical instances. Absent on a remote node. */
  readonly hasIdenticalInstances?: (resource: string) => boolean;
  /** Whether the clone's other instances fail their health check too, so that this one is left running. Absent on a remote node. */
  readonly isFailureShared?: (instance: FailingInstance) => boolean;
  /** The wall clock, for the history. */
  readonly wallClock: () => Epoch;
}
