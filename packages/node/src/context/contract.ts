/**
 * The inputs (`NodeInput`) and effects (`NodeEffect`) of a node. A node combines all parts of one cluster member: it
 * makes the decisions, and its host executes them. The daemon hosts it on real sockets, disks and processes, and the
 * simulator on virtual ones.
 *
 * The host executes effects in order. No effect may run until a preceding `saveMembership` is on disk, because promises
 * to peers must survive a crash. Other saves do not block later effects; the parts that need them wait for `saved`.
 */
import type {
  ConsoleNotice,
  HistoryTopic,
  NetworkChange,
  Override,
  SharedSettings,
  ReplicationLoginRequest,
  ServiceReloadRequest,
  ServiceSurveyRequest,
  TakeoverOrder,
  VersionPartRequest,
} from '@systole/api';
import type { Cib } from '@systole/cib';
import type { Answer, ClientRequest, KeepInput, LastCommit, Rank, ScheduleOutcome } from '@systole/crm';
import type { KernelLocksEffect, LocksInput } from '@systole/dlm/contract';
import type { Epoch, KillProcess, ProcessEnded, ProcessGone, Report, StartProcess } from '@systole/kernel';
import type { Hint, SavedResource, SecretsRead, StraySuspected, WatchResource } from '@systole/lrm';
import type { Configuration, EngineEffect, EngineInput, KeyRing, StateRecord } from '@systole/messaging';
import type { SettleRequest } from '@systole/procedures/prediction';
import type { QuorumSettings } from '@systole/quorum';
import type { RemoteLinkEffect, RemoteLinkInput } from '@systole/remote/remote-link';
import type { FencingEvent, FencingRecords } from '@systole/stonith';
import type { AddressEffect, AddressInput, ConnectionEffect, ConnectionsObserved } from '../addresses/contract.ts';
import type { GuardLeases, GuardsInherited, LeasesGuarded } from '../leases/contract.ts';
import type { ProbeEffect, ProbeInput, ServiceReloaded } from '../probes/contract.ts';

export type NodeInput =
  /** Network and clock events for messaging. `wakeAt` says when the next `tick` is due. */
  | Extract<
      EngineInput,
      {
        type:
          | 'datagram'
          | 'tick'
          | 'linkChanged'
          | 'sendFailed'
          | 'gone'
          | 'clockStepped'
          | 'wallClock'
          | 'backlog'
          | 'readmit'
          | 'deviceVerdict';
      }
    >
  /** Effects from messaging, when it runs in its own thread. */
  | { readonly type: 'messaging'; readonly effects: readonly EngineEffect[] }
  /** The `saveMembership`, `saveCib` or `saveKeys` effect with this token has completed or failed. */
  | { readonly type: 'saved'; readonly token: number; readonly isOk: boolean; readonly problem?: string }
  | ProcessEnded
  | ProcessGone
  | { readonly type: 'scheduled'; readonly scheduleId: number; readonly outcome: ScheduleOutcome }
  /** The reply to `predict`. `cib` is undefined if the prediction has failed. */
  | { readonly type: 'predicted'; readonly cib: Cib | undefined }
  | SecretsRead
  | { readonly type: 'request'; readonly requestId: string; readonly request: NodeRequest }
  /** The packed reply to a `collect` effect. */
  | { readonly type: 'collected'; readonly id: string; readonly askedBy: string; readonly body: string }
  | Hint
  | StraySuspected
  | RemoteLinkInput
  | AddressInput
  | ConnectionsObserved
  | ProbeInput
  | LeasesGuarded
  | GuardsInherited
  | ServiceReloaded
  /** Requests and confirmations from the kernel's lock manager. */
  | Extract<LocksInput, { type: 'wanted' | 'locksStopped' | 'fileLock' }>
  /** Whether any arbiter still uses an older cluster key. */
  | { readonly type: 'arbiters'; readonly areBehind: boolean }
  /** The result of a `changeFile` effect. `messaging` has the settings now in effect. */
  | {
      readonly type: 'fileChanged';
      readonly id: string;
      readonly step: FileStep;
      readonly problem?: string;
      readonly messaging?: Pick<Configuration, 'links' | 'linkMode' | 'timing'>;
      /** The nodes that the configuration file now lists, if they have changed. */
      readonly nodes?: readonly string[];
      /** The quorum settings that a `check` would result in, or that are in effect after another step. */
      readonly quorum?: NodeQuorumSettings;
      /** The cluster-wide settings of the file. Present if it was rewritten, even if saving the revision then failed. */
      readonly shared?: SharedSettings;
    }
  /** Shuts down gracefully. A second request stops the node immediately. */
  | { readonly type: 'shutDown'; readonly reason: string };

export type ChangeRequest = Extract<ClientRequest, { type: 'change' }> & {
  readonly override?: Override;
  /** It comes from one of Pacemaker's tools. */
  readonly isFromTool?: true;
  /** Skips admission control. Only the simulator sets it; no route can. */
  readonly isUnchecked?: true;
};

/** A client request that does more than read local state. */
export type NodeRequest =
  | Exclude<ClientRequest, { type: 'change' }>
  | ChangeRequest
  /** Asks a fence device for its health, its list of targets, or a target's power state. */
  | {
      readonly type: 'askDevice';
      readonly device: string;
      readonly action: 'monitor' | 'list' | 'status';
      readonly target?: string;
      readonly timeoutMs: number;
      readonly isBackground?: true;
    }
  /** Lists the devices that can fence a node from here. */
  | { readonly type: 'findDevices'; readonly target: string }
  /** Queries all members. The reply is `{ parts, missing }`. */
  | { readonly type: 'gather'; readonly question: ClusterQuery }
  /** Sends a test notification to the recipients of all alerts, or of one, and replies with the results. */
  | { readonly type: 'testAlerts'; readonly alert?: string }
  | { readonly type: 'cleanFencingHistory'; readonly target?: string }
  | { readonly type: 'trustDevice'; readonly device: string; readonly target: string }
  /** Stops waiting for nodes that have not been seen since startup (`wait_for_all`). */
  | { readonly type: 'quorumProceed' }
  /** Makes the present members quorate. The operator guarantees that all other nodes are off. */
  | { readonly type: 'quorumForce' }
  /** Rotates the cluster key. Offline nodes listed in `without` must get the new key from the operator. */
  | { readonly type: 'rotateKey'; readonly without: readonly string[] }
  /** Changes the network settings in every node's configuration file. */
  | { readonly type: 'changeNetwork'; readonly change: NetworkChange; readonly isDryRun?: boolean };

/**
 * A query to all members: events since a time (in milliseconds since the Unix epoch), files for a support report,
 * stored policy engine inputs, properties that should be identical on all nodes, console state, the reachability of a
 * remote node, or takeover steps.
 */
export type ClusterQuery =
  | { readonly what: 'likeness' | 'directors' | 'standby' | 'probes' }
  | { readonly what: 'console'; readonly notice: ConsoleNotice }
  | { readonly what: 'remote'; readonly node: string; readonly server: string; readonly port: number }
  | { readonly what: 'events' | 'files' | 'inputs'; readonly since: number; readonly topic?: HistoryTopic }
  | { readonly what: 'logs'; readonly resource: string; readonly lines: number; readonly isOnlyChecks?: true }
  | { readonly what: 'service'; readonly request: ServiceSurveyRequest }
  | { readonly what: 'replicationLogin'; readonly request: ReplicationLoginRequest }
  | { readonly what: 'backupKey'; readonly node: string }
  | { readonly what: 'restartCheck'; readonly resource: string }
  | { readonly what: 'reload'; readonly request: ServiceReloadRequest }
  | { readonly what: 'version'; readonly request: VersionPartRequest }
  | { readonly what: 'input'; readonly transition: string }
  | { readonly what: 'takeover'; readonly orders: readonly TakeoverOrder[] };

export type FileStep = 'check' | 'apply' | 'undo';

/** An agreed change, or the newer settings of another member. */
export type FileEdit = NetworkChange | { readonly type: 'adopt'; readonly settings: SharedSettings };

/** Identifies a version of the cluster-wide settings: the view of their last change, and its number in that view. */
export interface SettingsRevision {
  /** With `view` as the lineage, the `Rank` of that change. */
  readonly term?: number;
  readonly view: number;
  readonly count: number;
}

/**
 * The part of the node that started a process: `lrm` for resource agents, `stonith` for fence agents, and `alerts` for
 * alert agents. Admission control runs agents only to read their metadata.
 */
export type ProcessOwner = 'lrm' | 'stonith' | 'alerts' | 'admission';

export type NodeEffect =
  | Extract<EngineEffect, { type: 'transmit' | 'rejoinGroup' }>
  /** Replaces the membership record on disk. All later effects wait for it. Reply with `saved`. */
  | { readonly type: 'saveMembership'; readonly token: number; readonly record: StateRecord }
  /** Replaces the CIB on disk without blocking later effects. Reply with `saved`. */
  | { readonly type: 'saveCib'; readonly token: number; readonly record: CibRecord }
  /** Replaces the fencing history on disk. Needs no reply. */
  | { readonly type: 'saveFencing'; readonly history: readonly FencingEvent[]; readonly records: FencingRecords }
  /** Saves a resource's record for the daemon's next run in this boot. Without `saved`, deletes the record. */
  | { readonly type: 'saveResource'; readonly resource: string; readonly saved?: SavedResource }
  /** Writes the cluster keys to the key file. Must never be logged. Reply with `saved`. */
  | { readonly type: 'saveKeys'; readonly token: number; readonly ring: KeyRing }
  /**
   * Checks, applies or undoes a change to the configuration file, and then saves `revision`. Reply with `fileChanged`; the
   * next step waits for that.
   */
  | {
      readonly type: 'changeFile';
      readonly id: string;
      readonly step: FileStep;
      readonly change: FileEdit;
      readonly revision?: SettingsRevision;
    }
  | (StartProcess & { readonly owner: ProcessOwner })
  | KillProcess
  | { readonly type: 'readSecrets'; readonly id: string; readonly resource: string; readonly names: readonly string[] }
  | WatchResource
  | KernelLocksEffect
  | AddressEffect
  | ConnectionEffect
  | ProbeEffect
  | GuardLeases
  /** A member's query about this machine. Reply with `collected`. */
  | Collect
  | RemoteLinkEffect
  /** Runs the policy engine in another thread. Reply with `scheduled`; only the newest reply is used. */
  | { readonly type: 'schedule'; readonly scheduleId: number; readonly cib: Cib; readonly at: Epoch }
  /** Runs the policy engine for a procedure, in another thread. Always reply with `predicted`; only one is pending at a time. */
  | ({ readonly type: 'predict' } & SettleRequest)
  | KeepInput
  | { readonly type: 'answer'; readonly requestId: string; readonly answer: Answer }
  | (Report & { readonly subsystem: 'messaging' | 'crm' | 'lrm' | 'stonith' | 'node' })
  /** The CIB has changed, so anything derived from it must be refreshed. */
  | { readonly type: 'cibChanged'; readonly cib: Cib; readonly isConfiguration: boolean }
  /** Resets the machine immediately, without saving or stopping anything (self-fencing). `isTest` leaves that to the watchdog device. */
  | { readonly type: 'resetSelf'; readonly reason: string; readonly isOverdue?: true; readonly isTest?: true }
  /**
   * The node has stopped; exit code 0 means gracefully. If `needsWatchdog` is set, services may still be running and
   * peers may assume that this machine has reset, so the watchdog must stay armed.
   */
  | { readonly type: 'stop'; readonly exitCode: number; readonly reason: string; readonly needsWatchdog: boolean };

/** Asks the host to answer a query with a `collected` input that has the same `id` and `askedBy`. */
export interface Collect {
  readonly type: 'collect';
  readonly id: string;
  readonly askedBy: string;
  readonly question: ClusterQuery;
}

export const cibFormat = 'systole-cib/3';

export interface StoredEntry {
  readonly view: number;
  readonly sequence: number;
  readonly message: unknown;
  /** With `view` as the lineage, the `Rank` of this change. */
  readonly term?: number;
}

/** The CIB as stored on disk: a state, plus durable entries that were stored but not yet delivered. */
export interface CibRecord extends Rank {
  readonly format: typeof cibFormat;
  /** A `ReplicaState` without the parts that are invalid after a restart. */
  readonly replica: unknown;
  readonly entries: readonly StoredEntry[];
  readonly lastCommit?: LastCommit;
  /** A copy of the membership record's generation. */
  readonly generation?: number;
}

/** Quorum settings, with votes by node name. */
export type NodeQuorumSettings = Omit<QuorumSettings, 'voters'> & { readonly votes?: Readonly<Record<string, number>> };
