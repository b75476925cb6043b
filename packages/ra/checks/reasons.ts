/**
 * Writes and reads the parts of a health check's exit reason that other code depends on. The CIB stores only the text,
 * and released versions have written the same words, so they must not change.
 */

export const timeoutReason = (timeoutMs: number): string => `no answer in ${timeoutMs} ms`;

/** The timeout of a check that timed out, or undefined if it ended in any other way. */
export function timeoutIn(reason: string): number | undefined {
  const digits = /no answer in (\d+) ms/u.exec(reason)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

const failurePrefix = 'health check failed';

/** The exit reason of an operation whose agent succeeded, but whose health check did not. */
export const checkFailureReason = (reason: string): string => `${failurePrefix}: ${reason}`;

export const isCheckFailure = (exitReason = ''): boolean => exitReason.startsWith(failurePrefix);

/** Part of the reason of an instance that is not restarted, because the other instances fail their check too. */
export const sharedFailureNote = 'it fails on every node, so this instance is left running';
