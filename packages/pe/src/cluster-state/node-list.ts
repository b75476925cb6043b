/** What can be asked of some nodes. They come in the order in which they were added. */
export interface SomeNodes<Node> extends Iterable<Node> {
  readonly size: number;
  has(node: Node): boolean;
}

/** Up to so many, going through them is quicker than making a table. */
const SHORT_MAX = 32;

/**
 * A set for nodes that are added one after the other, each perhaps several times in a row: as histories are read. Every
 * instance has one, and a `Set` would make its table anew each time it has doubled.
 */
export class NodeList<Node> implements SomeNodes<Node> {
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
