/** `GET /v1/status`: the cluster as a person or a program asks for it, format `systole-status/1`. Fields are only ever added. */
import type { ConsoleNotice } from './console-notice.ts';
import type { InputRow, StoredInput } from './inputs.ts';
import type { TakeoverFacts } from './takeover.ts';
import type { Trouble } from './trouble.ts';

export interface StatusReport {
  readonly format: 'systole-status/1';
  readonly cluster: string;
  /** The node that answers. */
  readonly node: string;
  /** In which this node reads dates of rules that have no offset. */
  readonly timeZone?: string;
  /** The designated controller; absent while none is known. */
  readonly dc?: string;
  readonly quorate: boolean;
  readonly quorum: QuorumReport;
  /** `0.12.3`; absent only before the node has any. */
  readonly cibVersion: string;
  readonly nodes: readonly NodeRow[];
  readonly resources: readonly ResourceRow[];
  /** Live migrations under way; absent if there are none. `orderedBy`: the DC then. */
  readonly moving?: readonly {
    readonly resource: string;
    readonly from: string;
    readonly to: string;
    readonly orderedBy?: string;
  }[];
  /** What the whole cluster was told to do less than usual. */
  readonly modes?: readonly ('maintenance' | 'stop-all')[];
  readonly transition: TransitionReport;
  /** Newest first, at most twenty. */
  readonly fencing: readonly FencingRow[];
  /** Fail counts above 0. */
  readonly failures: readonly FailureRow[];
  /** How the node that answers goes down by itself; absent where it has neither watchdog nor disks. */
  readonly selfFencing?: SelfFencingReport;
  /** Resources that ran on several nodes at once, until `cleanup` says that an operator has seen it. Times are seconds since 1970. */
  readonly ranTwice?: readonly { readonly resource: string; readonly nodes: readonly string[]; readonly at: number }[];
  /** Resources that are blocked on a node which was not fenced, because their failure comes from the configuration. */
  readonly withheldFencing?: readonly { readonly resource: string; readonly node: string; readonly reason: string }[];
  /** Changes of another part of the cluster that gave way when the parts met, until the next change. `epoch`: to restore them. */
  readonly gaveWay?: { readonly epoch: number; readonly what: string };
  /** Recipients of alerts whom the node that answers could not tell several times in a row; absent if there are none. */
  readonly alertFailures?: readonly AlertFailureRow[];
  /** Lockspaces that kernels share, for cluster file systems and volume groups; absent if there are none. */
  readonly lockspaces?: readonly LockspaceRow[];
  /** DRBD devices of which some copies are behind, by what its handlers have entered; absent if there are none. */
  readonly outdatedCopies?: readonly OutdatedCopies[];
  /** Why no change of the configuration can be kept now; absent: it can. */
  readonly changesRefused?: string;
  /** This cluster as one of several sites, as the node that answers sees it; absent where its file says nothing of others. */
  readonly site?: SiteReport;
  /** What is wrong with the configuration, in words. */
  readonly messages: readonly { readonly level: 'error' | 'warning'; readonly text: string }[];
  /** Who asks is shown only what his roles allow. */
  readonly isPartial?: true;
  /** All that is wrong, the worst first. Absent in reports of earlier releases. */
  readonly troubles?: readonly Trouble[];
}

export interface SiteReport {
  readonly name: string;
  /** This node asks and answers for the site. */
  readonly isActing: boolean;
  /** The others that lend tickets, and how long ago this node has heard them: they speak where a ticket is lent. */
  readonly voters: readonly { readonly name: string; readonly heardMsAgo?: number }[];
  /** What this site has now, and from whom; known to the node that acts. */
  readonly tickets: readonly {
    readonly id: string;
    readonly lentBy: readonly string[];
    readonly missing: readonly string[];
    readonly leftMs: number;
  }[];
}

/** What came of a test, by recipient. */
export interface AlertTestRow {
  readonly alert: string;
  readonly recipient: string;
  readonly isOk: boolean;
  readonly durationMs: number;
  readonly problem?: string;
}

/** `waitsFor`: why it does not change, or who needs a lock has to wait. `forMs`: how long already. */
export interface LockspaceRow {
  readonly name: string;
  readonly members: readonly string[];
  readonly waitsFor?: {
    /** `proof`: that these nodes are off, or their return; `stop`: their kernels; `report`: their daemons' word. */
    readonly what: 'proof' | 'quorum' | 'stop' | 'report';
    readonly nodes: readonly string[];
    readonly forMs: number;
  };
}

/** `current`: the nodes whose data are up to date; only there may it be promoted. */
export interface OutdatedCopies {
  readonly resource: string;
  readonly current: readonly string[];
  readonly constraint: string;
}

export interface AlertFailureRow {
  readonly alert: string;
  /** Empty: the alert names nobody. */
  readonly recipient: string;
  readonly count: number;
  /** Milliseconds since 1970, of the last attempt. */
  readonly at: number;
  readonly problem: string;
}

export interface SelfFencingReport {
  /** `countdownS`: seconds from the last feeding to the reset, where the driver tells. */
  readonly watchdog?: { readonly device: string; readonly countdownS?: number };
  readonly disks: readonly DiskRow[];
}

/** One of the disks through which the node can be told to die. */
export interface DiskRow {
  readonly disk: string;
  /** It has been read lately. */
  readonly isSeen: boolean;
  /** The node's watchdog is noted on it: messages on it prove something. */
  readonly isArmed: boolean;
  readonly times?: { readonly watchdogS: number; readonly msgwaitS: number };
  readonly problem?: string;
}

export interface QuorumReport {
  /** `held`: this partition may act. `uncertain`: for the moment it starts nothing. `lost`: it may not act. */
  readonly state: 'held' | 'uncertain' | 'lost' | 'unknown';
  readonly reason: string;
  /** Members have lost the configuration, and none has one: what that means, and what to do. Absent: it is not so. */
  readonly loss?: string;
  /** Each of two nodes may act alone. */
  readonly isTwoNode?: boolean;
  /** What votes beside the nodes. `hasVoted`: for this partition; a witness is asked only where its vote is needed. */
  readonly device?: { readonly kind: 'arbiter' | 'disk' | 'http'; readonly hasVoted: boolean };
  /** Settings that are allowed and dangerous, a sentence each. */
  readonly warnings?: readonly string[];
}

export interface NodeRow {
  readonly name: string;
  readonly kind: 'member' | 'remote' | 'guest';
  /** Of a guest node: the resource that it runs in. */
  readonly machine?: string;
  readonly state: 'online' | 'offline' | 'pending';
  readonly unclean?: true;
  /** It is lost, and is not fenced for this much longer, because it may only be paused (`fencing-grace`). */
  readonly graceLeftMs?: number;
  readonly standby?: true;
  /** Nobody has ordered that standby: an operation with `on-fail=standby` has failed there. */
  readonly standbyByFailure?: true;
  readonly maintenance?: true;
  readonly health?: 'yellow' | 'red';
  /** Why it cannot keep a change of the configuration: its disk is full, or fails. */
  readonly diskProblem?: string;
  /** What is wrong with its state disk; absent while it is healthy. */
  readonly disk?: { readonly state: 'slow' | 'hung' | 'failed' | 'full'; readonly description: string };
  /** The host names that it cannot resolve, each with the error. */
  readonly dnsProblem?: string;
  /** Why its watchdog cannot be relied on, though `fencing-watchdog-timeout` does. */
  readonly watchdogProblem?: string;
  /** It runs, and is kept out for so long, since it was lost too often. */
  readonly keptOutMs?: number;
  /** It runs, in a part of the cluster that has quorum and does not let the answering node in at present. */
  readonly keepsOut?: true;
  /** It runs, and is not let in: its release does not know remote nodes, or is later than this one and not understood. */
  readonly release?: 'earlier' | 'later';
  /** Another machine, at this address, calls itself by the node's name and has to wait. */
  readonly claimedFrom?: string;
  readonly isDc: boolean;
  /** Of an unclean node that is offline: whether it was lost, never seen, or left resources running. */
  readonly uncleanReason?: string;
}

export interface ResourceRow {
  /** The resource's name; with an instance number only if instances can be told apart. The same as `rsc`. */
  readonly id: string;
  readonly rsc: string;
  /** `Started`, `Stopped`, `Promoted`, `Unpromoted`, `Starting`, … */
  readonly role: string;
  readonly nodes: readonly string[];
  readonly managed: boolean;
  readonly failed: boolean;
  /** What is unusual: `failed`, `disabled`, `blocked`, `unmanaged`, … */
  readonly flags: readonly string[];
  /** `class:provider:type`. */
  readonly agent?: string;
  /** The group, clone or bundle that it belongs to. */
  readonly within?: string;
  /** The group in that clone. */
  readonly group?: string;
  /** Of a bundle's replica: the resources on its host that have no rows, its container and its address. */
  readonly parts?: readonly string[];
  /** Of a bundle's replica: the primitive that runs in it, on the node that is called as the replica is. */
  readonly inside?: string;
  /** Of a stopped resource: the ticket that it needs. With the flag `awaits-ticket`, this site is not meant to have it now. */
  readonly ticket?: string;
}

export interface TransitionReport {
  /** `idle`: nothing is left to do, and nothing has happened since that was found. */
  readonly state: 'idle' | 'busy';
  /** What this node's controller is doing: `dc.scheduling`, `following`, … */
  readonly controller: string;
  readonly id?: string;
  readonly done?: number;
  readonly pending?: number;
  /** What is being done now; told by the node that leads. */
  readonly running?: readonly RunningAction[];
  /** Nothing is begun before that; told by the node that leads. `until`: milliseconds since 1970. */
  readonly waitsFor?: { readonly reason: string; readonly until: number };
  /** Actions that have not begun, as the DC reported them within the last second or two. At most 50; absent if there are none. */
  readonly waiting?: readonly WaitingAction[];
  /** How many more actions are waiting. */
  readonly waitingUnlisted?: number;
}

/** It waits for an operation in flight (`waitsFor`), or because of a concurrency limit or `transition-delay` (`cause`). */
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
  /** Milliseconds since 1970. */
  readonly startedAt: number;
  readonly endedAt?: number;
  /** Of one that is pending: its devices wait until then. */
  readonly actsFrom?: number;
  readonly reason: string;
  /** Why the cluster wanted it: `the stop of db failed: timed out`. Absent where a person did, or it is not known any more. */
  readonly cause?: string;
  readonly outcome?: string;
  /** Attempts that failed before one succeeded, a sentence each. */
  readonly setbacks?: readonly string[];
}

export interface FailureRow {
  readonly resource: string;
  readonly node: string;
  readonly operation: string;
  readonly intervalMs: number;
  /** `1000000` is INFINITY. */
  readonly count: number;
  /** Seconds since 1970; 0 if unknown. */
  readonly last: number;
  /** What the last of them ended with: `not running`, `timed out`, `error (port 80 is in use)`. */
  readonly reason?: string;
}

/** Something that happened, as the log and the event stream tell it. */
export interface EventRow {
  /** Grows by one with every event of this node's daemon. */
  readonly number: number;
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly level: 'error' | 'warn' | 'info' | 'debug';
  readonly subsystem: string;
  /** Stable: `node.lost`, `dc.elected`, `resource.failed`, … */
  readonly event: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** One transition of the DC that answers. Times are seconds since 1970. */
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

/** `GET /v1/keys`: which cluster keys this node has, never the keys. */
export interface KeyReport {
  readonly keys: readonly { readonly id: number; readonly print: string }[];
  /** Id of the key that this node seals with. */
  readonly primary: number;
  /** A change of the key that is under way. */
  readonly rotation?: { readonly to: number; readonly print: string; readonly without: readonly string[] };
  /** How far each member is. */
  readonly members: readonly { readonly node: string; readonly stage: 'before' | 'added' | 'primary' | 'done' }[];
  readonly waitingFor: readonly string[];
  /** What it waits for, in words. */
  readonly waiting?: string;
}

/** `GET /v1/network`: what is in force of the links and the timing. */
export interface NetworkReport {
  readonly links: readonly {
    readonly id: number;
    readonly mode: string;
    readonly priority: number;
    readonly mtu: number;
  }[];
  readonly linkMode: string;
  /** Milliseconds. */
  readonly timing: { readonly heartbeatMs: number; readonly suspectMs: number; readonly suspectMaxMs: number };
}

/** Whether a member reaches a remote node. */
export interface RemoteReach {
  /** Why not; absent: it does. */
  readonly problem?: string;
  readonly durationMs: number;
  /** The member that the node obeys, and in how many milliseconds it was heard last. */
  readonly holder?: string;
  readonly heardMs?: number;
}

/** What the key file of a remote node holds: it opens no member and no other remote node. */
export interface RemoteKey {
  /** As the node's file must name the cluster. */
  readonly cluster: string;
  readonly lines: readonly string[];
}

/** What one member remembers; only what was asked for. */
export interface GatheredPart {
  readonly node: string;
  readonly events?: readonly EventRow[];
  /** Text by file name. */
  readonly files?: Readonly<Record<string, string>>;
  /** Oldest first. */
  readonly inputs?: readonly InputRow[];
  readonly input?: StoredInput;
  /** What should be the same on all nodes, by name. */
  readonly likeness?: Readonly<Record<string, string>>;
  readonly takeover?: TakeoverFacts;
  readonly remote?: RemoteReach;
  readonly console?: ConsoleNotice;
  /** Why it cannot tell what it has. */
  readonly problem?: string;
}

/** What all members remember. */
export interface Gathered {
  readonly parts: readonly GatheredPart[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
}
