/** Compares attribute values in rules as strings, integers, numbers or versions. */

export type ValueType = 'string' | 'integer' | 'number' | 'version';

export function compareValues(a: string | undefined, b: string | undefined, type: ValueType): number { throw new Error('REWRITE'); }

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
