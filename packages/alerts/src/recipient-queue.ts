/**
 * The queue of agent runs for one recipient. Runs are sequential so that notifications arrive in order, but a slow run
 * delays the next one only briefly. Each recipient has its own queue.
 */
import { elapsed, type Instant, later } from '@systole/kernel';

/** How long a run may take before the next one is started alongside it. */
const overlapAfterMs = 1000;
/** Maximum number of concurrent runs per recipient. */
const runningMax = 4;
/** Maximum number of queued events per recipient. Further events are dropped. */
export const waitingMax = 500;

export class RecipientQueue<T> {
  readonly #waiting: T[] = [];
  #runningCount = 0;
  #lastBegun: Instant | undefined;

  get waitingCount(): number {
    return this.#waiting.length;
  }

  get isIdle(): boolean {
    return this.#waiting.length === 0 && this.#runningCount === 0;
  }

  /** Returns false if the queue is full. */
  add(one: T): boolean {
    if (this.#waiting.length >= waitingMax) return false;
    this.#waiting.push(one);
    return true;
  }

  /** Dequeues the next item if it is due. The caller must start it. */
  take(now: Instant): T | undefined {
    const at = this.dueAt(now);
    if (at === undefined || at > now) return undefined;
    this.#runningCount += 1;
    this.#lastBegun = now;
    return this.#waiting.shift();
  }

  /** When the next item may start. Undefined if the queue is empty or a running item must finish first. */
  dueAt(now: Instant): Instant | undefined {
    if (this.#waiting.length === 0 || this.#runningCount >= runningMax) return undefined;
    if (this.#runningCount === 0 || this.#lastBegun === undefined) return now;
    return elapsed(this.#lastBegun, now) >= overlapAfterMs ? now : later(this.#lastBegun, overlapAfterMs);
  }

  ended(): void {
    this.#runningCount -= 1;
  }

  /** Empties the queue and returns its items, ignoring the concurrency limit. */
  takeAll(): readonly T[] {
    return this.#waiting.splice(0);
  }
}
