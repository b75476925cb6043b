/**
 * Kernel hints that a service's process has exited. Prompt hints arrive immediately; unreliable hints can be late, lost
 * or false.
 */
import { between, share } from '../../determinism/random-choices.ts';
import type { HintKind } from '../../plan/settings.ts';

const LOST_SHARE = 0.3;
const FALSE_SHARE = 0.4;
const LATE_MAX_MS = 5000;
const FALSE_MAX_MS = 10_000;

export class Hints {
  readonly #seed: number;
  readonly #kind: HintKind | undefined;
  #count = 0;

  constructor(seed: number, kind: HintKind | undefined) {
    this.#seed = seed;
    this.#kind = kind;
  }

  /** The delay from the exit of a service to the hint; undefined if no hint arrives. */
  afterEndMs(machine: number): number | undefined {
    this.#count += 1;
    const about = ['hint', machine, this.#count] as const;
    if (this.#kind === undefined) return undefined;
    if (this.#kind === 'prompt') return between(0, 5, this.#seed, ...about);
    return share(this.#seed, 'lost', ...about) < LOST_SHARE ? undefined : between(0, LATE_MAX_MS, this.#seed, ...about);
  }

  /** The delay from when a daemon starts watching a service to a false hint; undefined if there is none. */
  falseAfterMs(machine: number): number | undefined {
    this.#count += 1;
    const about = ['false hint', machine, this.#count] as const;
    if (this.#kind !== 'unreliable' || share(this.#seed, 'happens', ...about) >= FALSE_SHARE) return undefined;
    return between(0, FALSE_MAX_MS, this.#seed, ...about);
  }
}
