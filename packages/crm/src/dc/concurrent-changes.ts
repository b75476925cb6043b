/**
 * Decides how much of the policy engine's result may be used if the CIB changed while the engine was running.
 *
 * The DC normally discards such a result and asks again. If changes arrive faster than the engine runs, it would never
 * act, so each kind of change may discard only a limited number of results in a row. Using a result despite newer
 * attributes or configuration is equivalent to those changes arriving one run later. That is not true of the status,
 * which reports what has already happened, so an outdated status never allows more than fencing a lost node.
 */

export type CibChange =
  | { readonly kind: 'status' | 'configuration' }
  /** `keys` come from `attributeKey`. */
  | { readonly kind: 'attributes'; readonly keys: readonly string[] };

export interface Verdict {
  /** Nothing changed during the run. */
  readonly isCurrent: boolean;
  readonly usable: 'all' | 'fencing' | 'nothing';
  /** The attributes that keep changing. Set only if nothing else changed during the run. */
  readonly volatile?: readonly string[];
  /** Status changes have kept the DC from acting for many runs. Set at intervals, for as long as that lasts. */
  readonly isStarved?: true;
}

/** How many results in a row may be discarded. This is enough for the burst of writes from one round of operations. */
const attributeDiscardsMax = 2;
/** The same for other changes, which are more likely to affect the plan. */
const discardsMax = 5;
/** After this many results in a row that were outdated by the status, the DC reports that it cannot keep up. */
export const starvedRuns = 50;
/** Limits memory and the size of the `settled` message if clients keep inventing attribute names. */
const trackedAttributesMax = 1000;

export class ConcurrentChanges {
  readonly #kinds = new Set<CibChange['kind']>();
  readonly #keys = new Set<string>();
  #isRunning = false;
  /** The number of consecutive runs during which anything changed, and anything other than attributes. */
  #streaks = { any: 0, other: 0 };
  /** For each attribute, the number of runs in the current streak during which it changed. */
  readonly #runsByKey = new Map<string, number>();

  runStarted(): void {
    this.#isRunning = true;
    this.#kinds.clear();
    this.#keys.clear();
  }

  note(change: CibChange): void {
    if (!this.#isRunning) return;
    this.#kinds.add(change.kind);
    if (change.kind === 'attributes') for (const key of change.keys) this.#keys.add(key);
  }

  runEnded(): Verdict {
    if (this.#kinds.size === 0) {
      this.reset();
      return { isCurrent: true, usable: 'all' };
    }
    this.#isRunning = false;
    this.#count();
    const { any, other } = this.#streaks;
    if (other > 0 && other <= discardsMax) return { isCurrent: false, usable: 'nothing' };
    if (this.#kinds.has('status') && other % starvedRuns === 0)
      return { isCurrent: false, usable: 'fencing', isStarved: true };
    if (this.#kinds.has('status') || any <= attributeDiscardsMax) return { isCurrent: false, usable: 'fencing' };
    const isVolatile = (key: string): boolean => (this.#runsByKey.get(key) ?? 0) > attributeDiscardsMax;
    if (other > 0 || !this.#keys.values().every(isVolatile)) return { isCurrent: false, usable: 'all' };
    return { isCurrent: false, usable: 'all', volatile: [...this.#runsByKey.keys()].filter(isVolatile) };
  }

  reset(): void {
    this.#isRunning = false;
    this.#streaks = { any: 0, other: 0 };
    this.#runsByKey.clear();
  }

  #count(): void {
    this.#streaks.any += 1;
    this.#streaks.other = this.#kinds.has('status') || this.#kinds.has('configuration') ? this.#streaks.other + 1 : 0;
    for (const key of this.#keys) {
      const runs = this.#runsByKey.get(key) ?? 0;
      if (runs > 0 || this.#runsByKey.size < trackedAttributesMax) this.#runsByKey.set(key, runs + 1);
    }
  }
}
