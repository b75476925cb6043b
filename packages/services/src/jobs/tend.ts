/** Executes the next step of a job. The daemon and the simulator supply the machine and the cluster. */
import { type Change, type Cib, type Job, type JobRecord, jobRecordOf, type JobRun, jobsOf } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { Steps } from '@systole/ra/replication/member';
import { type JobFacts, nextStep, type Trigger } from './next-step.ts';
import {
  emptyRecord,
  type Ending,
  openRun,
  type Plan,
  recordChange,
  withClaim,
  withEnding,
  withoutClaim,
  withoutOutput,
  withoutRequest,
  withPlan,
} from './records.ts';

export interface JobSituation extends JobFacts {
  readonly cib: Cib;
  readonly timeZone: string;
}

/** What a machine knows about a run. With `ready` or `stopped`, it has no record of it, and will refuse to launch it. */
export type Inspection = { readonly boot?: string } & (
  | { readonly state: 'ready' | 'stopped' | 'running' }
  | { readonly state: 'ended'; readonly ending: Ending }
);

export interface TimerReading {
  /** Its calendar events. */
  readonly schedules: readonly string[];
  /** When the timer was started on this node. */
  readonly activeSince?: number;
  /** The latest run since the timer was started. */
  readonly run?: Pick<JobRun, 'id' | 'startedAt'>;
}

/** A method that fails throws. The step is then repeated. */
export interface JobHost {
  /** The default is the jobs that the operator has defined. */
  jobs?(cib: Cib): readonly Job[];
  /** Undefined without quorum. */
  situation(resource: string): JobSituation | undefined;
  /** True once a quorum has stored the change. After false, it may still be applied. */
  commit(change: Change): Steps<boolean>;
  newRunId(): string;
  /** The first time after `after` that matches one of the calendar events. */
  nextTime(schedules: readonly string[], timeZone: string, after: number): Steps<number | undefined>;
  /** A run has `ended` only when none of its processes is left. */
  inspect(job: Job, run?: JobRun): Steps<Inspection>;
  /** Does nothing if the resource has been stopped. Returns the problem, if the agent has failed. */
  launch(job: Job, run: JobRun): Steps<string | undefined>;
  readTimer(job: Job): Steps<TimerReading>;
  triggerTimer(job: Job): Steps;
  /** Reports a run that has begun or ended. */
  report(job: Job, run: JobRun): void;
}

/** systemd fires a timer up to a minute late by default. This is less than `lateAfterS`, so that the wait is not reported. */
const timerDelayS = 45;

/** The cluster's own jobs, such as backups, have records under keys that no resource can have. */
export const isOwnJob = (key: string): boolean => key.includes('#');

/** The jobs, and the records of former ones. */
export const jobResources = ({ configuration, status }: Cib): readonly string[] => [
  ...new Set([
    ...jobsOf(configuration).map(({ resource }) => resource),
    ...Object.keys(status.jobs ?? {}).filter((key) => !isOwnJob(key)),
  ]),
];

class Tending {
  readonly #host: JobHost;
  readonly #job: Job;
  readonly #seen: JobSituation;
  #stored: JobRecord | undefined;

  constructor(host: JobHost, job: Job, seen: JobSituation) {
    this.#host = host;
    this.#job = job;
    this.#seen = seen;
    this.#stored = jobRecordOf(seen.cib.status, job.resource);
  }

  get #record(): JobRecord {
    return this.#stored ?? emptyRecord;
  }

  *#commit(record: JobRecord): Steps<boolean> {
    const isStored = yield* this.#host.commit(recordChange(this.#seen.cib, this.#job.resource, this.#stored, record));
    if (isStored) this.#stored = record;
    return isStored;
  }

  /** A schedule keeps its time zone, because after a failover to a node in another one, 03:00 would come twice. */
  #emptyPlan(schedule = this.#job.schedule ?? ''): Required<Omit<Plan, 'next'>> {
    const timeZone = (this.#record.schedule === schedule ? this.#record.timeZone : undefined) ?? this.#seen.timeZone;
    return { schedule, timeZone, plannedAt: this.#seen.now };
  }

  *#plan(after: number, schedules = (this.#job.schedule ?? '').split('; ')): Steps<Plan> {
    const plan = this.#emptyPlan(schedules.join('; '));
    const next = schedules.length === 0 ? undefined : yield* this.#host.nextTime(schedules, plan.timeZone, after);
    return { ...plan, ...defined({ next }) };
  }

  /** After an error, the record has no due time. The status reports that, and `recheck` tries again. */
  *plan(after: number): Steps {
    let plan: Plan = this.#emptyPlan();
    try {
      plan = yield* this.#plan(after);
    } catch (error) {
      yield* this.#commit(withPlan(this.#record, plan));
      throw error;
    }
    yield* this.#commit(withPlan(this.#record, plan));
  }

  *redact(): Steps {
    yield* this.#commit(withoutOutput(this.#record));
  }

  *recheck(after: number): Steps {
    const plan = yield* this.#plan(after);
    if (plan.next !== undefined) yield* this.#commit(withPlan(this.#record, plan));
  }

  *end(ending: Ending, record = this.#record): Steps {
    const [run] = (yield* this.#commit(withEnding(record, ending))) ? this.#record.runs : [];
    if (run !== undefined) this.#host.report(this.#job, run);
  }

  *follow(run: JobRun, launchProblem?: string): Steps {
    const found = yield* this.#host.inspect(this.#job, run);
    const endedAt = this.#seen.now;
    if (found.state === 'running') return;
    if (found.state === 'ended') yield* this.end(found.ending);
    else if (found.boot !== run.boot)
      yield* this.end({ result: 'interrupted', endedAt, cause: `${run.node} restarted` });
    else if (launchProblem !== undefined) yield* this.end({ result: 'failed', endedAt, cause: launchProblem });
    else yield* this.#commit(withoutClaim(this.#record));
  }

  *start(trigger: Trigger): Steps {
    const [host, job, { self: node, now }] = [this.#host, this.#job, this.#seen];
    const { state, boot } = yield* host.inspect(job);
    if (state !== 'ready') return;
    // Planning from the present makes up any number of missed times with one run.
    const record = trigger.trigger === 'schedule' ? withPlan(this.#record, yield* this.#plan(now)) : this.#record;
    const run: JobRun = { id: host.newRunId(), node, ...trigger, startedAt: now, ...defined({ boot }) };
    if (!(yield* this.#commit(withClaim(record, run)))) return;
    // During the wait, the member may have adopted a CIB without the claim, or lost its partner.
    const after = host.situation(job.resource);
    const claimed = after && openRun(jobRecordOf(after.cib.status, job.resource) ?? emptyRecord);
    if (claimed?.id !== run.id || after?.holders[0] !== node || !after.mayStart()) return;
    const problem = yield* host.launch(job, run);
    if (problem === undefined) host.report(job, run);
    yield* this.follow(run, problem);
  }

  *watch(): Steps {
    const { self: node, now } = this.#seen;
    const { schedules, activeSince = -Infinity, run: found } = yield* this.#host.readTimer(this.#job);
    const { schedule, next = Infinity, plannedAt = now, runs } = this.#record;
    const isNew = found !== undefined && !runs.some(({ id }) => id === found.id);
    const isPlanned = schedule === schedules.join('; ') && plannedAt <= now;
    const isMissed = isPlanned && next < activeSince;
    if (!isNew && !isMissed && isPlanned && now < next + timerDelayS) return;
    const planned = withPlan(this.#record, yield* this.#plan(now, [...schedules]));
    if (isNew) {
      const run: JobRun = { ...found, node, trigger: 'timer' };
      if (yield* this.#commit(withClaim(planned, run))) yield* this.follow(run);
    } else if (isMissed) {
      // It is not made up, because another node may have begun it and gone down before recording that.
      const run: JobRun = { id: this.#host.newRunId(), node, trigger: 'timer', due: next, startedAt: next };
      const cause = 'the timer was started after the due time';
      yield* this.end({ result: 'missed', endedAt: next, cause }, { ...planned, runs: [run, ...runs] });
    } else yield* this.#commit(planned);
  }

  *trigger(): Steps {
    if (yield* this.#commit(withoutRequest(this.#record))) yield* this.#host.triggerTimer(this.#job);
  }
}

/** A member must not call this again for a resource until it has returned. `mayWatch` limits how often timers are queried. */
export function* tend(host: JobHost, resource: string, mayWatch = true): Steps {
  const seen = host.situation(resource);
  if (seen === undefined) return;
  const job = (host.jobs?.(seen.cib) ?? jobsOf(seen.cib.configuration)).find((one) => one.resource === resource);
  const record = jobRecordOf(seen.cib.status, resource);
  const step = nextStep(job, record, seen);
  if (step?.type === 'forget') yield* host.commit(recordChange(seen.cib, resource, record, undefined));
  if (step === undefined || step.type === 'forget' || job === undefined) return;
  const tending = new Tending(host, job, seen);
  switch (step.type) {
    case 'follow':
      return yield* tending.follow(step.run);
    case 'lose':
      return yield* tending.end({ result: 'interrupted', endedAt: seen.now, cause: `${step.run.node} went down` });
    case 'plan':
      return yield* tending.plan(step.after);
    case 'redact':
      return yield* tending.redact();
    case 'recheck':
      return yield* tending.recheck(step.after);
    case 'start': {
      const { type: _type, ...trigger } = step;
      return yield* tending.start(trigger);
    }
    case 'watch':
      return mayWatch ? yield* tending.watch() : undefined;
    case 'trigger':
      return yield* tending.trigger();
  }
}
