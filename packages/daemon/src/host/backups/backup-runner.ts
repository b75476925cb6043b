/** Runs the full backups and the restore tests as jobs (`jobs/tend.ts` in `services`), beside this node's uploads. */
import { randomBytes } from 'node:crypto';
import { type Change, type Cib, type Job, jobRecordOf, type JobRun } from '@systole/cib';
import { clusterAuthor } from '@systole/crm';
import { defined } from '@systole/kernel';
import { nextCalendarTime, type Site } from '@systole/machine/units/calendar';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { awaiting, perform } from '@systole/ra/steps';
import { runRequest } from '@systole/services/backups/request';
import { duties, type Duty, isNeededNow, jobOf, recordKey } from '@systole/services/backups/schedule';
import { backupTargets, sourceOf, testerOf } from '@systole/services/backups/targets';
import { describeRun } from '@systole/services/jobs/job-rows';
import type { Ending } from '@systole/services/jobs/records';
import { type Inspection, isOwnJob, type JobHost, tend } from '@systole/services/jobs/tend';
import { jobSituation } from '@systole/status/job-situation';
import type { Backend } from '../../http/request/backend.ts';
import type { PeriodicCheck } from '../runtime/periodic-check.ts';
import { problemOf, Uploader, type UploaderParts } from './uploader.ts';

const tickMs = 1000;
const pauseAfterErrorMs = 60_000;

interface RunnerParts extends UploaderParts, Pick<Backend, 'wall' | 'timeZone'> {
  readonly site: Site;
}

interface Assignment {
  readonly target: BackupTarget;
  readonly duty: Duty;
}

interface Run extends Assignment {
  readonly id: string;
  readonly controller: AbortController;
  ending?: Ending;
}

const assignmentsIn = ({ configuration }: Cib): ReadonlyMap<string, Assignment> =>
  new Map(
    backupTargets(configuration).flatMap((target) =>
      duties.map((duty) => [recordKey(target.service, duty), { target, duty }]),
    ),
  );

const ownRecords = ({ status }: Cib): readonly string[] => Object.keys(status.jobs ?? {}).filter(isOwnJob);

function holderOf(cib: Cib, { target, duty }: Assignment): string | undefined {
  if (duty === 'backup') return sourceOf(cib, target);
  const last = jobRecordOf(cib.status, recordKey(target.service, duty))?.runs.find(
    ({ result }) => result !== undefined,
  );
  return testerOf(cib, target, last?.result === 'succeeded' ? undefined : last?.node);
}

export class BackupRunner {
  readonly #parts: RunnerParts;
  readonly #uploader: Uploader;
  readonly #host: JobHost;
  /** A run ends with the daemon that has started it. */
  readonly #boot = randomBytes(8).toString('hex');
  readonly #closing = new AbortController();
  /** The latest run of each job. */
  readonly #runs = new Map<string, Run>();
  /** When each job is tended again. */
  readonly #pausedUntil = new Map<string, number>();

  constructor(parts: RunnerParts) {
    this.#parts = parts;
    this.#uploader = new Uploader(parts);
    const noTimer = (): never => {
      throw new Error('a backup has no timer unit');
    };
    this.#host = {
      jobs: (cib) => [...assignmentsIn(cib).values()].map(({ target, duty }) => jobOf(target, duty)),
      situation: (key) => {
        const assignment = assignmentsIn(parts.node.cib).get(key);
        const seen = jobSituation(parts, assignment?.target.resource ?? key);
        const holder = seen && assignment && holderOf(seen.cib, assignment);
        return seen && { ...seen, holders: holder === undefined ? [] : [holder], mayStart: () => true };
      },
      commit: (change) => awaiting(this.#commit(change)),
      newRunId: () => randomBytes(8).toString('hex'),
      nextTime: (...query) => awaiting(nextCalendarTime(parts.site, ...query)),
      inspect: (job, run) => awaiting(Promise.resolve(this.#inspect(job, run))),
      launch: (job, { id }) => awaiting(Promise.resolve(this.#launch(job, id))),
      readTimer: noTimer,
      triggerTimer: noTimer,
      report: (job, run) => this.#report(job, run),
    };
  }

  readonly periodicCheck: PeriodicCheck = {
    intervalMs: tickMs,
    isNeeded: () => this.#uploader.isNeeded || this.#runs.size + ownRecords(this.#parts.node.cib).length > 0,
    run: () => {
      const { cib, self, controller } = this.#parts.node;
      const assignments = assignmentsIn(cib);
      this.#uploader.tend(controller.state.isAgreed && controller.state.quorum === 'held');
      for (const [key, run] of this.#runs) {
        const { target } = assignments.get(key) ?? {};
        const hasLeft = run.duty === 'backup' && target !== undefined && sourceOf(cib, target) !== self;
        if (hasLeft || target?.location !== run.target.location) run.controller.abort();
        if (target === undefined) this.#runs.delete(key);
      }
      for (const key of new Set([...assignments.keys(), ...ownRecords(cib)]))
        void this.#tend(key, assignments.get(key));
    },
  };

  close(): void {
    this.#closing.abort();
    this.#uploader.close();
    for (const { controller } of this.#runs.values()) controller.abort();
  }

  async #tend(key: string, assignment: Assignment | undefined): Promise<void> {
    const { now, record } = this.#parts;
    if (now() < (this.#pausedUntil.get(key) ?? 0)) return;
    this.#pausedUntil.set(key, Infinity);
    try {
      await perform(tend(this.#host, key), this.#closing.signal);
      if (assignment !== undefined) await this.#requestIfNeeded(key, assignment);
      this.#pausedUntil.delete(key);
    } catch (error) {
      if (!this.#closing.signal.aborted)
        record('warn', 'backup.error', `cannot schedule ${key}: ${problemOf(error)}`, {});
      this.#pausedUntil.set(key, now() + pauseAfterErrorMs);
    }
  }

  async #requestIfNeeded(key: string, { target, duty }: Assignment): Promise<void> {
    const { node, wall } = this.#parts;
    const [{ cib, self }, report] = [node, this.#uploader.reportOf(target.service)];
    if (report === undefined || sourceOf(cib, target) !== self) return;
    if (isNeededNow(duty, report, jobRecordOf(cib.status, key), wall() / 1000))
      await this.#commit(runRequest(cib, target.service, duty, clusterAuthor));
  }

  async #commit(change: Change): Promise<boolean> {
    const command = 'update the record of a backup';
    const answer = await this.#parts.request({ type: 'change', change, user: clusterAuthor, command });
    if (!answer.ok && ['invalid', 'refused'].includes(answer.code)) throw new Error(answer.message);
    return answer.ok;
  }

  #inspect({ resource }: Job, wanted: JobRun | undefined): Inspection {
    const [run, boot] = [this.#runs.get(resource), this.#boot];
    if (run === undefined || (run.id !== wanted?.id && run.ending !== undefined)) return { boot, state: 'ready' };
    return run.ending === undefined ? { boot, state: 'running' } : { boot, state: 'ended', ending: run.ending };
  }

  #launch({ resource }: Job, id: string): string | undefined {
    const assignment = assignmentsIn(this.#parts.node.cib).get(resource);
    if (assignment === undefined) return 'the service no longer has backups';
    const run: Run = { ...assignment, id, controller: new AbortController() };
    const end = (result: Ending['result'], cause?: string): void => {
      run.ending = { result, endedAt: Math.floor(this.#parts.wall() / 1000), ...defined({ cause }) };
    };
    this.#runs.set(resource, run);
    this.#execute(run).then(
      () => end('succeeded'),
      (error: unknown) =>
        run.controller.signal.aborted
          ? end('interrupted', 'the service or its location has changed')
          : end('failed', problemOf(error)),
    );
    return undefined;
  }

  /** A full backup needs a series to belong to, and is complete only with the log that follows it. */
  async #execute({ target, duty, controller: { signal } }: Run): Promise<void> {
    const [{ run, shell }, uploader, lock] = [this.#parts, this.#uploader, `${target.service}-${duty}`];
    if (duty === 'test') return void (await run({ name: 'backup-test', input: { target, shell } }, lock, 0, signal));
    await uploader.uploadNow(target);
    await run({ name: 'backup-take', input: { target } }, lock, 0, signal);
    const { needsBackup } = await uploader.uploadNow(target);
    await uploader.publish();
    if (needsBackup === 'first' || needsBackup === 'gap')
      throw new Error('the server has deleted the log that the backup needs');
  }

  #report({ name, service: resource }: Job, run: JobRun): void {
    const [{ record }, text, fields] = [this.#parts, `the ${name} ${describeRun(run)}`, { resource, node: run.node }];
    if (run.result === 'succeeded') record('info', 'backup.succeeded', text, fields);
    else if (run.result !== undefined) record('warn', 'backup.failed', text, fields);
  }
}
