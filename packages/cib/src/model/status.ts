/** The part of the CIB that the cluster writes: the state of nodes, the operation history, and tickets. */
import type { CopyRecord } from '@systole/ra/copy-record';
import type { AttributeSet } from './attributes.ts';
import type { AgentName } from './resources.ts';

export interface Status {
  readonly nodes: readonly NodeState[];
  readonly tickets: readonly TicketState[];
  /** Present if any procedure is in progress (`turn.ts`). Procedures are stored on disk, and not exported as XML. */
  readonly procedure?: Procedure;
  /** The other procedures that are in progress, by run id. Never empty. */
  readonly concurrent?: Readonly<Record<string, Procedure>>;
  /** The last outcome of each service and node (`outcomes.ts`). Never empty. */
  readonly outcomes?: readonly ProcedureOutcome[];
  /** The records of the scheduled jobs, by primitive. They are stored on disk, and not exported as XML. */
  readonly jobs?: Readonly<Record<string, JobRecord>>;
  /**
   * Which copies of each replicated database or volume are current, by primitive or by `volume:NAME`. The records are stored on disk, and are not
   * exported as XML. Read them with `copyRecordOf`.
   */
  readonly copies?: Readonly<Record<string, CopyRecord>>;
  /** What was unmanaged in the DC's last plan. Absent if nothing was. It is stored on disk, and not exported as XML. */
  readonly unmanaged?: Unmanaged;
}

/** What the cluster leaves to the operator, by any setting or rule. Both lists are sorted. */
export interface Unmanaged {
  /** The IDs of the primitives that are unmanaged or in maintenance, or that run on a node in maintenance. */
  readonly resources: readonly string[];
  /** The names of the nodes in maintenance. */
  readonly nodes: readonly string[];
}

/** Times are seconds since the Unix epoch. */
export interface JobRecord {
  /** The schedule and the time zone that `next` was planned with. */
  readonly schedule?: string;
  readonly timeZone?: string;
  readonly plannedAt?: number;
  /** The earliest due time that no run has claimed. */
  readonly next?: number;
  /** The user who has asked for a run that has not begun yet. */
  readonly requestedBy?: string;
  readonly lastSuccessAt?: number;
  /** The latest runs, newest first. Only the first can be in progress. */
  readonly runs: readonly JobRun[];
}

export interface JobRun {
  readonly id: string;
  readonly node: string;
  readonly trigger: 'schedule' | 'request' | 'repeat' | 'timer';
  /** The due time that it has claimed. */
  readonly due?: number;
  /** Who has asked for it. */
  readonly user?: string;
  /** Identifies the node's boot while the run is in progress. */
  readonly boot?: string;
  readonly startedAt: number;
  readonly endedAt?: number;
  /** Absent while it is in progress. An interrupted run may have done any part of its work. Only a timer unit has missed runs. */
  readonly result?: 'succeeded' | 'failed' | 'timedOut' | 'interrupted' | 'missed';
  readonly cause?: string;
  /** Only for feature set 16, whose members store the end of a run's output. The others delete it. */
  readonly output?: string;
  /** A cleanup has acknowledged its failure. */
  readonly isDismissed?: true;
}

/** How a procedure has ended. It contains no secrets and no logs. Times are seconds since the Unix epoch. */
export interface ProcedureOutcome extends Pick<
  Procedure,
  'runId' | 'kind' | 'holder' | 'user' | 'command' | 'startedAt'
> {
  /** `service:NAME` or `node:NAME`. */
  readonly id: string;
  /** Present for the procedure of a service. */
  readonly service?: string;
  /** Present for any other procedure. */
  readonly node?: string;
  readonly endedAt: number;
  /** `failed` and `abandoned` may have left some of the changes in place. `cancelled` has undone what can be undone. */
  readonly result: 'succeeded' | 'rolledBack' | 'failed' | 'cancelled' | 'abandoned';
  readonly cause?: string;
  /** Identifies the cause for programs. */
  readonly reasonCode?: string;
  /** The node on which a resource has failed. */
  readonly failedOn?: string;
  /** No command was watching when the procedure ended. */
  readonly isUnreported?: true;
}

/** A disruptive procedure of a node or a service. Times are seconds since the Unix epoch. */
export interface Procedure {
  /** Identifies the run that has the turn. A run that resumes the procedure replaces it. */
  readonly runId: string;
  /** `add`, `replace`, `remove`, `reboot`, … */
  readonly kind: string;
  /** The node that the procedure acts on. */
  readonly node: string;
  /** The node on which the command runs. */
  readonly holder: string;
  readonly user: string;
  /** The command that resumes the procedure, without `systole`. */
  readonly command: string;
  readonly startedAt: number;
  /** The current step, such as `moving resources off n2`. */
  readonly step: string;
  /** When the step should have ended. After that, the procedure is reported as stalled. It keeps the turn. */
  readonly deadline?: number;
  /** Why the procedure has stopped. It keeps the turn until it is resumed or cancelled. */
  readonly failure?: string;
  /** The procedure put the node in standby. Cancelling it brings the node online again. */
  readonly restoresOnline?: true;
  /** The votes that the procedure took from the node. Cancelling it gives them back. */
  readonly restoresVotes?: number;
  /** Whatever else the procedure needs to resume. */
  readonly data?: Readonly<Record<string, string>>;
}

/**
 * The last known state of a node. `inCluster`, `controller`, `join` and `expected` are kept as text, because Pacemaker
 * versions write them differently (`true`, or a Unix timestamp) and the reader interprets them.
 */
export interface NodeState {
  /** Empty if an imported document had no id. Such an entry belongs to no node. */
  readonly id: string;
  readonly name?: string;
  /** `in_ccm`: the node is in the cluster membership. */
  readonly inCluster?: string;
  /** `crmd`: the node's controller is online. */
  readonly controller?: string;
  /** `join`: the node's join state with the DC: `down`, `pending`, `member` or `banned`. */
  readonly join?: string;
  /** The expected join state: `member`, or `down` after a clean shutdown. */
  readonly expected?: string;
  /** A remote or guest node. */
  readonly isRemote?: boolean;
  /** For a remote node: it has been fenced since it was last connected (a Unix timestamp, or `1`). */
  readonly wasFenced?: string;
  /** For a remote node: it is in maintenance. */
  readonly inMaintenance?: string;
  /** All other attributes of the element, by their XML names. Kept for export. */
  readonly other?: Readonly<Record<string, string>>;
  /** Attributes that last until the node leaves the cluster. */
  readonly transientAttributes: readonly AttributeSet[];
  /**
   * Capacities that last until the node leaves the cluster. Pacemaker does not write them, but documents can contain
   * them.
   */
  readonly transientUtilization?: readonly AttributeSet[];
  readonly history: readonly ResourceHistory[];
}

/** The latest operation of each kind for one resource or instance on one node. */
export interface ResourceHistory {
  readonly id: string;
  readonly agent: Partial<AgentName>;
  /** The resource that this one runs inside. */
  readonly container?: string;
  /** `shutdown-lock`: when the resource was locked to the node, in seconds since the Unix epoch. */
  readonly shutdownLock?: string;
  readonly operations: readonly OperationRecord[];
}

/**
 * A completed or pending operation. Fields correspond to Pacemaker's `lrm_rsc_op` attributes; digests are hexadecimal
 * MD5.
 */
export interface OperationRecord {
  /** `RESOURCE_last_0`, `RESOURCE_last_failure_0`, `RESOURCE_monitor_10000`, … */
  readonly id: string;
  /** `RESOURCE_OPERATION_INTERVAL`. */
  readonly key?: string;
  readonly operation: string;
  readonly intervalMs: number;
  /** The sequence number of the result on its node; -1 while pending. */
  readonly callId: number;
  /** OCF exit code; 193 (unknown) while pending. */
  readonly exitCode: number;
  /** The execution status: -1 pending, 0 done, 1 cancelled, 2 timed out, and so on. */
  readonly status: number;
  readonly exitReason?: string;
  /** The transition key is `ACTION:TRANSITION:EXPECTED:ID`; the transition magic is `STATUS:EXIT;KEY`. */
  readonly transitionKey?: string;
  readonly transitionMagic?: string;
  readonly onNode?: string;
  /** Seconds since the Unix epoch. */
  readonly lastChange?: number;
  readonly lastRun?: number;
  readonly execMs?: number;
  readonly queueMs?: number;
  readonly featureSet?: string;
  readonly digest?: string;
  readonly restartDigest?: string;
  /** The parameters that require a restart when changed, separated by spaces and with a space at each end. */
  readonly forceRestart?: string;
  readonly secureDigest?: string;
  readonly secureParameters?: string;
  readonly migrateSource?: string;
  readonly migrateTarget?: string;
  /** On a `migrate_to` record: the target has since reported the resource's state. */
  readonly isClosed?: true;
  readonly reportedBy?: string;
  /** All other attributes of the element, by their XML names. Kept for export. */
  readonly other?: Readonly<Record<string, string>>;
}

/** The result of an operation on a node, with the changes that it makes to the node's history. */
export interface OperationResult {
  /** The id under which the operation was requested. */
  readonly operationId: string;
  /** The resource's name in the operation history. */
  readonly resource: string;
  readonly agent: AgentName;
  /** The record for the status section. Cancelled and notify operations have one too, but it is not stored. */
  readonly record: OperationRecord;
  /** Further records that this result changes, such as `RESOURCE_last_failure_0`. */
  readonly alsoChanged: readonly OperationRecord[];
  /** Ids of the records that this result removes, such as the monitors cancelled by a stop. */
  readonly removed: readonly string[];
  /** False if the exit code is not the expected one or the agent could not be run to completion. */
  readonly hasSucceeded: boolean;
  readonly expectedExitCode: number;
}

/**
 * A key in a record's `other` attributes: the stop timeout in milliseconds, as configured when the resource started.
 */
export const stopTimeoutName = 'stop-timeout';

/** A key in a record's `other` attributes, and in its action's meta attributes: the resource was stateless at the time. */
export const statelessName = 'stateless';

/**
 * A key in a start record's `other` attributes: its call id and the node's highest call id when it completed, such as
 * `5-9`.
 */
export const startCallsName = 'start-calls';

/** A key in the `other` attributes of a reload's record, whose operation is `start`, `promote` or `monitor`. */
export const reloadName = 'is-reload';

export const isReloadRecord = ({ other }: OperationRecord): boolean => other?.[reloadName] !== undefined;

/** A key in the `other` attributes of a recurring operation's failure record, which outlives it: the operation was cancelled since. */
export const cancelledName = 'is-cancelled';

/** A meta attribute of a monitor that the cluster has added for the promoted role. */
export const impliedMonitorName = 'implied';

/** A key in the `other` attributes of a guest connection's record: the resource that the guest node runs in. */
export const machineName = 'guest-machine';

/**
 * The state of a ticket at this site. `lastGranted` is in seconds since the Unix epoch; `other` holds all further
 * attributes.
 */
export interface TicketState {
  readonly id: string;
  readonly isGranted?: boolean;
  readonly isStandby?: boolean;
  readonly lastGranted?: string;
  readonly other?: Readonly<Record<string, string>>;
}
