/** Parses configured strings into booleans, durations and integers, as leniently as Pacemaker does. */
import { operationAttributes, optionValue, parseBoolean } from '@systole/cib';

/** Returns undefined if the text is not a boolean. */
export const booleanOf = (text: string | undefined): boolean | undefined =>
  text === undefined ? undefined : parseBoolean(text);

/** Anything that does not parse as true is false. */
export const isTrue = (text: string | undefined): boolean => booleanOf(text) === true;

/** Milliseconds; 0 if `text` is absent or not a duration. */
export const durationOf = (text: string | undefined): number => optionValue(operationAttributes.interval, text);

/** Parses an integer with a lower bound. Missing, invalid and smaller values become `least`. */
export function integerOf(text: string | undefined, least: number): number {
  if (text === undefined || !/^\s*[+-]?\d+\s*$/.test(text)) return least;
  return Math.max(least, Math.min(Number(text), 2 ** 31 - 1));
}

/** Parses an integer; returns undefined for anything else. */
export const wholeNumber = (text: string | undefined): number | undefined =>
  text !== undefined && /^\s*[+-]?\d+\s*$/.test(text) ? Number(text) : undefined;

/**
 * Rounds milliseconds to whole seconds, the resolution of history timestamps. A positive duration never rounds to 0.
 */
export const secondsOf = (milliseconds: number): number =>
  milliseconds > 0 ? Math.max(1, Math.round(milliseconds / 1000)) : 0;
