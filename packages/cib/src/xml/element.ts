/** An element of XML, as everything here reads it. */

/** No CIB nests deeper: rules inside rules are the only recursion, of which a configuration has a handful of levels at most. */
export const MAX_XML_DEPTH = 100;

export interface Element {
  readonly name: string;
  /** In the order as written. They inherit nothing, so that any name may be asked for. */
  attributes: Record<string, string>;
  children: Element[];
  /** The text of the comments directly inside, trimmed. */
  readonly comments: readonly string[];
  /** Text other than white space directly inside; no CIB has any. */
  readonly text: string;
  /** The line on which the element begins, from 1; 0 if it was made here. */
  readonly line: number;
}

/** Tells the lines of offsets that come in rising order. */
export class Lines {
  readonly #text: string;
  #line = 1;
  /** Where the present line ends; looked for once, because a whole CIB may be on one line. */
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
