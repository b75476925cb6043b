/**
 * The arguments from which a node is created: its configuration, its ports to the outside world, and the state saved by
 * its previous run.
 */
import type { SharedSettings } from '@systole/api';
import type { CrmEffect } from '@systole/crm';
import type { Epoch, Instant, NodeId, QuorumPolicy, Random } from '@systole/kernel';
import type { LrmEffect, SavedResource } from '@systole/lrm';
import type {
  Configuration,
  EngineEffect,
  EngineInput,
  EngineStatus,
  Rotation,
  SavedRecord,
  Seal,
} from '@systole/messaging';
import type { QuorumSettings } from '@systole/quorum';
import type { AgentPlaces, FirstExisting } from '@systole/ra';
import type { FencingEvent, FencingRecords, StonithEffect } from '@systole/stonith';
import type { FileLockNote, LocksEffect, LockspaceRecord } from '@systole/dlm/contract';
import type { CibRecord, NodeQuorumSettings, SettingsRevision } from './contract.ts';

export interface NodeConfiguration {
  readonly self: string;
  /** The nodes listed in this node's configuration file, including itself. */
  readonly nodes: readonly string[];
  /** `fencing-grace` for a cluster that forms for the first time. */
  readonly initialGraceMs?: number;
  /** Whether a cluster that forms for the first time enables `self-healing`. */
  readonly initialSelfHealing?: boolean | undefined;
  readonly messaging: Omit<Configuration, 'self' | 'nodes'>;
  /** The key rotation that was in progress when this node stopped, as recorded in the key file. */
  readonly rotation?: Rotation;
  readonly quorum: NodeQuorumSettings;
  /** The cluster-wide settings as written in the configuration file. If absent, this node announces none. */
  readonly shared?: SharedSettings;
  readonly places: AgentPlaces;
  /** Maximum number of concurrent probes on this node. */
  readonly probesAtOnce: number;
  /** The timeout of this node's watchdog. 0 if it has none; absent if unknown. */
  readonly watchdogMs?: number;
  /** The configured watchdog device does not exist, so this node may run only stateless resources. */
  readonly isWatchdogMissing?: boolean;
  /**
   * Set when Corosync is the transport: how long a lost node may still consider itself quorate while Corosync is
   * stalled. If absent, that time is under a second, or follows from `timing`.
   */
  readonly outdatedQuorumMs?: number;
}

export interface NodePorts {
  readonly random: Random;
  readonly seal: Seal;
  /** The wall clock, used for history, rules and incarnation numbers. Membership decisions never depend on it. */
  readonly wallClock: () => Epoch;
  /** The time zone for dates in rules. Default: UTC. */
  readonly timeZone?: string;
  /** Returns the first of several paths that exists. Used to locate agents. */
  readonly firstExisting: FirstExisting;
  /** Returns a value that changes with the file. Absent: agents are never updated. */
  readonly fileVersion?: (path: string) => string | undefined;
  /** Set if messaging runs in another thread. The node then sees none of its datagrams, ticks or records. */
  readonly messaging?: MessagingPort;
  /** This machine's address on the first link that has one, or an empty string. */
  readonly ownAddress?: () => string;
  /** For the simulator: how long a submission takes to reach local messaging, as if that ran in its own thread. */
  readonly submitDelayMs?: () => number;
  /** A takeover is in progress, and Pacemaker still manages the services of this machine. Absent: never. */
  readonly isBesidePacemaker?: () => boolean;
  /** The names of the installed agents, used to suggest corrections for a misspelt name. */
  readonly agentNames?: () => readonly string[];
  /** Replaces the configured quorum rules. For tests. */
  readonly quorumPolicy?: QuorumPolicy;
  /**
   * Observes every effect of every part before it is routed, for the simulator's laws. Must have no side effects on the
   * node.
   */
  readonly observe?: (seen: NodeObservation) => void;
}

/** An effect of one part of the node. */
export type NodeObservation =
  | { readonly part: 'messaging'; readonly effect: EngineEffect }
  | { readonly part: 'crm'; readonly effect: CrmEffect }
  | { readonly part: 'lrm'; readonly effect: LrmEffect }
  | { readonly part: 'stonith'; readonly effect: StonithEffect }
  | { readonly part: 'locks'; readonly effect: LocksEffect };

/** The state saved by this node's previous run. */
export interface SavedNode {
  readonly membership?: SavedRecord;
  readonly cib?: CibRecord;
  /** Whether the newest CIB record is lost. `cib`, if present, is an older one. */
  readonly hasLostCib?: boolean;
  /** Whether the disk was last used by another machine. */
  readonly isFromElsewhere?: boolean;
  /** The saved fencing history, if any. */
  readonly fencing?: readonly FencingEvent[];
  readonly fencingRecords?: FencingRecords | undefined;
  /** Identifies the current boot of this machine. */
  readonly boot?: string;
  /** The watchdog device ended the previous boot during `stonith prove`. */
  readonly hasPassedWatchdogTest?: boolean;
  readonly resources: readonly SavedResource[];
  /** The ids of the previous run's processes that are still running. */
  readonly survivors: readonly string[];
  readonly hasRebooted: boolean;
  readonly locks?: SavedLocks;
  /** Absent if no agreed change has touched the configuration file. */
  readonly settingsRevision?: SettingsRevision | undefined;
}

/** The DLM state of this machine's kernel. */
export interface SavedLocks {
  /** The unique id of the machine's current boot. */
  readonly boot: string;
  /** The lockspaces that are active in the kernel. */
  readonly has: readonly string[];
  readonly spaces: Readonly<Record<string, LockspaceRecord>>;
  /** The log of byte-range locks. */
  readonly fileLocks?: readonly FileLockNote[];
}

export interface NodeStart {
  readonly configuration: NodeConfiguration;
  readonly ports: NodePorts;
  readonly saved: SavedNode;
  readonly now: Instant;
}

/** The cluster configuration that messaging needs, as plain data. */
export interface MessagingSetup {
  readonly configuration: Configuration;
  /** Already validated. */
  readonly quorum: QuorumSettings;
  /** Node names by id, for messages to operators. */
  readonly names: readonly (readonly [NodeId, string])[];
}

/**
 * The node's interface to messaging. In the simulator and in tests it is the engine itself. In the daemon the engine
 * runs in its own thread, and its effects arrive later as the input `messaging`.
 */
export interface MessagingPort {
  /**
   * Returns the immediate effects, or none if the engine runs in another thread. `view` is the view for which a
   * submission is intended; it is rejected in any other.
   */
  step(input: EngineInput, now: Instant, view?: number): readonly EngineEffect[];
  /** When the next `tick` is due. Far in the future if the engine runs its own timers. */
  wakeAt(): Instant;
  /** See `Engine`. Always false if the engine runs its own timers. */
  isHeartbeatPrepared(now: Instant): boolean;
  /** The current status, or the last one reported if the engine runs in another thread. */
  status(now: Instant): EngineStatus;
  /** Applies a changed set of nodes or changed settings. */
  reconfigure(setup: MessagingSetup, now: Instant): readonly EngineEffect[];
  /**
   * Whether quorum is held right now. After a pause of this thread, a loss of quorum may still be unread in the queue
   * from the messaging thread, so this must be checked before starting or fencing anything.
   */
  isQuorumHeldNow(): boolean;
}
