/**
 * Comparators that give the same order on every node and in every replay. Strings compare by code unit, never by
 * locale.
 */

export type Compare<T> = (a: T, b: T) => number;

export const byCodeUnit: Compare<string> = (a, b) => (a < b ? -1 : a > b ? 1 : 0);
export const byNumber: Compare<number> = (a, b) => a - b;

/** Compares elements by the value that `key` extracts. */
export const by =
  <T, K>(key: (element: T) => K, compare: Compare<K>): Compare<T> =>
  (a, b) =>
    compare(key(a), key(b));

/** Chains comparators: the first one that does not tie decides. */
export const inTurn =
  <T>(...comparisons: readonly Compare<T>[]): Compare<T> =>
  (a, b) => {
    for (const compare of comparisons) {
      const order = compare(a, b);
      if (order !== 0) return order;
    }
    return 0;
  };

/** Returns a map's entries sorted by key. Use it wherever iteration order can affect output. */
export const sortedEntries = <V>(map: ReadonlyMap<string, V>): readonly (readonly [string, V])[] =>
  [...map].toSorted(([a], [b]) => byCodeUnit(a, b));
