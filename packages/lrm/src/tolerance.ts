/**
 * The policy for a health check that fails on a running service: wait about as long as a restart would take. If the
 * failure ends sooner, the restart is avoided. If it does not, the outage is at most twice as long as it had to be.
 * A restart also ends the requests in progress, so it waits longer for a service that is busy or already restarting, and is
 * not made at all if the check fails on every node.
 */

/** For a service that was found running, so that its start time is unknown. */
const unknownStartMs = 10_000;
/** A single very slow start, such as a crash recovery, must not delay the next recovery for long. */
const toleranceMaxMs = 120_000;
/** Proxies commonly give up on a request after this time. An endless loop looks like work, and is recovered then. */
const occupiedMaxMs = 60_000;
/** A shared cause reaches the other nodes within their interval, and this much for their checks to run. */
const roundMarginMs = 2000;
/** A failing check is repeated about ten times within the tolerance, but not more often than this. */
const pauseMinMs = 1000;
/** A shared failure may last for hours. */
const sharedPauseMs = 5000;

/** Why a service that works may not respond. See `checkExitCode`. */
type Occupation = 'busy' | 'restarting';

export interface FailingCheck {
  /** The time since the first of the consecutive failed checks began. */
  readonly failingMs: number;
  /** More than one attempt has failed. */
  readonly isConfirmed: boolean;
  readonly isSelfHealing: boolean;
  readonly occupation: Occupation | undefined;
  /** See `LrmOptions.hasIdenticalInstances`. */
  readonly hasIdenticalInstances: boolean;
  /** See `LrmOptions.isFailureShared`. */
  readonly isShared: () => boolean;
  /** The value of `health-check-tolerance`. */
  readonly fixedMs: number | undefined;
  /** For a hot standby instance: the least tolerance without `fixedMs`. */
  readonly minMs?: number | undefined;
  readonly usualStartMs: number | undefined;
  /** What is left of the timeout of a start whose wait for the check was interrupted. */
  readonly startLeftMs: number;
  readonly intervalMs: number;
}

/** Why a failure is tolerated for longer than usual. */
export type Excuse = Occupation | 'shared';

export type Verdict =
  | { readonly type: 'fail' }
  /** Check again immediately, and report nothing. */
  | { readonly type: 'confirm' }
  /** Report the service as degraded, with the `note`, and check again after `pauseMs`. */
  | { readonly type: 'tolerate'; readonly note: string; readonly pauseMs: number; readonly excuse?: Excuse };

export function judgeFailingCheck(check: FailingCheck): Verdict {
  const { failingMs, isConfirmed, isSelfHealing, fixedMs, usualStartMs = unknownStartMs, intervalMs } = check;
  const isAutomatic = fixedMs === undefined;
  const excuse = isAutomatic ? check.occupation : undefined;
  const isOccupied = excuse !== undefined;
  if (isSelfHealing && isAutomatic && !isConfirmed && !isOccupied) return { type: 'confirm' };
  const ownMs =
    fixedMs ??
    Math.max(
      check.minMs ?? 0,
      check.hasIdenticalInstances ? intervalMs + roundMarginMs : 0,
      isSelfHealing ? Math.min(usualStartMs, toleranceMaxMs) : 0,
      isOccupied ? occupiedMaxMs : 0,
    );
  const toleranceMs = Math.max(ownMs, failingMs + check.startLeftMs);
  if (failingMs >= toleranceMs)
    return isAutomatic && check.isShared()
      ? {
          type: 'tolerate',
          note: 'it fails on every node, so this instance is left running',
          pauseMs: Math.min(intervalMs, sharedPauseMs),
          excuse: 'shared',
        }
      : { type: 'fail' };
  const pauseMs = Math.min(
    toleranceMs - failingMs,
    intervalMs,
    Math.max(pauseMinMs, isOccupied ? 0 : toleranceMs / 10),
  );
  const note = `${isOccupied ? `the service is ${excuse}; ` : ''}tolerated for ${Math.ceil(toleranceMs / 1000)} s`;
  return { type: 'tolerate', note, pauseMs: Math.ceil(pauseMs), ...(isOccupied && { excuse }) };
}
