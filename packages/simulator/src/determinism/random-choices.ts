/**
 * Randomness as a pure function instead of a stream: `draw(seed, purpose, index, …)`.
 *
 * Every random choice in a run is keyed by its purpose and by how many of its kind came before. Removing a fault from
 * the plan therefore changes no other choice, so a failing run can be shrunk by deleting faults.
 */

const textHashes = new Map<string, number>();

/** Mixes one word into a hash, using murmur3's finalizer on a running state. */
function mix(hash: number, word: number): number {
  let mixed = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  const sum = (hash ^ mixed ^ (mixed >>> 16)) >>> 0;
  return (Math.imul((sum << 13) | (sum >>> 19), 5) + 0xe6546b64) >>> 0;
}

/** FNV-1a. */
export function hashText(text: string): number {
  const known = textHashes.get(text);
  if (known !== undefined) return known;
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index += 1) hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  hash >>>= 0;
  if (textHashes.size < 10_000) textHashes.set(text, hash);
  return hash;
}

/** An integer from 0 to 2^32 − 1, always the same for the same arguments. */
export function draw(seed: number, ...names: readonly (number | string)[]): number {
  let hash = mix(0x9747b28c, seed);
  for (const name of names) hash = mix(hash, typeof name === 'string' ? hashText(name) : name);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** A number from 0 (inclusive) to 1 (exclusive). */
export const share = (seed: number, ...names: readonly (number | string)[]): number => draw(seed, ...names) / 2 ** 32;

/** An integer from `low` to `high`, inclusive. */
export const between = (low: number, high: number, seed: number, ...names: readonly (number | string)[]): number =>
  low + Math.floor(share(seed, ...names) * (high - low + 1));

export function pick<T>(from: readonly T[], seed: number, ...names: readonly (number | string)[]): T {
  const chosen = from[draw(seed, ...names) % from.length];
  if (chosen === undefined) throw new RangeError('nothing to pick from');
  return chosen;
}

/**
 * A running hash of a run's transcript. Two runs with the same fingerprint behaved identically. FNV-1a in two 32-bit
 * words.
 */
export class Fingerprint {
  #low = 0x811c9dc5;
  #high = 0x01000193;

  add(text: string): void {
    for (let index = 0; index < text.length; index += 1) {
      const code = text.charCodeAt(index);
      this.#low = Math.imul(this.#low ^ code, 0x01000193) >>> 0;
      this.#high = Math.imul(this.#high ^ code ^ (this.#low >>> 16), 0x01000193) >>> 0;
    }
  }

  toString(): string {
    return this.#high.toString(16).padStart(8, '0') + this.#low.toString(16).padStart(8, '0');
  }
}
