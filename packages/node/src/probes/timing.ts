/** The schedule of the probes and the socket readings. */

/** With the retries after a failure, this stays below the six connections in 30 s at which `ufw limit` rejects a client. */
export const probeIntervalMs = 10_000;
export const readingIntervalMs = 5000;
/** The pause before a failure is tested again. */
const retryMs = 1000;
/** For one connection, including the response to a health check. It covers one lost SYN. */
export const probeTimeoutMs = 2000;
/** A failure counts once it has been seen this many times in a row. */
export const confirmations = 3;
/** The longest time from the first failed attempt to its confirmation. */
export const confirmationMs = confirmations * (probeTimeoutMs + retryMs);

/** Regular attempts fall on multiples of the interval, so that an idle daemon wakes once for all services. */
export const nextAttemptAt = (now: number, intervalMs: number, isConfirming = false): number =>
  isConfirming ? now + retryMs : (Math.floor(now / intervalMs) + 1) * intervalMs;
