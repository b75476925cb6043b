/** Turns a series of check results into the line for the agent's state file. A state machine without I/O. */
import type { CheckResult } from '../../checks/result.ts';
import { afterResult, type Streak, type Thresholds } from '../../checks/streak.ts';

export interface Timing extends Thresholds {
  readonly isDownAtFirst: boolean;
  readonly upDelayMs: number;
}

/** Every change of the reason is replicated, and a script may print something different each time. */
const reasonIntervalMs = 30_000;

export class Condition {
  readonly #timing: Timing;
  #streak: Streak | undefined;
  #upSince: number | undefined;
  #failure: { readonly text: string; readonly at: number } | undefined;

  /** `previous` is the state file of an earlier process, or empty. A reload continues from there. */
  constructor(timing: Timing, previous: string) {
    this.#timing = timing;
    if (previous.startsWith('1')) this.#upSince = -Infinity;
    if (previous !== '' || timing.isDownAtFirst)
      this.#streak = { isUp: previous.startsWith('1'), last: undefined, count: 0 };
  }

  report(result: CheckResult, now: number): string {
    const { up, upDelayMs } = this.#timing;
    this.#streak = afterResult(this.#streak ?? { isUp: result.ok, last: undefined, count: 0 }, result.ok, this.#timing);
    if (this.#streak.isUp) {
      this.#failure = undefined;
      this.#upSince ??= now;
      return now - this.#upSince >= upDelayMs ? '1' : `0 waiting for its up-delay of ${upDelayMs / 1000} s`;
    }
    this.#upSince = undefined;
    if (!result.ok && now - (this.#failure?.at ?? -Infinity) >= reasonIntervalMs)
      this.#failure = { text: result.reason.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim(), at: now };
    return this.#failure === undefined ? `0 waiting for ${up} successes in a row` : `0 failed ${this.#failure.text}`;
  }
}
