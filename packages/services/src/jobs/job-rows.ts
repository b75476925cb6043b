/** The state of each job, for the status, the findings, the alerts and the metrics. */
import type { JobProblem, JobRow, ResourceRow } from '@systole/api';
import { type Cib, type Job, type JobRecord, jobRecordOf, type JobRun, jobsOf, resourceIdOf } from '@systole/cib';
import { defined } from '@systole/kernel';
import { isMeantToRun } from '@systole/pe/services';
import { isDelayed } from './delay.ts';
import { isRepeatDue } from './next-step.ts';
import { emptyRecord, lastEndedRun, openRun } from './records.ts';

/** How late a run may be before that is reported. A failover usually takes less. */
export const lateAfterS = 60;

const results: Readonly<Record<NonNullable<JobRun['result']>, string>> = {
  succeeded: 'succeeded',
  failed: 'failed',
  timedOut: 'timed out',
  interrupted: 'was interrupted',
  missed: 'was missed',
};

/** `failed on n1: exit code 2`. */
export const describeRun = ({ result, node, cause }: JobRun): string =>
  `${result === undefined ? 'is running' : results[result]} on ${node}${cause === undefined ? '' : `: ${cause}`}`;

/** The text has no time in it, so that a job which keeps failing sends one alert. */
function problemOf(job: Job, record: JobRecord, now: number, obstacle: string): JobProblem | undefined {
  const [open, last] = [openRun(record), lastEndedRun(record)];
  if (record.next !== undefined && now > record.next + lateAfterS)
    return open === undefined
      ? { kind: 'missed', text: `a run is overdue${obstacle}` }
      : { kind: 'overlong', text: `a run on ${open.node} has not finished, and the next one is overdue` };
  if (last === undefined || last.result === 'succeeded' || last.isDismissed === true) {
    const isPlanned = job.schedule !== undefined && record.schedule === job.schedule;
    return isPlanned && record.next === undefined && open === undefined
      ? { kind: 'unscheduled', text: `the schedule "${job.schedule}" has no next run` }
      : undefined;
  }
  return {
    kind: last.result === 'interrupted' || last.result === 'missed' ? last.result : 'failed',
    text: `the last run ${describeRun(last)}`,
    ...((open?.trigger === 'repeat' || isRepeatDue(job, record)) && { isRepeated: true }),
  };
}

/** `now` is Unix time in milliseconds. A job that the operator has stopped has no problem. */
export const jobRows = (cib: Cib, rows: readonly ResourceRow[], now: number): readonly JobRow[] =>
  jobsOf(cib.configuration).map((job) => {
    const { name, service, resource, schedule: configured } = job;
    const record = jobRecordOf(cib.status, resource) ?? emptyRecord;
    const { schedule = configured, timeZone, next, lastSuccessAt, requestedBy, runs } = record;
    const row = rows.find(({ id }) => resourceIdOf(id) === resource);
    const [node] = row?.role === 'Started' ? row.nodes : [];
    const state = row?.managed === false ? 'paused' : row !== undefined && !isMeantToRun(row) ? 'stopped' : 'enabled';
    const obstacle =
      state === 'paused'
        ? ' because of maintenance'
        : node === undefined
          ? ', because the job is not active on any node'
          : '';
    // A run that waits for a procedure is not late.
    const problem =
      state === 'stopped'
        ? undefined
        : problemOf(job, record, isDelayed(cib, job, node, now) ? -Infinity : now / 1000, obstacle);
    return {
      name,
      service,
      resource,
      state,
      ...defined({ node, schedule, timeZone, next, lastSuccessAt, requestedBy, problem }),
      runs: runs.map(({ boot: _boot, output: _output, ...run }) => run),
    };
  });
