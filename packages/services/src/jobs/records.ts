/** The edits of a job's record. Each replaces the whole record, so of two concurrent ones only the first applies. */
import type { Change, Cib, JobRecord, JobRun, Json } from '@systole/cib';
import { defined } from '@systole/kernel';

/** The runs that are kept for each job. */
export const runsMax = 10;

export type Ending = Required<Pick<JobRun, 'result' | 'endedAt'>> & Pick<JobRun, 'cause'>;
export type Plan = Pick<JobRecord, 'schedule' | 'timeZone' | 'plannedAt' | 'next'>;

export const emptyRecord: JobRecord = { runs: [] };

export const openRun = ({ runs: [run] }: Pick<JobRecord, 'runs'>): JobRun | undefined =>
  run?.result === undefined ? run : undefined;

export const lastEndedRun = ({ runs }: Pick<JobRecord, 'runs'>): JobRun | undefined =>
  runs.find(({ result }) => result !== undefined);

export function recordChange(
  { version }: Cib,
  resource: string,
  before: JobRecord | undefined,
  after: JobRecord | undefined,
): Change {
  const values = defined({ before: before as Json | undefined, after: after as Json | undefined });
  return { base: version, edits: [{ type: 'set', path: ['status', 'jobs', resource], ...values }] };
}

export const withPlan = ({ next: _next, ...record }: JobRecord, plan: Plan): JobRecord => ({ ...record, ...plan });

export const withoutRequest = ({ requestedBy: _user, ...record }: JobRecord): JobRecord => record;

/** Any run that begins fulfills a request. */
export const withClaim = (record: JobRecord, run: JobRun): JobRecord => ({
  ...withoutRequest(record),
  runs: [run, ...record.runs],
});

/** For a run that has never begun. What it has claimed is due again. */
export function withoutClaim({ runs: [run, ...runs], ...record }: JobRecord): JobRecord {
  const next = run?.trigger === 'schedule' ? run.due : undefined;
  return { ...record, ...defined({ next, requestedBy: run?.user }), runs };
}

export function withEnding({ runs: [open, ...earlier], ...record }: JobRecord, ending: Ending): JobRecord {
  if (open === undefined) return { ...record, runs: [] };
  const { boot: _boot, ...run } = open;
  return {
    ...record,
    ...(ending.result === 'succeeded' && { lastSuccessAt: ending.endedAt }),
    runs: [{ ...run, ...ending }, ...earlier].slice(0, runsMax),
  };
}

/** Only for feature set 16. */
export const withoutOutput = (record: JobRecord): JobRecord => ({
  ...record,
  runs: record.runs.map(({ output: _output, ...run }) => run),
});

/** Returns `record` itself if there is no failure to dismiss. */
export function withDismissal(record: JobRecord): JobRecord {
  const last = lastEndedRun(record);
  if (last === undefined || last.result === 'succeeded' || last.isDismissed === true) return record;
  return { ...record, runs: record.runs.map((one) => (one === last ? { ...one, isDismissed: true } : one)) };
}
