/**
 * Watchdog fencing only waits. Nobody sees a reset, and there is none if the node has stopped its services or runs only
 * stateless ones, so reports must not claim one.
 */

/** Stands in the list of devices for the target's own watchdog. It is a released value. */
export const watchdogDevice = 'watchdog';

export const isOnlyByWatchdog = (devices: readonly string[]): boolean =>
  devices.length === 1 && devices[0] === watchdogDevice;

/** Completes a sentence such as "n1 was …". */
export const declaredDown = 'declared down after the watchdog fencing timeout';

/** Completes "n1 …" for a node that was back before the watchdog fencing timeout. Only its boot ID shows whether it was reset. */
export const returnedEarly = 'was told to reset itself, and is already responding again';
