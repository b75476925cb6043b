/** Decides what one member does next about one job. DESIGN.md has the rules and their reasons. */
import type { Job, JobRecord, JobRun } from '@systole/cib';
import { defined } from '@systole/kernel';
import { emptyRecord, openRun } from './records.ts';

/** What a member knows about a job, apart from its record. */
export interface JobFacts {
  readonly self: string;
  readonly isDc: boolean;
  /** Unix time in seconds. */
  readonly now: number;
  /** The members on which the job's resource has started, and is not stopping. */
  readonly holders: readonly string[];
  /** The node is not a member, and the cluster knows that the job is not running there. */
  readonly isGone: (node: string) => boolean;
  /** The job is managed and meant to run, no procedure is about to interrupt it, and no other partition could claim it too. This is expensive. */
  readonly mayStart: () => boolean;
}

export type Trigger = Pick<JobRun, 'trigger' | 'due' | 'user'>;

export type Step =
  /** The job is no longer configured. */
  | { readonly type: 'forget' }
  /** Find out how this member's run is doing. */
  | { readonly type: 'follow'; readonly run: JobRun }
  /** The node of the run cannot report it any more. */
  | { readonly type: 'lose'; readonly run: JobRun }
  /** Delete the stored output, which may contain secrets. */
  | { readonly type: 'redact' }
  /** Find the first due time after this one. */
  | { readonly type: 'plan'; readonly after: number }
  /** The record has no due time, which may be the result of an error. Look again for one after this time. */
  | { readonly type: 'recheck'; readonly after: number }
  | ({ readonly type: 'start' } & Trigger)
  /** Look for a run that a timer has started. */
  | { readonly type: 'watch' }
  /** Start the service of a timer, on request. */
  | { readonly type: 'trigger' };

/** A clock that goes back by more than this was wrong, and so is the due time that was planned with it. */
export const clockCorrectionS = 3 * 3600;
/** A run may be what crashes its node, so it must not visit all of them. */
export const repeatsMax = 2;

export function isRepeatDue({ repeatsInterrupted }: Job, { runs }: JobRecord): boolean {
  const repeats = runs.findIndex(({ trigger }) => trigger !== 'repeat');
  const [last] = runs;
  return repeatsInterrupted && last?.result === 'interrupted' && last.isDismissed !== true && repeats < repeatsMax;
}

function planningStep({ schedule }: Job, record: JobRecord, now: number): Step | undefined {
  const { next, plannedAt = now, runs } = record;
  if (record.schedule !== schedule || plannedAt - now > clockCorrectionS) return { type: 'plan', after: now };
  return next !== undefined && runs.some(({ due }) => due === next) ? { type: 'plan', after: next } : undefined;
}

function triggerOf(job: Job, record: JobRecord, now: number): Trigger | undefined {
  const { next, requestedBy: user, runs } = record;
  if (next !== undefined && next <= now) return { trigger: 'schedule', due: next, ...defined({ user }) };
  if (user !== undefined) return { trigger: 'request', user };
  return isRepeatDue(job, record) ? { trigger: 'repeat', ...defined({ due: runs[0]?.due }) } : undefined;
}

export function nextStep(job: Job | undefined, stored: JobRecord | undefined, facts: JobFacts): Step | undefined {
  const { self, isDc, now, holders } = facts;
  if (job === undefined) return isDc && stored !== undefined ? { type: 'forget' } : undefined;
  const record = stored ?? emptyRecord;
  const run = openRun(record);
  if (run?.node === self) return { type: 'follow', run };
  // Only one member acts, so that clocks which disagree do not correct each other forever.
  const isHolder = holders[0] === self;
  if (!isHolder && !(isDc && holders.length === 0)) return undefined;
  if (run !== undefined) return facts.isGone(run.node) ? { type: 'lose', run } : undefined;
  if (record.runs.some(({ output }) => output !== undefined)) return { type: 'redact' };
  if (job.schedule === undefined) {
    if (!isHolder) return undefined;
    return { type: record.requestedBy !== undefined && facts.mayStart() ? 'trigger' : 'watch' };
  }
  const planning = planningStep(job, record, now);
  if (planning !== undefined) return planning;
  const trigger = isHolder ? triggerOf(job, record, now) : undefined;
  if (trigger !== undefined && facts.mayStart()) return { type: 'start', ...trigger };
  if (record.next !== undefined) return undefined;
  return { type: 'recheck', after: Math.max(record.plannedAt ?? now, ...record.runs.map(({ due = 0 }) => due)) };
}
