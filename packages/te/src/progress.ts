/**
 * Tracks which actions of a transition are done and which may start. Each action counts its unfinished predecessors, so
 * completing one touches only its successors, however large the graph.
 */
import { invariant } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import type { Load } from './load.ts';

type State = 'waiting' | 'running' | 'done' | 'failed';

export class Progress {
  readonly transition: Transition;
  readonly #states: State[];
  readonly #waitsFor: Int32Array;
  readonly #successors: readonly (readonly number[])[];
  /** The actions that are ready to start, highest priority first, then by index. */
  readonly #ready: number[];
  readonly #count = { waiting: 0, running: 0, done: 0, failed: 0 };
  readonly #load: Load;

  /** `load` is shared with aborted transitions that still have operations in flight. */
  constructor(transition: Transition, load: Load) {
    this.#load = load;
    const size = transition.actions.length;
    const successors: number[][] = Array.from({ length: size }, () => []);
    this.transition = transition;
    this.#states = Array.from({ length: size }, () => 'waiting');
    this.#waitsFor = new Int32Array(size);
    for (const [first, then] of transition.orderings) {
      invariant(first < size && then < size, 'an ordering names an action that the transition does not have');
      successors[first]?.push(then);
      this.#waitsFor[then] = (this.#waitsFor[then] ?? 0) + 1;
    }
    this.#successors = successors;
    this.#count.waiting = size;
    this.#ready = [...transition.actions.keys()].filter((index) => this.#waitsFor[index] === 0);
    this.#sort();
  }

  get counts(): Readonly<Record<State, number>> {
    return this.#count;
  }

  isRunning(index: number): boolean {
    return this.#states[index] === 'running';
  }

  /** The indexes of the running actions, in ascending order. */
  running(): readonly number[] {
    return [...this.#states.entries()].filter(([, state]) => state === 'running').map(([index]) => index);
  }

  ready(): readonly TransitionAction[] {
    return this.#ready.map((index) => this.#action(index));
  }

  /** Whether any allowed action is ready to start. */
  hasReady(isAllowed: (action: TransitionAction) => boolean): boolean {
    return this.#ready.some((index) => isAllowed(this.#action(index)));
  }

  /**
   * Maps each action that has not started to a running action that it depends on, or to undefined if only a limit holds
   * it back.
   */
  blockers(): ReadonlyMap<number, number | undefined> {
    const blockers = new Map<number, number | undefined>();
    const follow = (roots: readonly (readonly [number, number | undefined])[]): void => {
      const reached = new Map(roots);
      for (const [index, blocker] of reached) {
        if (!this.isRunning(index)) blockers.set(index, blocker);
        for (const then of this.#successors[index] ?? [])
          if (!reached.has(then) && !blockers.has(then)) reached.set(then, blocker);
      }
    };
    follow(this.running().map((index) => [index, index]));
    follow(this.#ready.map((index) => [index, undefined]));
    return blockers;
  }

  /**
   * Marks the next startable action as running, and returns its index. Returns undefined if every action is waiting for
   * a predecessor or a limit, or is rejected by `isAllowed`.
   */
  begin(isAllowed: (action: TransitionAction) => boolean): number | undefined {
    const position = this.#ready.findIndex((index) => {
      const action = this.#action(index);
      return isAllowed(action) && this.#load.admits(action, this.transition.settings);
    });
    const [index] = position < 0 ? [] : this.#ready.splice(position, 1);
    if (index !== undefined) {
      this.#enter(index, 'running');
      this.#load.count(this.#action(index), 1);
    }
    return index;
  }

  /** Marks a running action as done (or as a tolerated failure), which may make its successors ready. */
  done(index: number): void {
    this.#leaveRunning(index, 'done');
    const before = this.#ready.length;
    for (const then of this.#successors[index] ?? []) {
      const left = (this.#waitsFor[then] ?? 0) - 1;
      this.#waitsFor[then] = left;
      if (left === 0) this.#ready.push(then);
    }
    if (this.#ready.length > before) this.#sort();
  }

  /** Marks a running action as failed. Its successors will never start. */
  failed(index: number): void {
    this.#leaveRunning(index, 'failed');
  }

  #leaveRunning(index: number, state: 'done' | 'failed'): void {
    invariant(this.isRunning(index), 'only a running action can end');
    this.#enter(index, state);
    this.#load.count(this.#action(index), -1);
  }

  #enter(index: number, state: State): void {
    this.#count[this.#states[index] ?? 'waiting'] -= 1;
    this.#count[state] += 1;
    this.#states[index] = state;
  }

  #action(index: number): TransitionAction {
    const action = this.transition.actions[index];
    invariant(action !== undefined, 'the transition has an action of that index');
    return action;
  }

  #sort(): void {
    const priority = (index: number): number => this.#action(index).priority ?? 0;
    this.#ready.sort((a, b) => priority(b) - priority(a) || a - b);
  }
}
