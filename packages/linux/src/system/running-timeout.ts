/**
 * A timeout that does not count the time during which the whole machine was paused. An agent that was frozen by a snapshot
 * has not hung, and reporting a timeout for it would restart a healthy service.
 */

/** How often the clock is sampled. */
const sliceMs = 1000;
/** A timer that fires later than this is assumed to have been delayed by a pause. */
const latenessMaxMs = 250;

export class RunningTimeout {
  readonly #expire: () => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(expire: () => void) {
    this.#expire = expire;
  }

  set(timeoutMs: number): void {
    this.clear();
    const delayMs = Math.min(timeoutMs, sliceMs);
    const setAt = performance.now();
    this.#timer = setTimeout(() => {
      const elapsedMs = performance.now() - setAt;
      // The pause may have started at any point in the slice. A fixed amount is still counted, so that the timeout
      // expires even if every timer is late.
      const leftMs = timeoutMs - (elapsedMs > delayMs + latenessMaxMs ? latenessMaxMs : Math.max(elapsedMs, delayMs));
      if (leftMs > 0) this.set(leftMs);
      else this.#expire();
    }, delayMs);
  }

  clear(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
