/** Timers by id. They expire in deadline order; timers with the same deadline expire in the order they were started. */
import type { Instant } from './brand.ts';

interface Timer<T> {
  readonly at: Instant;
  readonly order: number;
  readonly value: T;
}

export class TimerTable<T> {
  readonly #timers = new Map<string, Timer<T>>();
  #order = 0;

  /** Replaces any timer with the same id. `takeDue` returns `value` when the timer expires. */
  start(id: string, at: Instant, value: T): void {
    this.#order += 1;
    this.#timers.set(id, { at, order: this.#order, value });
  }

  stop(id: string): void {
    this.#timers.delete(id);
  }

  /** The earliest deadline. A node has a few dozen timers, so a linear scan is fast enough. */
  next(): Instant | undefined {
    let first: Instant | undefined;
    for (const { at } of this.#timers.values()) if (first === undefined || at < first) first = at;
    return first;
  }

  /** Removes the earliest expired timer and returns its value. */
  takeDue(now: Instant): T | undefined {
    let found: readonly [string, Timer<T>] | undefined;
    for (const [id, timer] of this.#timers) {
      if (timer.at > now) continue;
      if (found === undefined || timer.at < found[1].at || (timer.at === found[1].at && timer.order < found[1].order)) {
        found = [id, timer];
      }
    }
    if (found !== undefined) this.#timers.delete(found[0]);
    return found?.[1].value;
  }
}
