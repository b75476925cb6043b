/** What a node is made from: its configuration, the ports that it reaches the world by, and what its previous run left. */
import type { CrmEffect } from '@systole/crm';
import type { Epoch, Instant, NodeId, Random } from '@systole/kernel';
import type { LrmEffect, SavedResource } from '@systole/lrm';
import type {
  Configuration,
  EngineEffect,
  EngineInput,
  EngineStatus,
  QuorumPolicy,
  Rotation,
  SavedRecord,
  Seal,
} from '@systole/messaging';
import type { QuorumSettings } from '@systole/quorum';
import type { AgentPlaces, FirstExisting } from '@systole/ra';
import type { FencingEvent, StonithEffect } from '@systole/stonith';
import type { FileLockNote, LocksEffect, LockspaceRecord } from '@systole/dlm/contract';
import type { CibRecord } from './contract.ts';

export interface NodeConfiguration {
  readonly self: string;
  /** Names of the nodes that this node's own file expects, this one included. */
  readonly nodes: readonly string[];
  /** `fencing-grace` for a cluster that forms for the first time. */
  readonly initialGraceMs?: number;
  readonly messaging: Omit<Configuration, 'self' | 'nodes' | 'revision'>;
  /** A change of the key that was under way when this node stopped, from its key file. */
  readonly rotation?: Rotation;
  /** Options of quorum; voters are given by name. */
  readonly quorum: Omit<QuorumSettings, 'voters'> & { readonly votes?: Readonly<Record<string, number>> };
  readonly places: AgentPlaces;
  /** More probes than this do not run here at the same time. */
  readonly probesAtOnce: number;
  /** After so long this node's watchdog resets it. 0: it has none; absent: that is not known. */
  readonly watchdogMs?: number;
  /**
   * Corosync carries the datagrams: where it stands still, a node that the others have lost may take itself for quorate for so
   * long. Absent: for less than a second, or what `timing` makes of it.
   */
  readonly outdatedQuorumMs?: number;
}

export interface NodePorts {
  readonly random: Random;
  readonly seal: Seal;
  /** The wall clock, for history, rules and incarnations; no decision of the membership depends on it. */
  readonly wallClock: () => Epoch;
  /** For dates in rules about fence devices; UTC unless said otherwise. */
  readonly timeZone?: string;
  /** Which of several files exists first, for finding agents. */
  readonly firstExisting: FirstExisting;
  /** Messaging that runs elsewhere; then the node gets none of its datagrams, ticks and records. */
  readonly messaging?: MessagingPort;
  /** This machine's address on the first link that it has one on; empty: none. */
  readonly ownAddress?: () => string;
  /** For the simulator: how long a submission takes to reach local messaging, as if that ran in its own thread. */
  readonly submitDelayMs?: () => number;
  /** A takeover is in progress, and Pacemaker still manages the services of this machine. Absent: never. */
  readonly isBesidePacemaker?: () => boolean;
  /** The names of the installed agents, to suggest one for a misspelt name. */
  readonly agentNames?: () => readonly string[];
  /** In place of the configured rules of quorum; for tests. */
  readonly quorumPolicy?: QuorumPolicy;
  /** Sees every effect of every part before it is routed; for the simulator's laws. Must not act. */
  readonly observe?: (seen: NodeObservation) => void;
}

/** What one part of the node wants done. */
export type NodeObservation =
  | { readonly part: 'messaging'; readonly effect: EngineEffect }
  | { readonly part: 'crm'; readonly effect: CrmEffect }
  | { readonly part: 'lrm'; readonly effect: LrmEffect }
  | { readonly part: 'stonith'; readonly effect: StonithEffect }
  | { readonly part: 'locks'; readonly effect: LocksEffect };

/** What the previous run of this node left. */
export interface SavedNode {
  readonly membership?: SavedRecord;
  readonly cib?: CibRecord;
  /** The newest record of the CIB is lost; `cib`, if it is there, is an older one. */
  readonly hasLostCib?: boolean;
  /** The disk was last used by another machine. */
  readonly isFromElsewhere?: boolean;
  /** The history of fencing; absent: none is known. */
  readonly fencing?: readonly FencingEvent[];
  readonly resources: readonly SavedResource[];
  /** Processes of the previous run that are still at work, by the ids it gave them. */
  readonly survivors: readonly string[];
  readonly hasRebooted: boolean;
  readonly locks?: SavedLocks;
}

/** Locks that this machine's kernel shares with others. */
export interface SavedLocks {
  /** Of the machine, like no other boot. */
  readonly boot: string;
  /** Lockspaces that the kernel has started. */
  readonly has: readonly string[];
  readonly spaces: Readonly<Record<string, LockspaceRecord>>;
  /** Locks on parts of files. */
  readonly fileLocks?: readonly FileLockNote[];
}

export interface NodeStart {
  readonly configuration: NodeConfiguration;
  readonly ports: NodePorts;
  readonly saved: SavedNode;
  readonly now: Instant;
}

/** All that messaging must know of the cluster; plain data. */
export interface MessagingSetup {
  readonly configuration: Configuration;
  /** Checked: these settings go together. */
  readonly quorum: QuorumSettings;
  /** For what quorum says to operators. */
  readonly names: readonly (readonly [NodeId, string])[];
}

/**
 * Messaging as the node sees it: the engine itself where all runs in one thread (the simulator, tests), or one that runs
 * in a thread of its own and answers later with the input `messaging` (the daemon).
 */
export interface MessagingPort {
  /**
   * What is to be done at once; nothing, where the engine runs elsewhere. `view`: the number of the view that a
   * submission is meant for; in any other it is rejected.
   */
  step(input: EngineInput, now: Instant, view?: number): readonly EngineEffect[];
  /** When a `tick` is due; far away, where the engine keeps its own time. */
  wakeAt(): Instant;
  /** See `Engine`; never, where that keeps its own time. */
  isHeartbeatPrepared(now: Instant): boolean;
  /** As of now, or where the engine runs elsewhere as it was told last. */
  status(now: Instant): EngineStatus;
  /** The set of nodes has changed. */
  reconfigure(setup: MessagingSetup, now: Instant): readonly EngineEffect[];
  /**
   * Whether quorum is held at this very moment, whatever has been told so far. Where messaging runs elsewhere, what it
   * said may wait unread after a pause of this thread; nothing may be started or fenced by what it said before.
   */
  isQuorumHeldNow(): boolean;
}
