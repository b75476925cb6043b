/** Collects the times for which self-healing is waiting, so that the engine runs again at the earliest one. */
import type { Recheck } from '../observe/cluster-state.ts';

/** How soon a retry is reconsidered if it had to wait for other work. */
export const postponementSeconds = 2;

export class Deadlines {
  recheck: Recheck | undefined;
  readonly now: number;

  constructor(now: number) {
    this.now = now;
  }

  /** If the time is still to come, a recheck is scheduled for it. */
  isDue(at: number, reason: string): boolean {
    if (at <= this.now) return true;
    if (at < (this.recheck?.at ?? Infinity)) this.recheck = { at, reason };
    return false;
  }

  recheckIn(seconds: number, reason: string): void {
    this.isDue(this.now + seconds, reason);
  }
}
