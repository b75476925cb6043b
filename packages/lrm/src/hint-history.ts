/**
 * Rate limiting for hints. Without it, a service that keeps crashing would be restarted in a tight loop, and one whose
 * processes exit routinely would be monitored continuously.
 */
import { elapsed, type Instant, later } from '@systole/kernel';

/** A token bucket: up to `burst` hints are acted on immediately, then one per `everyMs`. */
const burst = 10;
const everyMs = 6000;
/** Backoff after a false hint. It quadruples with each consecutive false hint. */
const falsePauseMs = 20_000;
const falsePauseMaxMs = 3_600_000;

/** The rate-limiting state of one resource. */
export interface HintHistory {
  /** When the last hinted monitor started. */
  readonly last?: Instant;
  /** When the token bucket will be full again. */
  readonly spentUntil?: Instant;
  /** The number of consecutive hinted monitors that found the resource running. */
  readonly falseInARow: number;
}

export const noHints: HintHistory = { falseInARow: 0 };

/** How long a hint must wait before it triggers a monitor. */
export function hintWaitMs({ last = 0 as Instant, spentUntil, falseInARow }: HintHistory, now: Instant): number {
  const aheadMs = spentUntil === undefined ? 0 : elapsed(now, spentUntil);
  const pauseMs = falseInARow === 0 ? 0 : Math.min(falsePauseMaxMs, falsePauseMs * 4 ** (falseInARow - 1));
  return Math.max(0, aheadMs - (burst - 1) * everyMs, pauseMs - elapsed(last, now));
}

/** Records the start of a hinted monitor. False hints older than the maximum backoff are forgotten. */
export function noteFollowed(history: HintHistory, now: Instant): HintHistory {
  const { last = now, spentUntil = now, falseInARow } = history;
  return {
    last: now,
    spentUntil: later(spentUntil > now ? spentUntil : now, everyMs),
    falseInARow: elapsed(last, now) > falsePauseMaxMs ? 0 : falseInARow,
  };
}

/** Records that a hinted monitor found the resource running. */
export const noteFalse = (history: HintHistory): HintHistory => ({ ...history, falseInARow: history.falseInARow + 1 });

/** Records that a hinted monitor found the resource failed. */
export const noteTrue = (history: HintHistory): HintHistory => ({ ...history, falseInARow: 0 });
