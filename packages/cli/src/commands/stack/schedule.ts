/** Runs jobs concurrently, as far as their dependencies allow. */

/** Each job inspects every node, and polls the daemon. */
const concurrentMax = 4;

export interface Job {
  readonly name: string;
  /** The jobs that must have succeeded. */
  readonly after: readonly string[];
  /** No other job runs at the same time. */
  readonly isExclusive: boolean;
  /** @returns whether it has succeeded. */
  readonly run: () => Promise<boolean>;
}

/** A failure skips only the jobs that depend on it. A job that has begun is always awaited. */
export async function runJobs(jobs: readonly Job[], isStopped: () => boolean = () => false): Promise<void> {
  const waiting = new Set(jobs);
  const running = new Map<Job, Promise<void>>();
  const succeeded = new Set<string>();
  const errors: unknown[] = [];
  do {
    for (const job of waiting) {
      if (errors.length > 0 || isStopped() || running.size >= concurrentMax) break;
      if (!job.after.every((name) => succeeded.has(name))) continue;
      if (running.size > 0 && [job, ...running.keys()].some(({ isExclusive }) => isExclusive)) continue;
      waiting.delete(job);
      const done = job.run().then(
        (isDone) => void (isDone && succeeded.add(job.name)),
        (error: unknown) => void errors.push(error),
      );
      running.set(
        job,
        done.finally(() => running.delete(job)),
      );
    }
  } while (running.size > 0 && (await Promise.race(running.values()).then(() => true)));
  if (errors.length > 0) throw errors[0];
}
