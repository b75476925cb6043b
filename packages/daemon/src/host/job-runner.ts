/** Executes this node's steps of the scheduled jobs (`jobs/tend.ts` in `services`). */
import { randomBytes } from 'node:crypto';
import {
  type Change,
  dataRecordsOf,
  echoesInCib,
  type Job,
  jobRecordOf,
  type JobRun,
  jobsOf,
  withoutCredentials,
} from '@systole/cib';
import { clusterAuthor } from '@systole/crm';
import { defined, printable } from '@systole/kernel';
import type { Logger } from '@systole/linux/system/log';
import { bootMountsAbove } from '@systole/machine/survey/local-state';
import { nextCalendarTime, type Site } from '@systole/machine/units/calendar';
import { inspectRun, launchRun } from '@systole/machine/units/job-runs';
import { inspectTimerRun, readTimer, triggerTimer } from '@systole/machine/units/timer-runs';
import { awaiting, perform } from '@systole/ra/steps';
import { describeRun } from '@systole/services/jobs/job-rows';
import { recordChange, withDismissal } from '@systole/services/jobs/records';
import { type Inspection, type JobHost, jobResources, tend } from '@systole/services/jobs/tend';
import { jobSituation } from '@systole/status/job-situation';
import type { Backend } from '../http/request/backend.ts';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

const tickMs = 1000;
/** Each query of a timer starts two processes. */
const ticksPerTimerQuery = 5;
const ticksAfterError = 10;
/** More than a cluster has jobs. */
const exhaustedMax = 1000;
const causeLengthMax = 300;

interface RunnerParts extends Site, Pick<Backend, 'node' | 'wall' | 'timeZone' | 'request' | 'record'> {
  readonly log: Pick<Logger, 'info' | 'warn'>;
}

export class JobRunner {
  readonly #parts: RunnerParts;
  readonly #host: JobHost;
  readonly #closing = new AbortController();
  readonly #busy = new Set<string>();
  /** The last error of each job, so that a lasting one is logged once. */
  readonly #errors = new Map<string, { readonly text: string; readonly tick: number }>();
  /** The queries that have found no due time. Each is repeated every second, for as long as its job exists. */
  readonly #exhausted = new Set<string>();
  #tick = 0;

  constructor(parts: RunnerParts) {
    this.#parts = parts;
    this.#host = {
      situation: (resource) => jobSituation(parts, resource),
      commit: (change) => awaiting(this.#commit(change)),
      newRunId: () => randomBytes(8).toString('hex'),
      nextTime: (...query) => awaiting(this.#nextTime(...query)),
      inspect: (job, run) => awaiting(this.#inspect(job, run)),
      launch: (job, { id }) => awaiting(this.#launch(job, id)),
      readTimer: ({ unit = '' }) => awaiting(readTimer(parts, unit)),
      triggerTimer: ({ unit = '' }) => awaiting(triggerTimer(parts, unit)),
      report: (job, run) => this.#report(job, run),
    };
  }

  readonly periodicCheck: PeriodicCheck = {
    intervalMs: tickMs,
    isNeeded: () => jobResources(this.#parts.node.cib).length > 0,
    run: () => {
      this.#tick += 1;
      for (const resource of jobResources(this.#parts.node.cib)) void this.#tend(resource);
    },
  };

  /** For a cleanup: the last run of these jobs is no longer reported. */
  async dismiss(resource: string | undefined): Promise<void> {
    const { node } = this.#parts;
    for (const job of jobsOf(node.cib.configuration)) {
      const record = jobRecordOf(node.cib.status, job.resource);
      if (record === undefined || ![undefined, job.resource, job.service].includes(resource)) continue;
      const after = withDismissal(record);
      if (after !== record) await this.#commit(recordChange(node.cib, job.resource, record, after));
    }
  }

  close(): void {
    this.#closing.abort();
  }

  async #tend(resource: string): Promise<void> {
    const last = this.#errors.get(resource);
    if (this.#busy.has(resource) || (last !== undefined && this.#tick < last.tick + ticksAfterError)) return;
    this.#busy.add(resource);
    try {
      await perform(tend(this.#host, resource, this.#tick % ticksPerTimerQuery === 0), this.#closing.signal);
      this.#errors.delete(resource);
    } catch (error) {
      if (String(error) !== last?.text && !this.#closing.signal.aborted)
        this.#parts.log.warn({ event: 'job.error', resource, err: error }, `could not start or inspect ${resource}`);
      this.#errors.set(resource, { text: String(error), tick: this.#tick });
    }
    this.#busy.delete(resource);
  }

  async #nextTime(schedules: readonly string[], timeZone: string, after: number): Promise<number | undefined> {
    const key = JSON.stringify([schedules, timeZone, after]);
    if (this.#exhausted.has(key)) return undefined;
    const next = await nextCalendarTime(this.#parts, schedules, timeZone, after);
    if (this.#exhausted.size >= exhaustedMax) this.#exhausted.clear();
    if (next === undefined) this.#exhausted.add(key);
    return next;
  }

  async #commit(change: Change): Promise<boolean> {
    const command = 'update the record of a job';
    const answer = await this.#parts.request({ type: 'change', change, user: clusterAuthor, command });
    if (!answer.ok && ['invalid', 'refused'].includes(answer.code)) throw new Error(answer.message);
    return answer.ok;
  }

  async #launch(job: Job, id: string): Promise<string | undefined> {
    const { mounts = [], declared = 'auto' } =
      dataRecordsOf(this.#parts.node.cib.configuration).get(job.resource) ?? {};
    const points = [...mounts, ...(await bootMountsAbove(job.parameters.get('directory') ?? '/'))];
    return await launchRun(this.#parts, job, id, { points, storage: declared });
  }

  async #inspect(job: Job, run: JobRun | undefined): Promise<Inspection> {
    const found =
      run?.trigger === 'timer'
        ? await inspectTimerRun(this.#parts, job.unit ?? '', run.id, Math.floor(this.#parts.wall() / 1000))
        : await inspectRun(this.#parts, job, run?.id);
    if (found.state !== 'ended') return found;
    const { cause } = found.ending;
    const masked = cause && withoutCredentials(cause, echoesInCib(this.#parts.node.cib)).slice(0, causeLengthMax);
    return { ...found, ending: { ...found.ending, ...defined({ cause: masked && printable(masked.toWellFormed()) }) } };
  }

  /** Only failures go into the event history, which a job that runs every minute would otherwise fill. */
  #report({ name, resource }: Job, run: JobRun): void {
    const { log, record } = this.#parts;
    const [text, fields] = [`job ${name} ${describeRun(run)}`, { resource, node: run.node }];
    if (run.result === undefined) log.info({ event: 'job.started', ...fields }, text);
    else if (run.result === 'succeeded') log.info({ event: 'job.succeeded', ...fields }, text);
    else record('warn', 'job.failed', text, fields);
  }
}
