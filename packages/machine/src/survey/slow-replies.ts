/** Work that may outlast the cluster query that asked for it. The caller repeats its question until it gets the result. */
import { setTimeout as sleep } from 'node:timers/promises';

/** How long a result waits for the repeated question. A later one is about a machine that may have changed. */
const keptMs = 20_000;

interface Timing {
  /** How long a reply waits for the work. */
  readonly waitMs: number;
  /** The same for the first reply, if it differs. */
  readonly firstWaitMs?: number;
  /** For questions with a unique ID: how long every repetition gets the same result, so that the work runs only once. */
  readonly replayMs?: number;
}

export class SlowReplies<Result> {
  readonly #jobs = new Map<string, Promise<Result>>();
  readonly #timing: Timing;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Undefined while the work is in progress. Without `replayMs`, its result or error is returned only once. */
  async reply(question: string, work: () => Promise<Result>): Promise<Result | undefined> {
    const { waitMs, firstWaitMs = waitMs, replayMs } = this.#timing;
    const timeoutMs = this.#jobs.has(question) ? waitMs : firstWaitMs;
    const job = this.#jobs.get(question) ?? this.#begin(question, work);
    const ended = await Promise.race([Promise.allSettled([job]), sleep(timeoutMs, undefined, { ref: false })]);
    if (ended === undefined) return undefined;
    if (replayMs === undefined) this.#forget(question, job);
    return await job;
  }

  #begin(question: string, work: () => Promise<Result>): Promise<Result> {
    const job = work();
    const expire = (): void =>
      void setTimeout(() => this.#forget(question, job), this.#timing.replayMs ?? keptMs).unref();
    this.#jobs.set(question, job);
    void job.then(expire, expire);
    return job;
  }

  #forget(question: string, job: Promise<Result>): void {
    if (this.#jobs.get(question) === job) this.#jobs.delete(question);
  }
}
