/** Sorts by a list of criteria. */

/** Higher values come first, and earlier criteria are more significant. Items that tie keep their order. */
export function descending<T>(items: readonly T[], criteriaOf: (item: T) => readonly number[]): readonly T[] {
  return items
    .map((item) => ({ item, criteria: criteriaOf(item) }))
    .sort((a, b) => {
      const at = a.criteria.findIndex((value, index) => value !== b.criteria[index]);
      return at === -1 ? 0 : (b.criteria[at] ?? 0) - (a.criteria[at] ?? 0);
    })
    .map(({ item }) => item);
}
