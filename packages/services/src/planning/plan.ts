/** The result of planning a command. It is plain JSON: a preview shows it, and `executeCommand` executes it. */
import type { NewVersion, PlanStep } from '@systole/api';
import type { Volume, VolumeProtection } from '@systole/cib';
import type { ErrorCode } from '@systole/kernel';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import type { Duty } from '../backups/schedule.ts';
import type { Difference } from '../definition/differences.ts';
import type { Definition } from '../definition/options.ts';
import type { RolloutPlan } from '../steps/rollout-plan.ts';
import type { VolumeRelease } from '../steps/volume-tasks.ts';

/** What a command prints: `facts` with `--json`, and otherwise `text`. */
export interface Answer {
  readonly facts: Readonly<Record<string, unknown>>;
  readonly text: string;
}

/** How a command reports the end of its procedure. */
export interface Report extends Answer {
  /** Completes "NAME was not …" after a rollback. */
  readonly verb: string;
  /** Continues that sentence if the rollback was complete. */
  readonly restored?: string;
  /** Only a terminal shows the steps. */
  readonly isQuiet?: boolean;
  /** The resources whose dependents are verified afterwards. */
  readonly touched?: readonly string[];
  /** Adds the state of the service to the facts, and where it runs or when it is due to the text, unless this is `facts`. */
  readonly state?: 'service' | 'job' | 'database' | 'facts';
  /** The new standbys of a database, for which the command waits. With `wereProbed`, their earlier results are discarded. */
  readonly standbys?: { readonly nodes: readonly string[]; readonly wereProbed?: boolean };
  /** The last lines of the text. */
  readonly closing?: string;
  readonly remarks?: readonly string[];
  /** The health check whose result explains a slow start. */
  readonly check?: string;
  /** The new version, for which nodes may keep a copy of their files. */
  readonly rollout?: RolloutPlan;
  /** The volume whose data is copied back. */
  readonly release?: VolumeRelease;
}

export interface ProcedureWork {
  readonly type: 'procedure';
  readonly claim: DrivenClaim;
  readonly report: Report;
}

/** The agents apply these parameters. The edit takes no turn, because `--no-strict` must work beside a procedure that is stuck. */
export interface ProtectionWork {
  readonly type: 'protect';
  readonly volume: Volume;
  readonly protection: VolumeProtection;
}

export interface GrowthWork {
  readonly type: 'grow';
  readonly volume: Volume;
  readonly sizeMib: number;
}

export interface ReleaseWork {
  readonly type: 'release';
  readonly claim: DrivenClaim;
  readonly rollout: RolloutPlan;
}

/** What a publish means for one of the services that list its paths. */
export interface Publication extends Pick<NewVersion, 'changes' | 'restored' | 'kept'> {
  readonly service: string;
  readonly changed: boolean;
  readonly version?: string;
}

export interface PublishWork extends Omit<ReleaseWork, 'type'> {
  readonly type: 'publish';
  /** The service of the command is the first. */
  readonly publications: readonly Publication[];
  /** Printed if it has succeeded. */
  readonly remarks: readonly string[];
}

export type Work =
  | ProcedureWork
  | ProtectionWork
  | GrowthWork
  | ReleaseWork
  | PublishWork
  | { readonly type: 'deploy'; readonly claim: DrivenClaim }
  | { readonly type: 'backup'; readonly duty: Duty }
  | { readonly type: 'run' };

export interface ServicePlan {
  readonly action: 'added' | 'changed' | 'removed' | 'unchanged';
  readonly differences: readonly Difference[];
  /** The answer of a dry run, and of a command that has nothing to do. */
  readonly preview: Answer;
  /** What the cluster would do, for a dry run. */
  readonly steps?: readonly PlanStep[];
  /** Of the files that a publish has read, by service. */
  readonly digests?: Readonly<Record<string, string>>;
  /** Questions to ask in this order, if the command has `mayAsk`. */
  readonly confirmations?: readonly string[];
  /** Printed before the work begins. */
  readonly announcement?: string;
  /** Absent if there is nothing to do. */
  readonly work?: Work;
  /** The work is only the first part of the change. The rest is planned again when it is done. */
  readonly hasMore?: boolean;
}

/** Options that would lift a refusal. The author picks one answer, and the command is planned again with its options. */
export interface Choice {
  readonly question: string;
  /** An answer without options accepts the refusal. */
  readonly answers: readonly { readonly word: string; readonly options?: Definition }[];
}

export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
  readonly choice?: Choice;
}

/** A warning or a note, unless it only reports progress. */
export interface Message {
  readonly text: string;
  readonly isProgress?: true;
}

export type Planned = { readonly messages: readonly Message[] } & (
  | { readonly plan: ServicePlan }
  | { readonly refusal: Refusal }
);

export const unchanged = (facts: Answer['facts'], text: string): ServicePlan => ({
  action: 'unchanged',
  differences: [],
  preview: { facts: { ...facts, changed: false }, text },
});
