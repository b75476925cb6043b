/** A read-only set of nodes that iterates in insertion order. */
export interface ReadonlyNodeSet<Node> extends Iterable<Node> {
  readonly size: number;
  has(node: Node): boolean;
}

/** Up to this size, a linear search is faster than building a hash set. */
const SHORT_MAX = 32;

/**
 * A node set for the access pattern of reading histories: nodes are added one after another, and duplicates are always
 * consecutive. Every instance has one, and a `Set` would rehash each time it doubled in size.
 */
export class NodeList<Node> implements ReadonlyNodeSet<Node> {
  readonly #nodes: Node[] = [];
  #last: Node | undefined;
  #table: ReadonlySet<Node> | undefined;

  get size(): number {
    return this.#nodes.length;
  }

  add(node: Node): void {
    if (node === this.#last) return;
    this.#nodes.push(node);
    this.#last = node;
    this.#table = undefined;
  }

  has(node: Node): boolean {
    if (this.#nodes.length <= SHORT_MAX) return this.#nodes.includes(node);
    return (this.#table ??= new Set(this.#nodes)).has(node);
  }

  [Symbol.iterator](): Iterator<Node> {
    return this.#nodes.values();
  }
}
