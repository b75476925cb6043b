/** The response to `GET /v1/status`, in the format `systole-status/1`. Fields may be added but never removed. */
import type { JobRow } from './jobs.ts';
import type { InstanceReachability, Procedure, Replication, ServicePart } from '@systole/cib';
import type { AvailabilityRecord, Period } from './availability.ts';
import type { BackupRow } from './backups.ts';
import type { ConsoleNotice } from './console-notice.ts';
import type { Incident } from './incident.ts';
import type { InputRow, StoredInput } from './inputs.ts';
import type { DirectorReport } from './load-balancers.ts';
import type { ReplicationLogin } from './replication-login.ts';
import type { ResourceLog } from './resource-logs.ts';
import type { ReloadResult } from './service-reload.ts';
import type { CertificateRow, VersionPart, VersionRow } from './service-versions.ts';
import type { ServiceRow } from './service-rows.ts';
import type { ServiceSurvey } from './service-survey.ts';
import type { StandbyReport } from './standby-checks.ts';
import type { StatusFinding } from './status-finding.ts';
import type { TakeoverFacts } from './takeover.ts';

export interface StatusReport {
  readonly format: 'systole-status/1';
  readonly cluster: string;
  /** The node that produced the report. */
  readonly node: string;
  /** The version of that node's daemon. */
  readonly version?: string;
  /** The time zone in which this node evaluates rule dates without an offset. */
  readonly timeZone?: string;
  /** The designated controller. Absent while none is known. */
  readonly dc?: string;
  readonly quorate: boolean;
  readonly quorum: QuorumReport;
  /** The CIB version, for example `0.12.3`. */
  readonly cibVersion: string;
  readonly nodes: readonly NodeRow[];
  readonly resources: readonly ResourceRow[];
  /** The resources, grouped into services. */
  readonly services?: readonly ServiceRow[];
  /** Live migrations in progress. Absent if there are none. `orderedBy` is the DC that started the migration. */
  readonly moving?: readonly {
    readonly resource: string;
    readonly from: string;
    readonly to: string;
    readonly orderedBy?: string;
  }[];
  /** Cluster-wide modes that restrict normal operation. */
  readonly modes?: readonly ('maintenance' | 'stop-all')[];
  readonly transition: TransitionReport;
  /** The last 20 fencing operations, newest first. */
  readonly fencing: readonly FencingRow[];
  /** Fail counts above 0. */
  readonly failures: readonly FailureRow[];
  /** Nodes that are shutting down will take quorum with them, and wait until these resources have stopped. */
  readonly quorumEnding?: {
    readonly leaving: readonly string[];
    readonly stops: readonly { readonly resource: string; readonly node: string }[];
  };
  /** The self-fencing state of the reporting node. Absent if it has neither a watchdog nor fencing disks. */
  readonly selfFencing?: SelfFencingReport;
  /**
   * Resources that were found active on several nodes at once. Listed until acknowledged with `cleanup`. Times are
   * seconds since the Unix epoch.
   */
  readonly ranTwice?: readonly {
    readonly resource: string;
    readonly nodes: readonly string[];
    readonly at: number;
    /** The resource is an IP address or allows duplicates. It is listed for an hour. */
    readonly isHarmless?: true;
    /** Set if the extra copies were started outside the cluster. Lists what is known about who started them. */
    readonly externalStarts?: readonly string[];
  }[];
  /** Resources whose monitor reports that they work, but are degraded (exit code 190 or 191). */
  readonly degraded?: readonly {
    readonly resource: string;
    readonly node: string;
    readonly reason: string;
    /**
     * Set if the cause is its health check. `failing`: the resource is recovered unless the check passes soon.
     * `unhealthy`: recovery has not helped, and the resource is left running.
     */
    readonly healthCheck?: 'failing' | 'unhealthy';
    /** Identifies the reason for programs, such as `check-timed-out`. */
    readonly reasonCode?: string;
    /** For `failing`: since when, in milliseconds since the Unix epoch by that node's clock. */
    readonly since?: number;
  }[];
  /** Resources that are blocked on a node that was not fenced, because fencing would not help. */
  readonly withheldFencing?: readonly { readonly resource: string; readonly node: string; readonly reason: string }[];
  /**
   * Changes made in another partition that were superseded when the partitions merged. Listed until the next change.
   * Restoring `epoch` brings them back.
   */
  readonly gaveWay?: { readonly epoch: number; readonly what: string };
  /**
   * Alert recipients to which the reporting node has failed to deliver several times in a row. Absent if there are
   * none.
   */
  readonly alertFailures?: readonly AlertFailureRow[];
  /** DLM lockspaces, used by cluster file systems and shared volume groups. Absent if there are none. */
  readonly lockspaces?: readonly LockspaceRow[];
  /**
   * DRBD devices with outdated replicas, according to the constraints that DRBD's handlers have created. Absent if
   * there are none.
   */
  readonly outdatedCopies?: readonly OutdatedCopies[];
  /** The published files and deployed releases on each online member that can run their service. */
  readonly versions?: readonly VersionRow[];
  /** The TLS certificates that the running instances of services present. */
  readonly certificates?: readonly CertificateRow[];
  /** The scheduled jobs and timer units, with their latest runs. Absent if there are none. */
  readonly jobs?: readonly JobRow[];
  /** The services that have backups. Absent if there are none. */
  readonly backups?: readonly BackupRow[];
  /** The clones that restart one node at a time. Absent if there are none. */
  readonly hotStandbys?: readonly string[];
  /** Those among them that have outdated instances. Absent if there are none. */
  readonly rollingRestarts?: readonly RollingRestart[];
  /** The latest stops that ended in a kill, oldest first, from this node's log. Absent if there are none, or if read access is restricted. */
  readonly forcedStops?: readonly ForcedStop[];
  /** The hot standbys that are missing an instance, or could not start one. Absent if there are none. */
  readonly impairedStandbys?: readonly ImpairedStandby[];
  /** The verdicts of the client probes. Absent if there are none. */
  readonly reachability?: readonly ReachabilityRow[];
  /** A disruptive procedure that is in progress, such as the removal of a node. */
  readonly procedure?: Procedure;
  /** The other procedures that are in progress, by run id. They change unrelated services, or add or remove one during the procedure of a node. */
  readonly concurrent?: Readonly<Record<string, Procedure>>;
  /** Always true: procedures of unrelated services need not take turns. */
  readonly mayRunProceduresConcurrently?: boolean;
  /** Why configuration changes cannot be committed at the moment. Absent if they can. */
  readonly changesRefused?: string;
  /** The multi-site state as seen by the reporting node. Absent if no other sites are configured. */
  readonly site?: SiteReport;
  /** Configuration errors and warnings. */
  readonly messages: readonly { readonly level: 'error' | 'warning'; readonly text: string }[];
  /** Set if the report has been filtered by the caller's ACL roles. */
  readonly isPartial?: true;
  /** All findings, most severe first. */
  readonly troubles?: readonly StatusFinding[];
  /** The findings, grouped by cause, most severe first. */
  readonly incidents?: readonly Incident[];
}

export interface UncleanReboot {
  /** When the node was last known to run before it, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** Absent if the node could not record it, as after a power failure. */
  readonly cause?: string;
}

export interface SiteReport {
  readonly name: string;
  /** Whether this node currently represents the site. */
  readonly isActing: boolean;
  /**
   * The other voters, and how long ago this node last heard from each. They send messages only while a ticket is
   * leased.
   */
  readonly voters: readonly { readonly name: string; readonly heardMsAgo?: number }[];
  /**
   * The tickets that this site holds and the voters that granted them. Known only to the node that represents the site.
   */
  readonly tickets: readonly {
    readonly id: string;
    readonly lentBy: readonly string[];
    readonly missing: readonly string[];
    readonly leftMs: number;
  }[];
}

/** The result of a test notification for one recipient. */
export interface AlertTestRow {
  readonly alert: string;
  readonly recipient: string;
  readonly isOk: boolean;
  readonly durationMs: number;
  readonly problem?: string;
}

/** A DLM lockspace. `waitsFor` says what is blocking a membership change or lock requests, and `forMs` for how long. */
export interface LockspaceRow {
  readonly name: string;
  readonly members: readonly string[];
  readonly waitsFor?: {
    /**
     * `proof`: the nodes must be fenced or return. `stop`: their kernels must stop locking. `report`: their daemons
     * must report their state.
     */
    readonly what: 'proof' | 'quorum' | 'stop' | 'report';
    readonly nodes: readonly string[];
    readonly forMs: number;
  };
}

/** `current` lists the nodes with up-to-date data. The resource can be promoted only there. */
export interface OutdatedCopies {
  readonly resource: string;
  readonly current: readonly string[];
  readonly constraint: string;
}

/** A change or a restart that the cluster applies to a hot standby, one node at a time. */
export interface ForcedStop {
  readonly resource: string;
  readonly node: string;
  /** In milliseconds since the Unix epoch. */
  readonly at: number;
  readonly reason: string;
}

export interface RollingRestart {
  readonly resource: string;
  /** With `noQuorum` and `lastInstance`, it continues by itself when the missing nodes return, and with `neededServiceDown` when that service is running. */
  readonly state: 'running' | 'stalled' | 'noQuorum' | 'lastInstance' | 'neededServiceDown';
  /** It comes from `resource restart`, and not from a changed definition. */
  readonly isRequested: boolean;
  /** The nodes that have the change, including those where it has failed. */
  readonly updated: readonly string[];
  /** The nodes that do not have it yet, in the order of their turns. */
  readonly outdated: readonly string[];
  readonly failed: readonly string[];
  /** Why it has stalled. `reason` and `node` are those of the first cause, and `text` describes all. */
  readonly stall?: {
    readonly reason: 'failed' | 'unreachable' | 'standbyCheck';
    readonly node: string;
    readonly text: string;
  };
}

/** `hasAddress`: the node has one of the service's floating addresses. */
export type ReachabilityRow = InstanceReachability & { readonly hasAddress?: true };

export interface ImpairedStandby {
  readonly resource: string;
  /** The services that it needs, and that are down. No instance can start until they are running. */
  readonly waitsFor: readonly string[];
  /** The nodes that could run an instance, and have none. */
  readonly missing: readonly string[];
}

export interface AlertFailureRow {
  readonly alert: string;
  /** Empty if the alert has no recipients. */
  readonly recipient: string;
  readonly count: number;
  /** Time of the last attempt, in milliseconds since the Unix epoch. */
  readonly at: number;
  readonly problem: string;
}

export interface SelfFencingReport {
  /** `countdownS` is the watchdog's timeout in seconds, if the driver reports it. With `hasNoWayOut`, it cannot be disarmed. */
  readonly watchdog?: { readonly device: string; readonly countdownS?: number; readonly hasNoWayOut?: true };
  /** Why the configured watchdog device is missing. The node then runs only stateless resources. */
  readonly watchdogProblem?: string;
  readonly disks: readonly DiskRow[];
}

/** A shared disk through which the node can be fenced. */
export interface DiskRow {
  readonly disk: string;
  /** Whether the disk was read recently. */
  readonly isSeen: boolean;
  /**
   * Whether the node's watchdog is recorded on the disk. Only then does a message on the disk count as successful
   * fencing.
   */
  readonly isArmed: boolean;
  readonly times?: { readonly watchdogS: number; readonly msgwaitS: number };
  readonly problem?: string;
}

export interface QuorumReport {
  /**
   * `held`: this partition may run resources. `uncertain`: it temporarily starts nothing. `lost`: it must not run
   * resources.
   */
  readonly state: 'held' | 'uncertain' | 'lost' | 'unknown';
  readonly reason: string;
  /** Present if members have lost their configuration and none has a copy. Explains the consequences and what to do. */
  readonly loss?: string;
  /** Whether two-node mode is on, in which either node has quorum alone. */
  readonly isTwoNode?: boolean;
  /**
   * The quorum device. `hasVoted` says whether it votes for this partition. A witness is consulted only when its vote
   * is needed.
   */
  readonly device?: {
    readonly kind: 'arbiter' | 'disk' | 'http';
    readonly hasVoted: boolean;
    /** Set while a witness cannot vote, because the lease of a node that failed has not expired yet. */
    readonly hasOldLease?: true;
    /** Why each of these members could not get its vote. */
    readonly problems?: readonly { readonly node: string; readonly problem: string }[];
  };
  /** Warnings about settings that are allowed but risky, one sentence each. */
  readonly warnings?: readonly string[];
}

export interface NodeRow {
  readonly name: string;
  readonly kind: 'member' | 'remote' | 'guest';
  /** For a guest node, the resource that runs its virtual machine. */
  readonly machine?: string;
  readonly state: 'online' | 'offline' | 'pending';
  readonly unclean?: true;
  /** Time left until a lost node is fenced. The `fencing-grace` period lets a paused node return. */
  readonly graceLeftMs?: number;
  readonly standby?: true;
  /** Set if the node is in standby because an operation with `on-fail=standby` failed on it. */
  readonly standbyByFailure?: true;
  readonly maintenance?: true;
  readonly health?: 'yellow' | 'red';
  /** Why the node cannot store configuration changes, such as a full or failing disk. */
  readonly diskProblem?: string;
  /** The problem with the node's state disk. Absent while the disk is healthy. */
  readonly disk?: { readonly state: 'slow' | 'hung' | 'failed' | 'full'; readonly description: string };
  /** Set if the state disk still works, but is nearly full. */
  readonly lowDiskSpace?: string;
  /** Why the node cannot track the links of its floating addresses, such as a full `/run`. */
  readonly linkTrackingProblem?: string;
  /** A directory for runtime files, usually under `/run`, whose file system has no space or inodes left. */
  readonly fullRunDirectory?: string;
  /** The host names that the node cannot resolve, each with its error. */
  readonly dnsProblem?: string;
  /** The versions of the node's daemon and of its installed package. Absent if they are the same. */
  readonly pendingRestart?: { readonly running: string; readonly installed: string };
  /** The daemon's unit and managed units, if they run a program or library that an update has replaced. */
  readonly outdatedUnits?: readonly string[];
  /** Ways in which systemd on this node undermines the cluster's control of a service. */
  readonly unitHazards?: readonly UnitHazard[];
  /** An installed update requires a reboot. */
  readonly isRebootRequired?: true;
  /** The latest period in which its state disk did not respond. */
  readonly diskStall?: Period;
  /** Its latest reboot without a shutdown, until `stonith cleanup` dismisses it. */
  readonly uncleanReboot?: UncleanReboot;
  /** Why the node's watchdog is unreliable although `fencing-watchdog-timeout` depends on it. */
  readonly watchdogProblem?: string;
  /** The node's configured watchdog device does not exist, so it runs only stateless resources. */
  readonly isWatchdogMissing?: true;
  /** Remaining quarantine of a running node that was lost too often. */
  readonly keptOutMs?: number;
  /** Set if the node is running in a quorate partition that currently refuses to admit the reporting node. */
  readonly keepsOut?: true;
  /**
   * Set if the node is running but is refused: its release is too old to support remote nodes, or is newer and
   * incompatible.
   */
  readonly release?: 'earlier' | 'later';
  /** The address of another machine that claims this node's name and is being refused. */
  readonly claimedFrom?: string;
  readonly isDc: boolean;
  /** Why an offline node is unclean: it was lost, was never seen, or left with resources still running. */
  readonly uncleanReason?: string;
}

export type { ServicePart };

export interface ResourceRow {
  /** The resource's name, with an instance number only for unique clone instances. Same as `rsc`. */
  readonly id: string;
  readonly rsc: string;
  /** `Started`, `Stopped`, `Promoted`, `Unpromoted`, `Starting`, … */
  readonly role: string;
  readonly nodes: readonly string[];
  readonly managed: boolean;
  readonly failed: boolean;
  /** Unusual conditions: `failed`, `disabled`, `blocked`, `unmanaged`, … */
  readonly flags: readonly string[];
  /** `class:provider:type`. */
  readonly agent?: string;
  /** The group, clone or bundle that contains the resource. */
  readonly within?: string;
  /** Absent for a hand-written resource, and if the caller may read only part of the configuration. */
  readonly partOf?: ServicePart;
  /** For a member of a cloned group, the group. */
  readonly group?: string;
  /** For a bundle replica, its container and IP address resources, which have no rows of their own. */
  readonly parts?: readonly string[];
  /** For a bundle replica, the primitive that runs inside it, on the guest node named after the replica. */
  readonly inside?: string;
  /**
   * For a stopped resource, the ticket that it requires. The flag `awaits-ticket` means that this site is not supposed
   * to hold the ticket now.
   */
  readonly ticket?: string;
  /** For a resource with the flag `outside-time-rule`, the location constraint that keeps it stopped at this time. */
  readonly timeRule?: string;
  /**
   * Present if the resource is thought to be running, but nothing shows that it still is: its remote or guest node is `disconnected`, or
   * it is `unmonitored`. Its last result counts until `since`, in milliseconds since the Unix epoch.
   */
  readonly unverified?: { readonly cause: 'disconnected' | 'unmonitored'; readonly since: number };
  /** Set on an unpromoted instance if none is meant to be promoted, for example at a passive site. */
  readonly isPassive?: true;
  /** For a running, unpromoted instance whose agent reports it, and for both copies of a replicated volume. */
  readonly replication?: Replication;
  /** The state of the primitive, over all its instances. */
  readonly serviceState?: 'up' | 'unknown' | 'crash-loop' | 'changing' | 'no-primary' | 'down' | 'unwanted';
  /** For a service that is not up, the probes that failed. They have no fail count. */
  readonly failedProbes?: readonly { readonly node: string; readonly reason: string }[];
}

export interface TransitionReport {
  /** `idle`: the last transition left nothing to do, and nothing has changed since. */
  readonly state: 'idle' | 'busy';
  /** The state of this node's controller: `dc.scheduling`, `following`, … */
  readonly controller: string;
  readonly id?: string;
  readonly done?: number;
  readonly pending?: number;
  /** Actions in progress, as reported by the DC. */
  readonly running?: readonly RunningAction[];
  /** Why the DC is starting no actions, and until when, in milliseconds since the Unix epoch. */
  readonly waitsFor?: { readonly reason: string; readonly until: number };
  /**
   * Actions that have not started, as the DC reported them within the last second or two. At most 50; absent if there
   * are none.
   */
  readonly waiting?: readonly WaitingAction[];
  /** Number of waiting actions beyond those listed. */
  readonly waitingUnlisted?: number;
  /**
   * All running and waiting actions, and the restarts, moves and relocations in progress. Resources that are not listed
   * have settled. Absent while the cluster is idle or has to plan again, and if there are too many.
   */
  readonly remaining?: readonly WaitingAction[];
  /** Set if the cluster is busy only with starting services that are down after a failure. */
  readonly isOnlyRecovering?: true;
}

/**
 * An action that waits for an operation in flight (`waitsFor`), or for a concurrency limit or `transition-delay`
 * (`cause`).
 */
export interface WaitingAction extends RunningAction {
  readonly waitsFor?: RunningAction;
  readonly cause?: 'limit' | 'transition-delay';
}

export interface RunningAction {
  /** `start`, `monitor`, `reboot`, … */
  readonly operation: string;
  readonly resource?: string;
  readonly node?: string;
}

export interface FencingRow {
  readonly id: string;
  readonly target: string;
  readonly action: string;
  readonly state: string;
  readonly devices: readonly string[];
  readonly originator: string;
  readonly client: string;
  /** Milliseconds since the Unix epoch. */
  readonly startedAt: number;
  readonly endedAt?: number;
  /** For a pending operation, the time at which its delay ends. */
  readonly actsFrom?: number;
  readonly reason: string;
  /**
   * Why the cluster requested the fencing, for example `the stop of db failed: timed out`. Absent if a user requested
   * it or the reason is no longer known.
   */
  readonly cause?: string;
  readonly outcome?: string;
  /** Attempts that failed before one succeeded, one sentence each. */
  readonly setbacks?: readonly string[];
}

export interface FailureRow {
  readonly resource: string;
  readonly node: string;
  readonly operation: string;
  readonly intervalMs: number;
  /** `1000000` is INFINITY. */
  readonly count: number;
  /** Time of the last failure, in seconds since the Unix epoch. 0 if unknown. */
  readonly last: number;
  /** The result of the last failure: `not running`, `timed out`, `error (port 80 is in use)`. */
  readonly reason?: string;
  /** The same result for programs: the OCF exit code, the execution status and the agent's exit reason. */
  readonly result?: {
    readonly exitCode: number;
    readonly status: number;
    readonly exitReason?: string;
    readonly reasonCode?: string;
  };
  /** Self-healing handles this failure, so it needs no cleanup. */
  readonly isSelfHealing?: true;
  /** When the resource, which is running nowhere, is next tried on any node, in seconds since the Unix epoch. */
  readonly nextAttempt?: number;
}

/** An event, as it appears in the log and the event stream. */
export interface EventRow {
  /** Sequence number among this daemon's events. */
  readonly number: number;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
  readonly level: 'error' | 'warn' | 'info' | 'debug';
  readonly subsystem: string;
  /** Stable event name: `node.lost`, `dc.elected`, `resource.failed`, … */
  readonly event: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** A transition that the queried node ran as DC. Times are seconds since the Unix epoch. */
export interface TransitionRow {
  readonly id: string;
  readonly number: number;
  readonly startedAt: number;
  readonly endedAt?: number;
  readonly cause: string;
  readonly actions: number;
  readonly outcome?: string;
  readonly reason?: string;
  readonly done?: number;
  readonly failed?: number;
  readonly skipped?: number;
}

/** The response to `GET /v1/keys`: ids and fingerprints of this node's cluster keys, never the keys themselves. */
export interface KeyReport {
  readonly keys: readonly { readonly id: number; readonly print: string }[];
  /** The id of the key that this node encrypts with. */
  readonly primary: number;
  /** The key rotation in progress, if any. */
  readonly rotation?: { readonly to: number; readonly print: string; readonly without: readonly string[] };
  /** Each member's progress in the rotation. */
  readonly members: readonly { readonly node: string; readonly stage: 'before' | 'added' | 'primary' | 'done' }[];
  readonly waitingFor: readonly string[];
  /** A description of what the rotation is waiting for. */
  readonly waiting?: string;
}

/** The response to `GET /v1/network`: the link and timing settings in effect. */
export interface NetworkReport {
  readonly links: readonly {
    readonly id: number;
    readonly mode: string;
    readonly priority: number;
    readonly mtu: number;
    readonly family?: 4 | 6;
    /** This node's address on the link. */
    readonly host?: string;
    readonly port?: number;
    /** The multicast group. */
    readonly group?: string;
    /** The configured unicast addresses, by node ID. */
    readonly peers?: readonly {
      readonly node: number;
      readonly address: { readonly host: string; readonly port: number };
    }[];
  }[];
  readonly linkMode: string;
  /** Milliseconds. */
  readonly timing: { readonly heartbeatMs: number; readonly suspectMs: number; readonly suspectMaxMs: number };
  /** Set if Corosync carries the cluster's traffic. */
  readonly isOverCorosync?: true;
  /** The configured nodes. */
  readonly members: readonly {
    readonly name: string;
    readonly isOnline: boolean;
    /** The configured votes. They count once the node has joined. */
    readonly votes: number;
    /** Whether the other members would lose quorum if this one left now. */
    readonly isNeededForQuorum?: boolean;
    /** Quorum depends on a witness's lease that this member holds. If it fails, the others must wait for the lease to expire. */
    readonly holdsWitnessLease?: boolean;
    /** The known addresses, by link number. */
    readonly addresses: Readonly<Record<string, string>>;
  }[];
  readonly quorum: {
    /** The setting that gives quorum to a partition without a majority of the nodes' votes, if there is one. */
    readonly tieRule?: 'two_node' | 'auto_tie_breaker' | 'last_man_standing' | 'allow_downscale';
    readonly device?: 'arbiter' | 'disk' | 'http';
    /** The votes of a witness that is not voting now. It is asked only once its vote is needed. */
    readonly idleWitnessVotes?: number;
    /** Whether the votes in effect are those of the settings, so that no change is in progress. */
    readonly isSettled: boolean;
  };
}

/** The result of one member's attempt to reach a remote node. */
export interface RemoteReach {
  /** Why the attempt failed. Absent on success. */
  readonly problem?: string;
  readonly durationMs: number;
  /** The member that holds the node's connection. `heardMs` is how long ago the node last heard from it. */
  readonly holder?: string;
  readonly heardMs?: number;
}

/** The contents of a remote node's key file. The key gives no access to members or to other remote nodes. */
export interface RemoteKey {
  /** The cluster name to use in the remote node's configuration file. */
  readonly cluster: string;
  readonly lines: readonly string[];
}

/** Whether a member gets an answer when it asks for a floating address that another member has. */
export interface ProbeTest {
  readonly resource: string;
  readonly address: string;
  readonly interface: string;
  /** With `requests`, ordinary ARP requests are answered, but probes from 0.0.0.0 are not. */
  readonly answered: 'probes' | 'requests' | 'nothing';
  /** The gateway of that interface, if the node pings it and gets no answer. */
  readonly silentGateway?: string;
}

/** One member's reply to a cluster-wide query. Only the requested fields are present. */
export interface GatheredPart {
  readonly node: string;
  readonly events?: readonly EventRow[];
  readonly availability?: AvailabilityRecord;
  /** File contents by name. */
  readonly files?: Readonly<Record<string, string>>;
  /** Oldest first. */
  readonly inputs?: readonly InputRow[];
  readonly input?: StoredInput;
  /** Properties that should be identical on all nodes, by name. */
  readonly likeness?: Readonly<Record<string, string>>;
  readonly probes?: readonly ProbeTest[];
  readonly standby?: StandbyReport;
  /** Sent with `likeness`: how long the machine has been running. */
  readonly uptimeMs?: number;
  readonly takeover?: TakeoverFacts;
  readonly service?: ServiceSurvey;
  readonly replicationLogin?: ReplicationLogin;
  /** The text of the backup key's file. */
  readonly backupKey?: string;
  readonly reload?: ReloadResult;
  readonly versionPart?: VersionPart;
  readonly remote?: RemoteReach;
  readonly logs?: readonly ResourceLog[];
  readonly directors?: readonly DirectorReport[];
  readonly console?: ConsoleNotice;
  /** Why the member could not answer the query. */
  readonly problem?: string;
}

/** The replies of all members to a cluster-wide query. */
export interface Gathered {
  readonly parts: readonly GatheredPart[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
}

/** A way in which systemd on one node could start a second copy of a resource, hide its failure, or delay its stop. */
export interface UnitHazard {
  /**
   * `boot`: booting starts the unit. `trigger`: a socket, timer or path starts it. `restart`: systemd restarts it.
   * `unwatched`: it has no process to watch. `stopTimeout`: it may take longer to stop than the cluster allows.
   * `stray`: the resource is stopped, but its health check passes. `persistent`: the timer repeats its job after a move.
   * `workers`: its `KillMode` leaves processes, of which the cluster stops the workers. `sessions`: it stops only the main process.
   */
  readonly kind:
    | 'boot'
    | 'trigger'
    | 'restart'
    | 'unwatched'
    | 'stopTimeout'
    | 'stray'
    | 'persistent'
    | 'workers'
    | 'sessions';
  readonly resource: string;
  readonly unit: string;
  /** For `boot` and `trigger`, the unit that starts it. For other kinds, the value of the unit's setting, if any. */
  readonly detail?: string;
}
