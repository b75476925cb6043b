/** Compares two lists of equal length lexicographically. */
export function compareNumbers(a: readonly number[], b: readonly number[]): number {
  for (let position = 0; position < a.length; position += 1) {
    const value = a[position] as number;
    const other = b[position] ?? value;
    if (value !== other) return value - other;
  }
  return 0;
}
