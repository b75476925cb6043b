/** Slows the DC down while transitions keep failing or never lead to an idle cluster. */
import { elapsed, type Instant, later } from '@systole/kernel';

/**
 * The DC pauses after this many transitions without becoming idle, which indicates that something fails as fast as it
 * is recovered.
 */
const transitionsWithoutIdleMax = 30;
/**
 * After this many transitions with a failed action, the DC pauses after each further one. An action that fails
 * immediately, such as a fence device monitor on an isolated node, would otherwise be retried every 50 ms.
 */
const failingMax = 3;
const backoffMs = 1000;

export class Backoff {
  #transitionsWithoutIdle = 0;
  #isContinuation = false;
  /** The current transition is the last one before a pause. */
  #isPauseDue = false;
  #failing = 0;
  #until: Instant | undefined;

  /** How long to wait before the next transition. Almost always 0. */
  leftMs(now: Instant): number {
    return this.#until === undefined ? 0 : Math.max(0, elapsed(now, this.#until));
  }

  /** Marks the next transition as a continuation of earlier ones, so that it does not count towards a pause. */
  noteContinuation(): void {
    this.#isContinuation = true;
  }

  transitionStarted(): void {
    if (!this.#isContinuation) this.#transitionsWithoutIdle += 1;
    this.#isPauseDue = !this.#isContinuation && this.#transitionsWithoutIdle % transitionsWithoutIdleMax === 0;
    this.#isContinuation = false;
  }

  /** Decides whether to back off before the next transition. */
  transitionEnded(hasFailedActions: boolean, now: Instant): void {
    if (hasFailedActions) this.#failing += 1;
    const isNeeded = this.#isPauseDue || (hasFailedActions && this.#failing >= failingMax);
    this.#until = isNeeded ? later(now, backoffMs) : undefined;
  }

  /** Ends the current pause, so that a new view is planned immediately. */
  cancel(): void {
    this.#failing = 0;
    this.#until = undefined;
  }

  /** Called when nothing is being executed. */
  reset(): void {
    this.cancel();
    this.#transitionsWithoutIdle = 0;
    this.#isContinuation = false;
    this.#isPauseDue = false;
  }
}
