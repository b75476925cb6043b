import type { Instant } from './brand.ts';

/** State shared by a subsystem's components during one step: the current time and the effect buffer. */
export class StepContext<Effect> {
  /** The time of the current step. */
  now: Instant;
  #effects: Effect[] = [];

  constructor(now: Instant) {
    this.now = now;
  }

  /** Starts a step, and returns the array in which its effects are collected. */
  begin(now: Instant): readonly Effect[] {
    this.now = now;
    this.#effects = [];
    return this.#effects;
  }

  emit(effect: Effect): void {
    this.#effects.push(effect);
  }
}
