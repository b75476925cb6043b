/**
 * Branded types keep similar values apart: a duration is not a point in time, and the two clocks cannot be mixed. A
 * brand costs nothing at run time. Apply it with the functions below where a value enters the program.
 */

declare const brand: unique symbol;

/** A `Base` that only its constructor function below may produce. */
type Brand<Base, Name extends string> = Base & { readonly [brand]: Name };

/** A duration in whole milliseconds, never negative. */
export type Millis = Brand<number, 'Millis'>;

/**
 * A time on a node's monotonic clock, in whole milliseconds from an arbitrary origin. Comparable only on the same node.
 */
export type Instant = Brand<number, 'Instant'>;

/** A wall-clock time, in whole milliseconds since the Unix epoch. Used only for rules, history and logs. */
export type Epoch = Brand<number, 'Epoch'>;

/** @throws RangeError if `value` is not a whole number. */
export function instant(value: number): Instant {
  if (!Number.isSafeInteger(value)) throw new RangeError(`not an instant: ${value}`);
  return value as Instant;
}

/** @throws RangeError if `value` is not a whole number. */
export function epoch(value: number): Epoch {
  if (!Number.isSafeInteger(value)) throw new RangeError(`not a point in time: ${value}`);
  return value as Epoch;
}

export const later = (from: Instant, delay: number): Instant => (from + delay) as Instant;
export const elapsed = (from: Instant, to: Instant): number => to - from;
