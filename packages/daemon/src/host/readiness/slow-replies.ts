/** Work that may outlast the cluster query that asked for it. The caller repeats its question until it gets the result. */
import { setTimeout as sleep } from 'node:timers/promises';

/** How long a result waits for the repeated question. A later one is about a machine that may have changed. */
const keptMs = 20_000;

/** How long a reply waits for the work. Release 0.6.0 asks only once, so the first reply waits as long as it can. */
interface WaitMs {
  readonly first: number;
  readonly repeated: number;
}

export class SlowReplies<Result> {
  readonly #jobs = new Map<string, Promise<Result>>();
  readonly #waitMs: WaitMs;

  constructor(waitMs: WaitMs) {
    this.#waitMs = waitMs;
  }

  /** Undefined while the work is in progress. Once its result or error has been returned, the same question starts it again. */
  async reply(question: string, work: () => Promise<Result>): Promise<Result | undefined> {
    const waitMs = this.#waitMs[this.#jobs.has(question) ? 'repeated' : 'first'];
    const job = this.#jobs.get(question) ?? this.#begin(question, work);
    const ended = await Promise.race([Promise.allSettled([job]), sleep(waitMs, undefined, { ref: false })]);
    if (ended === undefined) return undefined;
    this.#forget(question, job);
    return await job;
  }

  #begin(question: string, work: () => Promise<Result>): Promise<Result> {
    const job = work();
    const expire = (): void => void setTimeout(() => this.#forget(question, job), keptMs).unref();
    this.#jobs.set(question, job);
    void job.then(expire, expire);
    return job;
  }

  #forget(question: string, job: Promise<Result>): void {
    if (this.#jobs.get(question) === job) this.#jobs.delete(question);
  }
}
