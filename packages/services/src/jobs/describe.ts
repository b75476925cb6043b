/** The runs of a job, as the `service` commands print them. */
import type { JobRow, StatusReport } from '@systole/api';
import type { JobRun } from '@systole/cib';
import { epoch, formatDuration, printable, sh } from '@systole/kernel';
import { formatDate } from '@systole/kernel/format-date';
import { describeRun } from './job-rows.ts';

const timeIn = (timeZone: string, seconds: number): string => formatDate('%F %T', epoch(seconds * 1000), timeZone);

function describeRunFully(zone: string, run: JobRun): string {
  const { startedAt, endedAt, trigger, due, user } = run;
  const notes = [
    ...(endedAt === undefined || run.result === 'interrupted' || run.result === 'missed'
      ? []
      : [endedAt > startedAt ? formatDuration((endedAt - startedAt) * 1000) : 'under 1s']),
    ...(trigger === 'request' ? [`requested by ${user}`] : []),
    ...(trigger === 'repeat' ? ['repeated'] : []),
    ...(trigger === 'schedule' && due !== undefined && startedAt - due > 60 ? [`was due ${timeIn(zone, due)}`] : []),
  ];
  return printable(
    `${timeIn(zone, startedAt)} ${describeRun(run)}${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`,
  );
}

function describeNext(job: JobRow, clusterZone: string): string {
  const { state, next, timeZone, node } = job;
  if (state !== 'enabled') return `none while the job is ${state === 'stopped' ? state : 'in maintenance'}`;
  if (next === undefined) return timeZone === undefined ? 'not planned yet' : 'none in its calendar';
  return `${timeIn(timeZone ?? clusterZone, next)} ${timeZone ?? ''}${node === undefined ? '' : `, on ${node}`}`;
}

export const jobLines = (job: JobRow, clusterZone: string): readonly (readonly string[])[] => [
  ...(job.name === job.service ? [] : [['job', job.name]]),
  ['next run', describeNext(job, clusterZone)],
  ...job.runs.map((run) => ['run', describeRunFully(job.timeZone ?? clusterZone, run)]),
];

/** The answer of `service add`. */
export function describeNewJob(name: string, { jobs, timeZone = 'UTC' }: StatusReport): string {
  const job = jobs?.find(({ service }) => service === name);
  const next = job === undefined ? '' : ` Next run: ${describeNext(job, timeZone)}.`;
  return `${name} is scheduled.${next} To test it now: ${sh`systole service run ${name}`}`;
}
