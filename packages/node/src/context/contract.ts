/**
 * What goes into a node (`NodeInput`) and what comes out (`NodeEffect`). A node is all the parts of one cluster member put together:
 * it decides, and its host carries out. The daemon runs it on real sockets, disks and processes, the simulator on virtual ones.
 *
 * Effects are carried out in the order in which they come, those of one step before those of the next, and none before a
 * preceding `saveMembership` is on disk: what this node promises its peers must survive a crash. Other saves hold nothing back;
 * their `saved` does.
 */
import type { ConsoleNotice, NetworkChange, Override, TakeoverOrder } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { Answer, ClientRequest, KeepInput, LastCommit, Report, ScheduleOutcome } from '@systole/crm';
import type { Epoch, KillProcess, ProcessEnded, ProcessGone, StartProcess } from '@systole/kernel';
import type { Hint, SavedResource, SecretsRead, WatchResource } from '@systole/lrm';
import type { Configuration, EngineEffect, EngineInput, KeyRing, StateRecord } from '@systole/messaging';
import type { FencingEvent } from '@systole/stonith';
import type { RemoteLinkEffect, RemoteLinkInput } from '@systole/remote/remote-link';
import type { KernelLocksEffect, LocksInput } from '@systole/dlm/contract';

export type NodeInput =
  /** From the network and about it; `tick` is asked for with `wakeAt`. */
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
  /** What messaging wants, where it runs in a thread of its own. */
  | { readonly type: 'messaging'; readonly effects: readonly EngineEffect[] }
  /** What the `saveMembership`, `saveCib` or `saveKeys` with this token asked for is on disk, or could not be written. */
  | { readonly type: 'saved'; readonly token: number; readonly isOk: boolean; readonly problem?: string }
  | ProcessEnded
  | ProcessGone
  | { readonly type: 'scheduled'; readonly scheduleId: number; readonly outcome: ScheduleOutcome }
  | SecretsRead
  | { readonly type: 'request'; readonly requestId: string; readonly request: NodeRequest }
  /** What a `collect` asked for, packed. */
  | { readonly type: 'collected'; readonly id: string; readonly askedBy: string; readonly body: string }
  | { readonly type: 'agentsChanged' }
  | Hint
  | RemoteLinkInput
  /** The kernel waits for a lockspace, has stopped one, or asks for a lock on a part of a file. */
  | Extract<LocksInput, { type: 'wanted' | 'locksStopped' | 'fileLock' }>
  /** Whether an arbiter knows only an older cluster key. */
  | { readonly type: 'arbiters'; readonly areBehind: boolean }
  /** What `changeFile` asked for was done, or could not be; `messaging`: what is in force now. */
  | {
      readonly type: 'fileChanged';
      readonly id: string;
      readonly step: FileStep;
      readonly problem?: string;
      readonly messaging?: Pick<Configuration, 'links' | 'linkMode' | 'timing'>;
      /** Whom the file expects, if that has changed. */
      readonly nodes?: readonly string[];
    }
  /** Leave in order. A second one leaves at once. */
  | { readonly type: 'shutDown'; readonly reason: string };

export type ChangeRequest = Extract<ClientRequest, { type: 'change' }> & {
  readonly override?: Override;
  /** Skips admission control, as a member of an earlier release does. Only the simulator sets it; no route can. */
  readonly isUnchecked?: true;
};

/** What a client may ask beside reading. */
export type NodeRequest =
  | Exclude<ClientRequest, { type: 'change' }>
  | ChangeRequest
  /** A fence device: does it work, what can it fence, has the target power? */
  | {
      readonly type: 'askDevice';
      readonly device: string;
      readonly action: 'monitor' | 'list' | 'status';
      readonly target?: string;
      readonly timeoutMs: number;
    }
  /** Which devices can fence a node from here. */
  | { readonly type: 'findDevices'; readonly target: string }
  /** A query to all members. Answers with `{ parts, missing }`. */
  | { readonly type: 'gather'; readonly question: ClusterQuery }
  /** Tell the recipients of alerts, or of one, that this is a test. Answers with what came of it. */
  | { readonly type: 'testAlerts'; readonly alert?: string }
  | { readonly type: 'cleanFencingHistory'; readonly target?: string }
  /** End the wait for nodes never seen since the start (`wait_for_all`). */
  | { readonly type: 'quorumProceed' }
  /** The present members are the cluster: an operator vouches that all others are off. */
  | { readonly type: 'quorumForce' }
  /** A new cluster key for all; nodes that are away and in `without` get it from the operator. */
  | { readonly type: 'rotateKey'; readonly without: readonly string[] }
  /** What the files of all nodes say about the network. */
  | { readonly type: 'changeNetwork'; readonly change: NetworkChange };

/**
 * What members are asked: events since a time (milliseconds since 1970), files for a report, which inputs of the policy
 * engine they keep, the one that a transition was decided from, what should be the same on all nodes, whether they reach a remote
 * node, or to do their part of a takeover and to tell how they are.
 */
export type ClusterQuery =
  | { readonly what: 'likeness' }
  | { readonly what: 'console'; readonly notice: ConsoleNotice }
  | { readonly what: 'remote'; readonly node: string; readonly server: string; readonly port: number }
  | { readonly what: 'events' | 'files' | 'inputs'; readonly since: number }
  | { readonly what: 'input'; readonly transition: string }
  | { readonly what: 'takeover'; readonly orders: readonly TakeoverOrder[] };

export type FileStep = 'check' | 'apply' | 'undo';

/**
 * Which part of the node has started a process: agents are the local resource manager's, fence agents the fencer's, and alert
 * agents those of the alerts. Admission control runs agents only to read their metadata.
 */
export type ProcessOwner = 'lrm' | 'stonith' | 'alerts' | 'admission';

export type NodeEffect =
  | Extract<EngineEffect, { type: 'transmit' | 'rejoinGroup' }>
  /** Replaces what is kept of the membership; everything after it waits. Answer with `saved`. */
  | { readonly type: 'saveMembership'; readonly token: number; readonly record: StateRecord }
  /** Replaces what is kept of the CIB. Answer with `saved`; nothing waits for it meanwhile. */
  | { readonly type: 'saveCib'; readonly token: number; readonly record: CibRecord }
  /** Replaces what is kept of the history of fencing. Nothing waits for it. */
  | { readonly type: 'saveFencing'; readonly history: readonly FencingEvent[] }
  /** What the next run of this daemon needs to know of a resource, until the machine boots; absent: forget it. */
  | { readonly type: 'saveResource'; readonly resource: string; readonly saved?: SavedResource }
  /** The cluster's keys, for the key file. Never to be logged. Answer with `saved`. */
  | { readonly type: 'saveKeys'; readonly token: number; readonly ring: KeyRing }
  /** Look whether the node's file can be changed like that, change it, or take that back. Answer with `fileChanged`. */
  | { readonly type: 'changeFile'; readonly id: string; readonly step: FileStep; readonly change: NetworkChange }
  | (StartProcess & { readonly owner: ProcessOwner })
  | KillProcess
  | { readonly type: 'readSecrets'; readonly id: string; readonly resource: string; readonly names: readonly string[] }
  | WatchResource
  | KernelLocksEffect
  /** A member asks what this machine remembers. Answer with `collected`; nothing waits for it but a report. */
  | Collect
  | RemoteLinkEffect
  /** Ask the policy engine, away from this thread. Answer with `scheduled`; only the newest answer counts. */
  | { readonly type: 'schedule'; readonly scheduleId: number; readonly cib: Cib; readonly at: Epoch }
  | KeepInput
  | { readonly type: 'answer'; readonly requestId: string; readonly answer: Answer }
  | (Report & { readonly subsystem: 'messaging' | 'crm' | 'lrm' | 'stonith' | 'node' })
  /** The CIB has changed: what is shown of it is read again. */
  | { readonly type: 'cibChanged'; readonly cib: Cib; readonly isConfiguration: boolean }
  /** Reset the machine now, without saving or stopping anything: this node is being fenced by its watchdog. */
  | { readonly type: 'resetSelf'; readonly reason: string }
  /**
   * This node is done. 0: it has left in order. `needsWatchdog`: services may run on here, and others may take this machine's
   * silence for its reset, so that the watchdog must see to it.
   */
  | { readonly type: 'stop'; readonly exitCode: number; readonly reason: string; readonly needsWatchdog: boolean };

/** Its host looks, and gives `collected` with the same `id` and `askedBy`. */
export interface Collect {
  readonly type: 'collect';
  readonly id: string;
  readonly askedBy: string;
  readonly question: ClusterQuery;
}

export const cibFormat = 'systole-cib/1';
/**
 * Of a cluster with remote nodes: a release that does not know them must not start on it, since it would start a second time what
 * runs there.
 */
export const remoteNodesCibFormat = 'systole-cib/2';
/** The same of a cluster with primitives inside bundles. */
export const bundlesCibFormat = 'systole-cib/3';

/** It says what members of the cluster must know. */
export type CibFormat = typeof cibFormat | typeof remoteNodesCibFormat | typeof bundlesCibFormat;

/** What is kept of the CIB: a state, and the durable entries stored on top of it whose delivery was not seen yet. */
export interface CibRecord {
  readonly format: CibFormat;
  /** Number of the last quorate view in which this state was the view's. */
  readonly lineage: number;
  /** A `ReplicaState` without what is void after a restart. */
  readonly replica: unknown;
  readonly entries: readonly { readonly view: number; readonly sequence: number; readonly message: unknown }[];
  /** Absent in records of earlier releases. */
  readonly lastCommit?: LastCommit;
}
