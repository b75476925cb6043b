/** Fuzz inputs are byte strings that each target interprets as a script. */
export interface Target {
  /** A pattern for the files whose coverage guides the search. */
  readonly covers: RegExp;
  /** Throws if an invariant is violated. */
  readonly run: (program: Uint8Array) => void;
  /** The initial inputs. */
  readonly seeds: () => readonly Uint8Array[];
}

/** Reads an input byte by byte, and returns zeros after its end. */
export class Script {
  readonly #bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isOver(): boolean {
    return this.at >= this.#bytes.length;
  }

  byte(): number {
    return this.#bytes[this.at++] ?? 0;
  }

  /** Returns mostly small numbers, and sometimes 32-bit boundary values. */
  number(): number {
    const byte = this.byte();
    return byte < 240 ? byte % 48 : byte < 248 ? 2 ** 32 - 1 - (byte % 8) : this.byte() * 2 ** 24;
  }
}

/** Deterministic bytes for an initial input. */
export const some = (length: number, salt: number): Uint8Array =>
  Uint8Array.from({ length }, (_, index) => (index * 37 + salt * 91) & 255);
