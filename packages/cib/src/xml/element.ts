/** The parsed XML element type shared by all readers, and a helper for line numbers. */

/**
 * Maximum nesting depth. Nested rules are the only recursion in a CIB, and real configurations have a few levels at
 * most.
 */
export const MAX_XML_DEPTH = 100;

export interface Element {
  readonly name: string;
  /** Attributes in document order. The object inherits no properties, so any name is safe to look up. */
  attributes: Record<string, string>;
  children: Element[];
  /** The trimmed text of the comments directly inside the element. */
  readonly comments: readonly string[];
  /** Non-whitespace text directly inside the element. A valid CIB has none. */
  readonly text: string;
  /** The 1-based line on which the element starts; 0 for an element created in code. */
  readonly line: number;
}

/** Converts offsets into line numbers. Offsets must be passed in ascending order. */
export class Lines {
  readonly #text: string;
  #line = 1;
  /** The end of the current line. Cached, because a whole CIB can be on one line. */
  #end: number;

  constructor(text: string) {
    this.#text = text;
    this.#end = this.#endAfter(0);
  }

  at(offset: number): number {
    while (this.#end < offset) {
      this.#line += 1;
      this.#end = this.#endAfter(this.#end + 1);
    }
    return this.#line;
  }

  #endAfter(offset: number): number {
    const end = this.#text.indexOf('\n', offset);
    return end === -1 ? this.#text.length : end;
  }
}
