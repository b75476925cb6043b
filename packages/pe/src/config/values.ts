/** How configured texts become values: booleans, durations, whole numbers; with Pacemaker's leniency. */
import { operationAttributes, optionValue, parseBoolean } from '@systole/cib';

/** Undefined for what is neither yes nor no. */
export const booleanOf = (text: string | undefined): boolean | undefined =>
  text === undefined ? undefined : parseBoolean(text);

/** Anything but a yes is a no. */
export const isTrue = (text: string | undefined): boolean => booleanOf(text) === true;

/** Milliseconds; 0 if `text` is absent or not a duration. */
export const durationOf = (text: string | undefined): number => optionValue(operationAttributes.interval, text);

/** A whole number from `least` up: what is absent, no number or less becomes `least`. */
export function integerOf(text: string | undefined, least: number): number {
  if (text === undefined || !/^\s*[+-]?\d+\s*$/.test(text)) return least;
  return Math.max(least, Math.min(Number(text), 2 ** 31 - 1));
}

/** The whole number that `text` is; undefined for anything else. */
export const wholeNumber = (text: string | undefined): number | undefined =>
  text !== undefined && /^\s*[+-]?\d+\s*$/.test(text) ? Number(text) : undefined;

/** Milliseconds in whole seconds, rounded, but never to 0: times in histories are whole seconds. */
export const secondsOf = (milliseconds: number): number =>
  milliseconds > 0 ? Math.max(1, Math.round(milliseconds / 1000)) : 0;

/** The resource's name without an instance number: `web:1` is `web`. */
export function withoutNumber(name: string): string {
  const colon = name.lastIndexOf(':');
  return colon > 0 && /^\d*$/.test(name.slice(colon + 1)) && colon < name.length - 1 ? name.slice(0, colon) : name;
}
