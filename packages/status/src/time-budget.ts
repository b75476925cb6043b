/** Limits the share of the main thread's time that goes to answering status requests, so that they cannot delay a failover. */

/** Requests may use 1/10 of the time. */
const idleShare = 10;
/** They may use 1/40 while the cluster has work to do, as far as that delays a response by at most `busyPauseMaxMs`. */
const busyShare = 40;
const busyPauseMaxMs = 1000;
/** A round may also have been long because the whole process was suspended. */
const pauseMaxMs = 2000;
/** Time that was left unused is saved for this long, so that a few consecutive requests of one command do not wait. */
const savedMaxMs = 500;

export class TimeBudget {
  readonly #now: () => number;
  readonly #isBusy: () => boolean;
  #pausedUntil = -Infinity;
  #nextRound: Promise<void> | undefined;
  #isInRound = false;
  #afterRound: (() => void) | undefined;

  constructor(now: () => number, isBusy: () => boolean) {
    this.#now = now;
    this.#isBusy = isBusy;
  }

  /**
   * Resolves for all waiting callers together. Whatever they do before they next wait for I/O is charged to the budget, including the
   * serialization and sending of their responses.
   */
  nextRound(): Promise<void> {
    return (this.#nextRound ??= new Promise((resolve) => {
      // A caller may ask again before its round has been charged.
      if (this.#isInRound) this.#afterRound = () => this.#schedule(resolve);
      else this.#schedule(resolve);
    }));
  }

  #schedule(release: () => void): void {
    const pauseMs = this.#pausedUntil - this.#now();
    if (pauseMs > 0) setTimeout(() => this.#run(release), pauseMs);
    else this.#run(release);
  }

  /** Pending I/O goes first. Promise continuations run between the two callbacks, and nothing else does. */
  #run(release: () => void): void {
    let begin = 0;
    setImmediate(() => {
      this.#nextRound = undefined;
      this.#isInRound = true;
      begin = this.#now();
      release();
    });
    setImmediate(() => {
      const costMs = this.#now() - begin;
      const busyPauseMs = this.#isBusy() ? Math.min(busyPauseMaxMs, busyShare * costMs) : 0;
      const pauseMs = Math.min(pauseMaxMs, Math.max(idleShare * costMs, busyPauseMs));
      this.#pausedUntil = Math.min(begin, Math.max(this.#pausedUntil, begin - savedMaxMs)) + pauseMs;
      this.#isInRound = false;
      this.#afterRound?.();
      this.#afterRound = undefined;
    });
  }
}
