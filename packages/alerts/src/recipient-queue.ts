/**
 * What one recipient is yet to be told. Its programs run one after the other, so that messages arrive in order; one that takes
 * longer does not hold up the next for ever. Recipients do not wait for each other.
 */
import { elapsed, type Instant, later } from '@systole/kernel';

/** The next program is started beside one that has run for so long. */
const patienceMs = 1000;
/** So many run at once for a recipient. */
const runningMax = 4;
/** So many events wait for a recipient; those that come then are not told. */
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

  /** False: too many wait already. */
  add(one: T): boolean {
    if (this.#waiting.length >= waitingMax) return false;
    this.#waiting.push(one);
    return true;
  }

  /** The next, if its turn has come; the caller starts it. */
  take(now: Instant): T | undefined {
    const at = this.dueAt(now);
    if (at === undefined || at > now) return undefined;
    this.#runningCount += 1;
    this.#lastBegun = now;
    return this.#waiting.shift();
  }

  /** When the next may begin if nothing ends before; undefined: not before something ends, or nothing waits. */
  dueAt(now: Instant): Instant | undefined {
    if (this.#waiting.length === 0 || this.#runningCount >= runningMax) return undefined;
    if (this.#runningCount === 0 || this.#lastBegun === undefined) return now;
    return elapsed(this.#lastBegun, now) >= patienceMs ? now : later(this.#lastBegun, patienceMs);
  }

  ended(): void {
    this.#runningCount -= 1;
  }

  /** All that waits, which is not to wait any more. */
  takeAll(): readonly T[] {
    return this.#waiting.splice(0);
  }
}
