/**
 * Incremental digests of an immutable value that is repeatedly replaced, such as a CIB. Values with the same JSON have
 * the same digest.
 *
 * A new CIB version shares everything except the changed path with its predecessor. The digests of all parts are
 * therefore cached in a parallel tree, and a part that is the same object as before is skipped, so the cost follows the
 * size of the change. Serializing every version took longer than the rest of a run.
 */

const TWO_32 = 2 ** 32;

export class Digester {
  #known: Known | undefined;

  /** Returns a 52-bit digest. */
  digest(value: object): number {
    this.#known = digested(value, this.#known);
    return this.#known.digest;
  }
}

interface Known {
  readonly value: object;
  readonly digest: number;
  /** The cached digests of the nested objects, in order. */
  readonly inner: readonly Known[];
}

function digested(value: object, before: Known | undefined): Known {
  if (before?.value === value) return before;
  const inner: Known[] = [];
  let at = 0;
  const ofInner = (each: object): number => {
    // If an element was removed, the following ones have moved up by one.
    if (before?.inner[at]?.value !== each && before?.inner[at + 1]?.value === each) at += 1;
    const known = digested(each, before?.inner[at]);
    at += 1;
    inner.push(known);
    return known.digest;
  };
  const of = (each: unknown): number => (typeof each === 'object' && each !== null ? ofInner(each) : ofPlain(each));
  let digest = 1;
  if (Array.isArray(value)) for (const each of value) digest = mixed(digest, of(each));
  else {
    digest = 2;
    for (const [name, each] of Object.entries(value)) {
      if (each !== undefined) digest = mixed(mixed(digest, ofText(name)), of(each)); // JSON omits undefined fields
    }
  }
  return { value, digest, inner };
}

function ofPlain(value: unknown): number {
  if (typeof value === 'string') return ofText(value);
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return mixed(3, value);
  return ofText(`${typeof value} ${String(value)}`);
}

/** Cached string digests. Node, operation and attribute names recur constantly. */
const texts = new Map<string, number>();
const TEXTS_MAX = 20_000;

function ofText(text: string): number {
  const before = texts.get(text);
  if (before !== undefined) return before;
  let low = 0x811c9dc5;
  let high = 0x9747b28c;
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    low = Math.imul(low ^ code, 0x01000193);
    high = Math.imul(high ^ code ^ (low >>> 15), 0x85ebca6b);
  }
  const digest = joined(low, high);
  if (texts.size < TEXTS_MAX) texts.set(text, digest);
  return digest;
}

/** Combines two digests. The result depends on their order. */
function mixed(digest: number, next: number): number {
  let low = Math.imul((digest ^ next) + 0x7f4a7c15, 0x85ebca6b);
  low ^= low >>> 13;
  const high = Math.imul(((digest / TWO_32) ^ (next / TWO_32)) + (low >>> 7), 0xc2b2ae35);
  return joined(low, high ^ (high >>> 16));
}

const joined = (low: number, high: number): number => (high & 0xfffff) * TWO_32 + (low >>> 0);
