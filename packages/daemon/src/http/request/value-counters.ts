/** Count the values of a request body part by part, without parsing it. */

export interface Counter {
  readonly values: number;
  /** The deepest nesting so far. */
  readonly depth: number;
  add(part: Uint8Array): void;
}

const [quote, backslash, comma, openList, closeList, openObject, closeObject, less, equals] = Buffer.from('"\\,[]{}<=');

/** Counts the items of all lists and the fields of all objects. An empty list or object counts as if it had one. */
export class JsonCounter implements Counter {
  values = 0;
  depth = 0;
  #level = 0;
  #isInString = false;
  #isEscaped = false;

  add(part: Uint8Array): void {
    for (const byte of part) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === quote) this.#isInString = !this.#isInString;
      else if (this.#isInString) this.#isEscaped = byte === backslash;
      else if (byte === comma) this.values += 1;
      else if (byte === closeList || byte === closeObject) this.#level -= 1;
      else if (byte === openList || byte === openObject) {
        this.values += 1;
        this.depth = Math.max(this.depth, ++this.#level);
      }
    }
  }
}

/** Counts the netstrings of a tool's command line, and the tags and attributes of XML in them. The XML parser limits the depth. */
export class CallCounter implements Counter {
  values = 0;
  readonly depth = 0;

  add(part: Uint8Array): void {
    for (const byte of part) if (byte === comma || byte === less || byte === equals) this.values += 1;
  }
}
