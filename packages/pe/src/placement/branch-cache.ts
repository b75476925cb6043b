/**
 * The cache of colocation branches (`colocation-branch.ts`). Keyed by the family (top-level resource) in which a branch
 * starts, then by the colocation that leads to it, then by its factor. An entry is valid until one of its resources
 * changes.
 */
export interface Branch {
  /**
   * Integer sums by node index. A sum over many paths can exceed INFINITY; it saturates only when it is added to a
   * score.
   */
  readonly total: number[];
  readonly lowest: number[];
  readonly highest: number[];
  /** By node index: 1 if any offer is -INFINITY, 2 if any is INFINITY, 3 if both occur. */
  readonly absolute: number[];
  /** The nodes that the branch affects. Computed when it is first added. */
  nodes: readonly number[] | undefined;
}

/** The part of a colocation link that the cache needs. */
interface LinkKey {
  readonly dependent: { readonly family: number; readonly index: number };
}

export class BranchCache<ColocationLink extends LinkKey> {
  readonly #byFamily: (Map<ColocationLink, Map<number, Branch | 'cyclic'>> | undefined)[] = [];

  of(family: number): Map<ColocationLink, Map<number, Branch | 'cyclic'>> {
    return (this.#byFamily[family] ??= new Map<ColocationLink, Map<number, Branch | 'cyclic'>>());
  }

  has(family: number): boolean {
    return (this.#byFamily[family]?.size ?? 0) > 0;
  }

  invalidate(family: number): void {
    this.#byFamily[family] = undefined;
  }

  /**
   * In a family whose members form a simple chain, invalidates the branches that start at or before the member with
   * this index.
   */
  invalidateUpTo(family: number, index: number): void {
    const cached = this.#byFamily[family];
    if (cached === undefined) return;
    for (const link of cached.keys()) {
      const { dependent } = link;
      if (dependent.family !== family || dependent.index <= index) cached.delete(link);
    }
  }

  clear(): void {
    this.#byFamily.length = 0;
  }
}
