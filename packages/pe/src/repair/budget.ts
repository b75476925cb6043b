/** Limits the trials for one set of connected resources, so that they cannot delay a failover much. */
import type { ClusterState } from '../observe/cluster-state.ts';

/** Even the largest set gets this many trials. */
const trialsMin = 4;

/** The multiples of an irrational number cover a list evenly, whatever the interval between two runs is. */
const strides = { goals: (Math.sqrt(5) - 1) / 2, choices: Math.SQRT2 };

export class Budget {
  readonly #now: number;
  readonly #trialsMax: number;
  #left: number;
  #isRotating = false;

  /** `workMax` is in primitives times nodes, summed over all trials. */
  constructor({ now, primitives, nodes }: ClusterState, workMax: number) {
    this.#now = now;
    this.#left = this.#trialsMax = Math.max(trialsMin, workMax / (primitives.length * nodes.length));
  }

  get isSpent(): boolean {
    return this.#left <= 0;
  }

  spend(trials = 1): void {
    this.#left -= trials;
  }

  /**
   * Pursues the goals in order, and returns the unfinished ones. `pursue` returns false if it needs a trial after the
   * budget is spent. Those goals get a second budget, from a starting point that depends on the time. The engine keeps
   * no state, so this is how successive runs reach every goal.
   */
  sweep<Goal>(goals: readonly Goal[], pursue: (goal: Goal) => boolean): readonly Goal[] {
    const postponed = goals.filter((goal) => !pursue(goal));
    if (postponed.length === 0) return [];
    this.#left = this.#trialsMax;
    this.#isRotating = true;
    const finished = new Set(this.#rotated(postponed, strides.goals).filter(pursue));
    this.#isRotating = false;
    return postponed.filter((goal) => !finished.has(goal));
  }

  /** The order in which to try one goal's choices. They rotate too, because the budget may not cover all of them. */
  ordered<Choice>(choices: readonly Choice[]): readonly Choice[] {
    return this.#isRotating ? this.#rotated(choices, strides.choices) : choices;
  }

  #rotated<Item>(items: readonly Item[], stride: number): readonly Item[] {
    const first = Math.floor(((this.#now * stride) % 1) * items.length);
    return [...items.slice(first), ...items.slice(0, first)];
  }
}
