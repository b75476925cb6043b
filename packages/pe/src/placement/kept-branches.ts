/**
 * What colocated resources add to others' scores (`colocation-branch.ts`), kept until one of them changes: by the family
 * (outermost resource) that a branch starts in, then by the colocation that leads to it, then by what that weighs.
 */
export interface Branch {
  /** By node. Whole numbers; sums of many ways may be too large for scores, so these saturate only when added. */
  readonly total: number[];
  readonly lowest: number[];
  readonly highest: number[];
  /** By node: some offer is -INFINITY (1), some is INFINITY (2), or both (3). */
  readonly absolute: number[];
  /** The nodes to which it adds anything; worked out when it is added for the first time. */
  nodes: readonly number[] | undefined;
}

/** What is asked of a colocation here. */
interface ColocationLink {
  readonly dependent: { readonly family: number; readonly index: number };
}

export class KeptBranches<Link extends ColocationLink> {
  readonly #byFamily: (Map<Link, Map<number, Branch | 'circular'>> | undefined)[] = [];

  of(family: number): Map<Link, Map<number, Branch | 'circular'>> {
    return (this.#byFamily[family] ??= new Map<Link, Map<number, Branch | 'circular'>>());
  }

  has(family: number): boolean {
    return (this.#byFamily[family]?.size ?? 0) > 0;
  }

  forget(family: number): void {
    this.#byFamily[family] = undefined;
  }

  /** Those that start no later than with the member of that number; of a family whose members form a row. */
  forgetUpTo(family: number, index: number): void {
    const kept = this.#byFamily[family];
    if (kept === undefined) return;
    for (const link of kept.keys()) {
      const { dependent } = link;
      if (dependent.family !== family || dependent.index <= index) kept.delete(link);
    }
  }

  clear(): void {
    this.#byFamily.length = 0;
  }
}
