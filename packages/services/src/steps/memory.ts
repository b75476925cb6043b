/** What the steps of a service procedure record for later steps, and for the command's final report. */
import type { Deciding, Decision, Round, Step } from '@systole/procedures/driven-steps';
import type { TrialMemory } from '../preparation.ts';
import type { RolloutMemory } from '../versions/rollouts.ts';

/** What the client probes reported before the procedure changed anything. */
export interface Baseline {
  readonly addresses: readonly string[];
  /** The ports that clients could use, as `53/udp`. */
  readonly ports: readonly string[];
  /** The nodes whose instance failed its clients. */
  readonly failing: readonly string[];
  /** The instance that had the address was unreachable, at least in part, or had no verdict yet. */
  readonly wasUnreachable: boolean;
}

/** What a request for a restart is made of. */
export interface RollRequest {
  /** When it was prepared, as Unix time in milliseconds. */
  readonly at: number;
  /** The starts and failures that preceded it, as the policy engine identifies them. */
  readonly calls: readonly string[];
  /** The nodes that were running it. */
  readonly nodes?: readonly string[];
  /** The same starts, as in `Copy.start`. */
  readonly starts: readonly string[];
  /** How often it has been made for the current instance. */
  readonly attempts: number;
}

export interface Roll {
  /** The verified nodes, each with the start that it must keep. */
  readonly restarted: Readonly<Record<string, string>>;
  readonly current?: { readonly node?: string; readonly at: number };
  readonly request?: RollRequest;
}

/** The restart of a database, or the change of its settings. */
export interface DatabaseRoll extends TrialMemory {
  readonly restarts: Readonly<Record<string, number>>;
  /** The primary and the standbys that had caught up when it began. */
  readonly working: readonly string[];
  readonly wasDegraded: boolean;
  readonly hadAddresses: boolean;
  /** The node to which it has moved the primary. */
  readonly target?: string;
  /** The standbys that the cluster would not promote. */
  readonly declined?: readonly string[];
}

export interface ServiceMemory extends RolloutMemory {
  readonly database?: DatabaseRoll;
  /** The time of the data that a restore has staged, in Unix milliseconds. */
  readonly restoredAt?: number;
  /** A restore waits until the service's changes have been uploaded up to this second. Its primary reads this. */
  readonly upload?: { readonly service: string; readonly until: number };
  /** The service on which the client probes are asked for verdicts. The members read this (`servicesUnderTest` in `cib`). */
  readonly probed?: string;
  readonly baseline?: Baseline;
  /** The problems that the service had before it was changed. */
  readonly known?: readonly string[];
  readonly roll?: Roll;
  /** The problems that say nothing about the new version, because they concern an instance that had not loaded it. */
  readonly earlierProblems?: readonly string[];
  /** The transition keys of the monitors that were running when their node began to install a release. */
  readonly replacedMonitors?: readonly string[];
  /** The node that runs the release's `--once` command, and whether that has succeeded. */
  readonly once?: { readonly node: string; readonly hasRun: boolean };
  /** The node that is installing it. Empty if there is none. */
  readonly turn?: string;
  /** The instance on that node needs a restart. */
  readonly isRestarting?: boolean;
  /** The node that is returning to the previous version. */
  readonly undoing?: string;
  /** By node and source, the last lines of each log that has no timestamps. */
  readonly logEnds?: Readonly<Record<string, readonly string[]>>;
  /** The service whose logs were read after a failure, and the time from which they matter. */
  readonly readLog?: { readonly service: string; readonly since: number };
  /** What the service has logged on the node where it failed. It is never stored: the command adds it from its daemon. */
  readonly logs?: readonly { readonly source: string; readonly lines: readonly string[] }[];
}

export type ServiceRound = Round<ServiceMemory>;
export type ServiceDecision = Decision<ServiceMemory>;
export type ServiceAction = Deciding<ServiceMemory>;
export type ServiceStep = Step<ServiceMemory>;
