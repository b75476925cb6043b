/** Seeded random choices. */
import { type Random, seededRandom } from '@systole/kernel';

const RESOLUTION = 2 ** 30;

export class Choices {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  /** A seed for an independent stream, so that the timing of one consumer does not shift the choices of another. */
  seed(): number {
    return this.#random.integer(RESOLUTION);
  }

  chance(probability: number): boolean {
    return this.#fraction() < probability;
  }

  /** An integer from `low` to `high`, log-uniform: every order of magnitude is equally likely. */
  between(low: number, high: number): number {
    return Math.round(low * (high / low) ** this.#fraction());
  }

  pick<T>(list: readonly T[]): T {
    const chosen = list[this.#random.integer(list.length)];
    if (chosen === undefined) throw new RangeError('cannot pick from an empty list');
    return chosen;
  }

  weighted<T extends { readonly weight: number }>(list: readonly T[]): T {
    return this.pick(list.flatMap((item) => Array.from({ length: item.weight }, () => item)));
  }

  #fraction(): number {
    return this.#random.integer(RESOLUTION) / RESOLUTION;
  }
}
