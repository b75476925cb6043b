/** `systole service run`, and the runs of a job in `service show`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobRow } from '@systole/api';
import type { JobRun } from '@systole/cib';
import { epoch, formatDuration, printable, sh, SystoleError } from '@systole/kernel';
import { formatDate } from '@systole/kernel/format-date';
import { describeRun } from '@systole/services/jobs/job-rows';
import { requestRun } from '@systole/services/jobs/request-run';
import { clusterTimeZone } from '../../host/time-zone.ts';
import type { Context } from '../../shell/context.ts';
import { announce, markLog } from './report.ts';

type Rows = readonly (readonly string[])[];

const pollMs = 1000;

const timeIn = ({ timeZone = clusterTimeZone() }: JobRow, seconds: number): string =>
  formatDate('%F %T', epoch(seconds * 1000), timeZone);

function describeRunFully(job: JobRow, run: JobRun): string {
  const { startedAt, endedAt, trigger, due, user } = run;
  const notes = [
    ...(endedAt === undefined || run.result === 'interrupted' || run.result === 'missed'
      ? []
      : [endedAt > startedAt ? formatDuration((endedAt - startedAt) * 1000) : 'under 1s']),
    ...(trigger === 'request' ? [`requested by ${user}`] : []),
    ...(trigger === 'repeat' ? ['repeated'] : []),
    ...(trigger === 'schedule' && due !== undefined && startedAt - due > 60 ? [`was due ${timeIn(job, due)}`] : []),
  ];
  return printable(
    `${timeIn(job, startedAt)} ${describeRun(run)}${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`,
  );
}

function describeNext(job: JobRow): string {
  const { state, next, timeZone, node } = job;
  if (state !== 'enabled') return `none while the job is ${state === 'stopped' ? state : 'in maintenance'}`;
  if (next === undefined) return timeZone === undefined ? 'not planned yet' : 'none in its calendar';
  return `${timeIn(job, next)} ${timeZone ?? ''}${node === undefined ? '' : `, on ${node}`}`;
}

export const jobLines = (job: JobRow): Rows => [
  ...(job.name === job.service ? [] : [['job', job.name]]),
  ['next run', describeNext(job)],
  ...job.runs.map((run) => ['run', describeRunFully(job, run)]),
];

/** The first run that is newer than those of `before`. */
function runAfter(before: JobRow, { runs }: JobRow): JobRun | undefined {
  return runs.findLast(({ id, result }) => result !== 'missed' && !before.runs.some((one) => one.id === id));
}

export async function run(context: Context, name: string, onRequested?: () => void): Promise<void> {
  if (context.options.isDryRun) {
    const [cib, { jobs = [] }] = await Promise.all([context.client.cib(), context.client.status()]);
    const { node } = requestRun(cib, jobs, name, '').job;
    return context.answer({ service: name, node }, `${name} would run now on ${node}. Its schedule is not changed.`);
  }
  const planned = (await context.client.status()).jobs?.find(({ service }) => service === name);
  const newLog = await markLog(context.client, name, planned?.node ?? '');
  const before = await context.client.runJob({ name });
  onRequested?.();
  announce(context, `Running ${name} on ${before.node}. If you press Ctrl-C, the run continues.`);
  for (;;) {
    await sleep(pollMs);
    const job = (await context.client.status()).jobs?.find(({ resource }) => resource === before.resource);
    if (job === undefined) throw new SystoleError('failed', `${name} was removed`);
    const own = runAfter(before, job);
    if (own === undefined && job.state !== 'enabled')
      throw new SystoleError('failed', `${name} is stopped or in maintenance; the run begins when that ends`);
    if (own?.result === undefined) continue;
    const text = `${name} ${printable(describeRun(own))}${await newLog()}`;
    if (own.result === 'succeeded') return context.answer({ service: name, run: own }, text);
    throw new SystoleError('failed', `${text}\nFor its whole output: ${sh`systole service logs ${name}`}`, {
      details: { run: own },
    });
  }
}

/** The answer of `service add`. */
export async function describeJob(context: Context, name: string): Promise<string> {
  const job = (await context.client.status()).jobs?.find(({ service }) => service === name);
  const next = job === undefined ? '' : ` Next run: ${describeNext(job)}.`;
  return `${name} is scheduled.${next} To test it now: ${sh`systole service run ${name}`}`;
}
