/** Lets concurrent callers share expensive work, without giving any of them a result that is older than the call. */

/** The returned function resolves with the result of a run that starts after the call. Only one runs at a time. */
export function sharedRuns<Result>(run: () => Promise<Result>): () => Promise<Result> {
  let running: Promise<unknown> = Promise.resolve();
  let queued: Promise<Result> | undefined;
  return () => {
    if (queued !== undefined) return queued;
    queued = running.then(() => {
      queued = undefined;
      return run();
    });
    running = Promise.allSettled([queued]);
    return queued;
  };
}
