/**
 * Runs fence agents on this node. A job is one action on one device, for the local fencer or a peer's. It waits for its
 * delay and for the device to be free, runs, and is retried on failure if time allows.
 *
 * A failed agent is retried after one second, up to the configured number of attempts (2 by default). No retry starts
 * after 70% of the timeout, because its result would arrive too late. A timeout is final.
 */
import { type Secret, secretParameters, withoutEchoes } from '@systole/cib';
import {
  type Instant,
  invariant,
  type KillProcess,
  type ProcessEnded,
  type StartProcess,
  type StartTimer,
  type StopTimer,
  describeStuck,
} from '@systole/kernel';
import type { AgentCommand } from '@systole/ra';
import { causeOfFailure, lastLine } from './agent-output.ts';

const retryDelayMs = 1000;
const heldAgainMs = 50;
const retryShare = 0.7;
/** Fence agents are killed immediately on timeout, so that the next device can be tried without delay. */
const killAfterMs = 0;
const outputLimitBytes = 64 * 1024;

export interface JobRequest {
  readonly id: string;
  readonly device: string;
  /** Maximum number of concurrent jobs on the device. */
  readonly limit: number;
  readonly command: AgentCommand;
  readonly timeoutMs: number;
  readonly delayMs: number;
  readonly tries: number;
  /** Exit codes that count as success. */
  readonly goodCodes: readonly number[];
  /** Returns true while the job must not run although its delay is over. Polled repeatedly. */
  readonly isHeld?: () => boolean;
  /** An `urgent` job interrupts a `low` one that occupies its device. The interrupted job runs again afterwards. */
  readonly priority?: 'urgent' | 'low';
  /** Called just before the agent first runs. */
  readonly onBegin?: () => void;
  /** Replaces the command once all its tries have failed, for one attempt in the remaining time. */
  readonly fallback?: Pick<JobRequest, 'command' | 'onBegin'>;
}

export interface JobResult {
  readonly id: string;
  readonly device: string;
  readonly outcome: 'ok' | 'failed' | 'timedOut';
  readonly exitCode: number | undefined;
  readonly stdout: string;
  /** The most informative line of the agent's output, or a description of how it ended. */
  readonly reason: string;
}

type Phase = 'delayed' | 'queued' | 'running' | 'resting';

interface Job extends JobRequest {
  phase: Phase;
  attempt: number;
  isFallingBack?: true;
  /** How many attempts an urgent job has cut short. They do not count as tries. */
  interruptions: number;
  /** When the job entered its device's queue. */
  queuedAt: Instant;
  /** When the job first ran. Its timeout is measured from then. */
  begunAt: Instant | undefined;
}

export type JobEffect = StartProcess | KillProcess | StartTimer | StopTimer;

const prefix = 'stonith/job/';

export class Jobs {
  readonly #jobs = new Map<string, Job>();
  #late: JobResult[] = [];
  readonly #emit: (effect: JobEffect) => void;

  constructor(emit: (effect: JobEffect) => void) {
    this.#emit = emit;
  }

  has(id: string): boolean {
    return this.#jobs.has(id);
  }

  /** Whether the job's agent has been started. */
  hasBegun(id: string): boolean {
    return this.#jobs.get(id)?.begunAt !== undefined;
  }

  start(request: JobRequest, now: Instant): void {
    const job: Job = { ...request, phase: 'queued', attempt: 0, interruptions: 0, queuedAt: now, begunAt: undefined };
    this.#jobs.set(job.id, job);
    if (job.delayMs > 0) {
      job.phase = 'delayed';
      this.#emit({ type: 'startTimer', id: `${prefix}${job.id}`, delayMs: job.delayMs });
    }
    this.#fill(job.device, now);
  }

  /** Starts queued jobs while the device has capacity. A job that is still in its delay blocks no other. */
  #fill(device: string, now: Instant): void {
    const queued = [...this.#jobs.values()].filter((job) => job.device === device && job.phase === 'queued');
    for (const job of queued.toSorted((a, b) => Number(a.priority === 'low') - Number(b.priority === 'low'))) {
      const busy = [...this.#jobs.values()].filter(
        (other) => other.device === device && (other.phase === 'running' || other.phase === 'resting'),
      );
      const isFull = busy.length >= job.limit;
      const yielding =
        isFull && job.priority === 'urgent' ? busy.find(({ priority }) => priority === 'low') : undefined;
      if (isFull && yielding === undefined) continue;
      if (job.isHeld?.() === true) {
        job.phase = 'delayed';
        this.#emit({ type: 'startTimer', id: `${prefix}${job.id}`, delayMs: heldAgainMs });
        continue;
      }
      if (now - (job.begunAt ?? job.queuedAt) > job.timeoutMs) {
        // The originator has given up by now, and acting could take down a node that is back in service.
        this.#jobs.delete(job.id);
        const reason = 'the device was busy for too long';
        const result = { id: job.id, device, exitCode: undefined, stdout: '', reason };
        this.#late.push({ ...result, outcome: 'timedOut' });
        continue;
      }
      if (yielding !== undefined) this.#interrupt(yielding);
      if (job.begunAt === undefined) job.onBegin?.();
      job.begunAt ??= now;
      this.#run(job, now);
    }
  }

  #interrupt(job: Job): void {
    this.#halt(job);
    if (job.phase === 'running') job.interruptions += 1;
    job.phase = 'queued';
  }

  #halt(job: Job): void {
    if (job.phase === 'running') {
      this.#emit({ type: 'killProcess', id: `${prefix}${job.id}#${job.attempt}`, signal: 'SIGKILL' });
    } else {
      this.#emit({ type: 'stopTimer', id: `${prefix}${job.id}` });
    }
  }

  #run(job: Job, now: Instant): void {
    invariant(this.#jobs.get(job.id) === job, 'a job that was cancelled or has ended starts no agent');
    invariant(job.phase === 'queued' || job.phase === 'resting', 'a job runs one agent at a time, after its delay');
    const timeoutMs = Math.max(1, job.timeoutMs - (now - (job.begunAt ?? now)));
    const fallback = job.isFallingBack === true ? job.fallback : undefined;
    fallback?.onBegin?.();
    job.attempt += 1;
    job.phase = 'running';
    this.#emit({
      type: 'startProcess',
      id: `${prefix}${job.id}#${job.attempt}`,
      ...(fallback ?? job).command,
      timeoutMs,
      killAfterMs,
      outputLimitBytes,
      secretsOf: job.device,
    });
  }

  /**
   * Returns the job's result if this process completes it. Undefined if the job will be retried or the process is
   * unknown.
   */
  processEnded(input: ProcessEnded, now: Instant): JobResult | undefined {
    if (!input.id.startsWith(prefix)) return undefined;
    const job = this.#jobs.get(input.id.slice(prefix.length, input.id.lastIndexOf('#')));
    if (job?.phase !== 'running' || input.id !== `${prefix}${job.id}#${job.attempt}`) return undefined;
    const { outcome } = input;
    if (outcome.type === 'timedOut') {
      return this.#finish(
        job,
        'timedOut',
        undefined,
        input,
        `timed out after ${job.timeoutMs} ms${describeStuck(input)}`,
        now,
      );
    }
    const exitCode = outcome.type === 'exited' ? outcome.code : undefined;
    if (exitCode !== undefined && job.goodCodes.includes(exitCode)) {
      return this.#finish(job, 'ok', exitCode, input, lastLine(input), now);
    }
    const spentMs = now - (job.begunAt ?? now);
    const canRetry = job.attempt - job.interruptions < job.tries && spentMs < retryShare * job.timeoutMs;
    if (canRetry || (job.fallback !== undefined && job.isFallingBack !== true)) {
      if (!canRetry) job.isFallingBack = true;
      job.phase = 'resting';
      this.#emit({ type: 'startTimer', id: `${prefix}${job.id}`, delayMs: retryDelayMs });
      return undefined;
    }
    return this.#finish(job, 'failed', exitCode, input, whyFailed(input), now);
  }

  /** Returns true if the timer belongs to a job. */
  timerExpired(id: string, now: Instant): boolean {
    if (!id.startsWith(prefix)) return false;
    const job = this.#jobs.get(id.slice(prefix.length));
    if (job?.phase === 'delayed') {
      job.phase = 'queued';
      job.queuedAt = now;
      this.#fill(job.device, now);
    } else if (job?.phase === 'resting' && job.isHeld?.() === true) {
      this.#emit({ type: 'startTimer', id, delayMs: heldAgainMs });
    } else if (job?.phase === 'resting') {
      this.#run(job, now);
    }
    return true;
  }

  /** Returns and clears the results of jobs that expired in the queue. */
  takeLate(): readonly JobResult[] {
    const late = this.#late;
    this.#late = [];
    return late;
  }

  /** Cancels a job and returns true, unless it has started and `isFinal` says that its effect cannot be undone. */
  cancel(id: string, isFinal: boolean, now: Instant): boolean {
    const job = this.#jobs.get(id);
    if (job === undefined || (job.begunAt !== undefined && isFinal)) return false;
    this.abandon(id, now);
    return true;
  }

  /** Stops a job without producing a result. */
  abandon(id: string, now: Instant): void {
    const job = this.#jobs.get(id);
    if (job === undefined) return;
    this.#jobs.delete(id);
    this.#halt(job);
    this.#fill(job.device, now);
  }

  #finish(
    job: Job,
    outcome: JobResult['outcome'],
    exitCode: number | undefined,
    ended: ProcessEnded,
    reason: string,
    now: Instant,
  ): JobResult {
    this.#jobs.delete(job.id);
    this.#fill(job.device, now);
    return {
      id: job.id,
      device: job.device,
      outcome,
      exitCode,
      stdout: ended.stdout,
      reason: withoutEchoes(reason, secretsOf(job.command)),
    };
  }
}

/** Fence agents repeat their options, or whole command lines, in error messages. Options are on standard input or in the environment. */
function secretsOf({ stdin, environment }: AgentCommand): readonly Secret[] {
  const options = stdin
    .split('\n')
    .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]);
  return secretParameters({ ...environment, ...(Object.fromEntries(options) as Record<string, string>) });
}

function whyFailed(ended: ProcessEnded): string {
  const { outcome } = ended;
  const words = causeOfFailure(ended);
  switch (outcome.type) {
    case 'exited':
      return words === ''
        ? `the agent exited with code ${outcome.code}`
        : `the agent exited with code ${outcome.code}: ${words}`;
    case 'signalled':
      return `the agent was killed by ${outcome.signal}`;
    case 'notStarted':
      return `the agent could not be run: ${outcome.message}`;
    case 'timedOut':
      return 'the agent timed out';
  }
}
