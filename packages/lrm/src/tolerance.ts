/**
 * The policy for a health check that fails on a running service: wait about as long as a restart would take. If the
 * failure ends sooner, the restart is avoided. If it does not, the outage is at most twice as long as it had to be.
 */

/** For a service that was found running, so that its start time is unknown. */
const unknownStartMs = 10_000;
/** A single very slow start, such as a crash recovery, must not delay the next recovery for long. */
const toleranceMaxMs = 120_000;
/** A failing check is repeated about ten times within the tolerance, but not more often than this. */
const pauseMinMs = 1000;

export interface FailingCheck {
  /** The time since the first of the consecutive failed checks began. */
  readonly failingMs: number;
  /** More than one attempt has failed. */
  readonly isConfirmed: boolean;
  readonly isSelfHealing: boolean;
  /** The value of `health-check-tolerance`. */
  readonly fixedMs: number | undefined;
  /** The least tolerance without `fixedMs`. */
  readonly minMs?: number | undefined;
  readonly usualStartMs: number | undefined;
  /** What is left of the timeout of a start whose wait for the check was interrupted. */
  readonly startLeftMs: number;
  readonly intervalMs: number;
}

export type Verdict =
  | { readonly type: 'fail' }
  /** Check again immediately, and report nothing. */
  | { readonly type: 'confirm' }
  /** Report the service as degraded, and check again after `pauseMs`. */
  | { readonly type: 'tolerate'; readonly toleranceMs: number; readonly pauseMs: number };

export function judgeFailingCheck(check: FailingCheck): Verdict {
  const { failingMs, isConfirmed, isSelfHealing, fixedMs, usualStartMs = unknownStartMs, startLeftMs } = check;
  if (isSelfHealing && fixedMs === undefined && !isConfirmed) return { type: 'confirm' };
  const ownMs = fixedMs ?? Math.max(check.minMs ?? 0, isSelfHealing ? Math.min(usualStartMs, toleranceMaxMs) : 0);
  const toleranceMs = Math.max(ownMs, failingMs + startLeftMs);
  if (failingMs >= toleranceMs) return { type: 'fail' };
  const pauseMs = Math.min(toleranceMs - failingMs, check.intervalMs, Math.max(pauseMinMs, toleranceMs / 10));
  return { type: 'tolerate', toleranceMs, pauseMs: Math.ceil(pauseMs) };
}
