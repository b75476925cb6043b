/**
 * Writes and reads the sentences about fencing that other code depends on. The CIB and the fencing history store only
 * the text, and members of an earlier release send it too, so each reader must keep accepting what they write.
 */

/** Why a node that disappeared is unclean. */
export const lostNodeCause = 'it was lost without shutting down, and its resources may still be running';

/** A cause is recorded before fencing, which then rules out that the resources are still running. */
export const causeAfterFencing = (cause: string): string =>
  cause.replace(/, and its resources may still (?:run|be running)/u, '');

export const failedOperationCause = (operation: string, resource: string, outcome: string): string =>
  `the ${operation} of ${resource} failed: ${outcome}`;

export const isFailedOperationCause = (cause: string): boolean => /^the \S+ of \S+ failed: /u.test(cause);

/** One failed attempt. `executor` is the node that ran the device's agent, if any did. */
export const failedAttempt = (device: string, reason: string, executor?: string): string =>
  `${device}${executor === undefined ? '' : ` on ${executor}`}: ${reason}`;

export const deviceOfAttempt = (attempt: string): string | undefined => /^([^\s:]+)(?: on \S+)?: /u.exec(attempt)?.[1];

/** A failed fencing lists every attempt. Several nodes usually get the same response from a device. */
export function withoutRepeatedAttempts(text: string): string {
  const attempts = text.split('; ');
  const reasonOf = (attempt: string): string => attempt.replace(/^.*? on \S+: /u, '');
  return attempts
    .filter((one, index) => attempts.findIndex((other) => reasonOf(other) === reasonOf(one)) === index)
    .join('; ');
}
