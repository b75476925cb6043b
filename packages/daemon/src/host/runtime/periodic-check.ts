/** Periodic checks that are needed only in some states of the cluster, and do not wake an idle daemon in the others. */

interface Turns {
  /** Returns a function that removes the listener. */
  readonly afterTurn: (listener: () => void) => () => void;
}

export interface PeriodicCheck {
  readonly intervalMs: number;
  /** Must be cheap, and may depend only on the node's state, because it is called after every turn. */
  readonly isNeeded: () => boolean;
  readonly run: () => void;
}

/** Returns a function that stops the checks. */
export function runWhileNeeded(daemon: Turns, checks: readonly PeriodicCheck[]): () => void {
  const timers = new Map<PeriodicCheck, NodeJS.Timeout>();
  const run = (check: PeriodicCheck): void => {
    if (check.isNeeded()) return check.run();
    clearInterval(timers.get(check));
    timers.delete(check);
  };
  const unsubscribe = daemon.afterTurn(() => {
    for (const check of checks) {
      if (!timers.has(check) && check.isNeeded()) timers.set(check, setInterval(run, check.intervalMs, check));
    }
  });
  return () => {
    unsubscribe();
    for (const timer of timers.values()) clearInterval(timer);
  };
}
