/** Compares attribute values in rules as strings, integers, numbers or versions. */
import { byCodeUnit } from '@systole/kernel';

export type ValueType = 'string' | 'integer' | 'number' | 'version';

type Comparator = (a: string, b: string) => number;

const alphabetically: Comparator = (a, b) => byCodeUnit(a.toLowerCase(), b.toLowerCase());

const decimal = /^\s*[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?\s*$/i;

/** Compares by value if both texts have the given syntax, and alphabetically otherwise. */
const numerically =
  (syntax: RegExp, valueOf: (text: string) => number): Comparator =>
  (a, b) =>
    syntax.test(a) && syntax.test(b) ? valueOf(a) - valueOf(b) : alphabetically(a, b);

const comparators: Readonly<Record<ValueType, Comparator>> = {
  string: alphabetically,
  // A fraction is dropped, as in Pacemaker.
  integer: numerically(/^\s*[+-]?\d+(?:\.\d*)?$/, (text) => Math.trunc(Number(text))),
  number: numerically(decimal, Number),
  version: compareVersionTexts,
};

/** Negative if `a` sorts before `b`, positive if after. A missing value sorts first. */
export const compareValues = (a: string | undefined, b: string | undefined, type: ValueType): number =>
  a !== undefined && b !== undefined ? comparators[type](a, b) : Number(b === undefined) - Number(a === undefined);

/** Compares the leading dotted numbers, treating missing parts as 0: `1.2` is less than `1.10`. */
export function compareVersionTexts(a: string, b: string): number {
  const segments = (text: string): readonly number[] =>
    (/^\s*(\d+(?:\.\d+)*)/.exec(text)?.[1] ?? '').split('.').map(Number);
  const [left, right] = [segments(a), segments(b)];
  for (let at = 0; at < Math.max(left.length, right.length); at += 1) {
    const difference = (left[at] ?? 0) - (right[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
