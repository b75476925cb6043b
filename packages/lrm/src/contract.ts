/**
 * What goes into the local resource manager and what comes out: its whole surface towards the node.
 *
 * The daemon's host carries the effects out in order. `startProcess`, `killProcess` and timers are the shapes every
 * subsystem uses; the rest is ours. Process ids and timer ids of this package begin with `lrm/`.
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

/** Asks for an operation. Once if `intervalMs` is 0, else again and again until cancelled, stopped or forgotten. */
export interface Execute {
  readonly type: 'execute';
  /** The caller's name for this request; comes back in everything that is said about it. */
  readonly operationId: string;
  /** The resource's name in the history: `web`, or an instance of a clone, `web:0`. */
  readonly resource: string;
  readonly agent: AgentName;
  /** `start`, `stop`, `monitor`, `promote`, `demote`, `notify`, `migrate_to`, `migrate_from`, `reload-agent`, `reload`, … */
  readonly operation: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Of what makes it run: how long its stop may take. The status keeps it, for when the configuration knows it no more. */
  readonly stopTimeoutMs?: number;
  /** Waits so long at the head of the resource's queue, holding back what comes after it. */
  readonly startDelayMs?: number;
  /** The agent's parameters by name; a value `lrm://` stands for a secret kept on the node. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Those of the resource alone, where this operation has some of its own besides. */
  readonly resourceParameters?: Readonly<Record<string, string>>;
  /** Meta attributes by name, without `CRM_meta_`; `-` and `_` are the same. */
  readonly meta: Readonly<Record<string, string>>;
  readonly transitionKey: string;
  /** The exit code that means success: 0; 7 for a probe of what should be stopped; 8 for a promoted monitor. */
  readonly expectedExitCode: number;
  /** A recurring operation reports every run, or only runs whose result differs from the one before (the default). */
  readonly notify?: 'always' | 'changes';
  readonly featureSet?: string;
}

/** Cancels a recurring operation, or a one-time operation that has not begun. */
export interface Cancel {
  readonly type: 'cancel';
  /** Present if the caller wants an `operationCancelled` with its id. */
  readonly operationId?: string;
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
}

/** Forgets a resource: its history and recurring operations. Waits for the operation in flight. */
export interface Forget {
  readonly type: 'forget';
  readonly operationId?: string;
  readonly resource: string;
  /** Only this operation's failures (cleanup of one operation), if present. */
  readonly only?: { readonly operation: string; readonly intervalMs: number };
  /** Probes it at once where it may still run: the cluster itself probes only what is configured. */
  readonly looksAfterwards?: true;
  /** What runs is another manager's from now on: it is left alone, and not looked for any more. */
  readonly isGivenAway?: true;
}

/**
 * Another node begins to migrate a resource to this one. It may arrive at any moment from now on, also after the migration has
 * failed, and runs as it was started there, whatever is configured by then.
 */
export interface ExpectArrival {
  readonly type: 'expectArrival';
  /** The order to migrate it. */
  readonly request: Execute;
}

/** What runs here of a resource counts as failed from now on, whatever its agent says. */
export interface MarkFailed {
  readonly type: 'markFailed';
  readonly resource: string;
}

/**
 * The first input of a daemon that has run before: what its previous run had saved, and which processes of that run are still
 * there (the host recognises them by process id and start time). Until `ready` comes, no operation begins.
 */
export interface Restore {
  readonly type: 'restore';
  readonly saved: readonly SavedResource[];
  readonly survivors: readonly string[];
  /** True if the node has booted since: then nothing can be running, and all history is void. */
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

/** The fencer's answer to `askDevice`; what the fencer says under an id that begins with `lrm/` is meant for us. */
export interface DeviceAnswered {
  readonly type: 'deviceAnswered';
  readonly requestId: string;
  readonly isOk: boolean;
  readonly reason: string;
}

/** The answer to `askConnection`. Cancelled: nothing came of it, and that is no failure of the connection. */
export interface ConnectionAnswered {
  readonly type: 'connectionAnswered';
  readonly requestId: string;
  readonly result: AgentResult;
}

/** A connection that was started here is lost: it counts as stopped, since the remote node goes on, and others may reach it. */
export interface ConnectionLost {
  readonly type: 'connectionLost';
  readonly resource: string;
}

/** Whoever gave the orders does so no more: what has not begun never will. */
export interface CancelQueued {
  readonly type: 'cancelQueued';
}

/** Everything that may run here is stopped, as it was started. */
export interface StopAll {
  readonly type: 'stopAll';
}

/** The service manager's word that everything is to be stopped before the node leaves; cancels what recurs. */
export interface CancelAll {
  readonly type: 'cancelAll';
}

/**
 * Something that a resource consists of has ended or gone, as the kernel says. It fails nothing: the next monitor comes sooner,
 * and decides.
 */
export interface Hint {
  readonly type: 'hint';
  readonly resource: string;
  /** As a sentence about the past: `process nginx (1234) ended`. */
  readonly what: string;
  /** It does not wait because earlier ones were false. */
  readonly isUrgent?: true;
}

/** Agents on disk may have changed: descriptions are read again when next needed. */
export interface AgentsChanged {
  readonly type: 'agentsChanged';
}

export type LrmInput =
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
  | AgentsChanged
  | ProcessEnded
  | ProcessGone
  | TimerExpired;

/** An operation has begun; sent only for those whose meta attributes say `record_pending` (the default). */
export interface OperationPending {
  readonly type: 'operationPending';
  readonly operationId: string;
  readonly resource: string;
  readonly agent: AgentName;
  /** Status -1, exit code 193. */
  readonly record: OperationRecord;
}

/** An operation has a result. For a recurring one this comes once for its first run, then as `notify` says. */
export interface OperationEnded extends OperationResult {
  readonly type: 'operationEnded';
  /** The beginning and end of what the agent wrote: standard error if there was any, else standard output. */
  readonly output: string;
  readonly isRecurring: boolean;
}

/** A recurring operation is no more. `wasKnown` is false if there was none (which is as good). */
export interface OperationCancelled {
  readonly type: 'operationCancelled';
  readonly operationId?: string;
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly wasKnown: boolean;
  readonly removed: readonly string[];
}

/** All that was known of a resource (or the records named) is gone and belongs out of the status. */
export interface HistoryForgotten {
  readonly type: 'historyForgotten';
  readonly operationId?: string;
  readonly resource: string;
  /** Absent: all of it. */
  readonly records?: readonly string[];
}

/** To be on disk before the effects after it: what the daemon's next run needs to know of a resource; absent: delete it. */
export interface SaveHistory {
  readonly type: 'saveHistory';
  readonly resource: string;
  readonly saved?: SavedResource;
}

/** Asks the host for secrets kept beside the configuration. */
export interface ReadSecrets {
  readonly type: 'readSecrets';
  readonly id: string;
  readonly resource: string;
  readonly names: readonly string[];
}

/**
 * A resource of class stonith is started or monitored: the fencer on this node is to try the device. The node hands
 * it over as it is.
 */
export interface AskDevice {
  readonly type: 'askDevice';
  /** Begins with `lrm/`. */
  readonly requestId: string;
  readonly device: string;
  readonly action: 'monitor';
  readonly timeoutMs: number;
}

/** An operation of a connection to a remote node (`ocf:pacemaker:remote`), which no agent carries out: the node itself connects. */
export interface AskConnection {
  readonly type: 'askConnection';
  readonly requestId: string;
  /** The connection, and the remote node. */
  readonly connection: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly parameters: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** Of a guest node: what it runs in, on this node. */
  readonly container?: string;
  /** That is the container of a bundle's replica. */
  readonly isReplica?: true;
}

/**
 * A resource runs here. Whatever it consists of now is to be watched, in place of what was watched of it before; each end of
 * something is told once, as a `hint`.
 */
export interface WatchResource {
  readonly type: 'watchResource';
  readonly resource: string;
  /** The `mark` that its agent's processes had, and what they have left behind has. */
  readonly mark: number;
  /** Its agent's path: a process that runs it is a job that the agent has left in the background, and no service. */
  readonly program: string;
  /** Values of its parameters: those that are an address or a mount of this machine belong to it. */
  readonly values: readonly string[];
  /** The service manager's unit that it may be, or may be run by. */
  readonly unit?: string;
}

/** After a `restore`: the previous run's processes are gone, what it had started has been probed. The DC can have the history. */
export interface Ready {
  readonly type: 'ready';
  readonly history: readonly ResourceHistory[];
}

/** An input that makes no sense here; counted and logged, nothing else happened. */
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
  | Ready
  | Rejected;

/** What made a resource run here. As long as it may run, every operation on it but start and reload is run with this. */
export interface StartedWith {
  /** Its start; or the probe that found it, where no start is known. */
  readonly request: Execute;
  /** The values that its secrets had then. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** It was found running, and is monitored since: from then on it is as good as started here. */
  readonly isTakenOver?: true;
  /** Present once its start has succeeded: the call ids that were given on this node from its begin to its end: what began later may depend on it. */
  readonly calls?: string;
}

/**
 * What is kept of a resource until the machine boots. It holds parameters and secrets: the file belongs to root alone, in
 * a folder that is in memory. Plain JSON.
 */
export interface SavedResource {
  readonly resource: string;
  readonly agent: AgentName;
  readonly records: readonly OperationRecord[];
  readonly recurring: readonly Execute[];
  readonly startedWith?: StartedWith;
  /** In its place in files of 0.1.0: the last one-time operation that could have made it run. */
  readonly lastActive?: Execute;
  /** A migration to this node, and until when by the wall clock what it brings may arrive. */
  readonly arriving?: { readonly request: Execute; readonly until: Epoch };
  /** The operation in flight and its process, if any. */
  readonly inFlight?: { readonly request: Execute; readonly processId: string; readonly callId: number };
  /** The highest call id given so far on this node. */
  readonly callId: number;
  /** What its processes are recognised by; absent in files of 0.1.0. */
  readonly mark?: number;
}

/** What the local resource manager is told when it is made. */
export interface LrmOptions {
  readonly node: string;
  readonly nodeId: string;
  /** Where agents are, and the host's word on which of several files exists first. */
  readonly places: AgentPlaces;
  readonly firstExisting: FirstExisting;
  /** More probes than this do not run at the same time. */
  readonly probesAtOnce: number;
  /** Why an operation may not begin now; undefined if it may. It may have waited long since it was ordered. */
  readonly refusalOf?: (operation: string) => string | undefined;
  /** Wall clock, for history. */
  readonly wallClock: () => Epoch;
}
