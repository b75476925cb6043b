/** What the parts of the local resource manager share: its resources, and the step under way. */
import { type Instant, StepContext } from '@systole/kernel';
import type { LrmEffect, LrmOptions } from './contract.ts';
import { type Current, type ResourceState, savedForm } from './resource.ts';
import { savedArrival } from './started-with.ts';
import { StuckAgents } from './stuck-agents.ts';

export class LrmContext extends StepContext<LrmEffect> {
  readonly options: LrmOptions;
  readonly resources = new Map<string, ResourceState>();
  readonly stuck = new StuckAgents();
  #callId = 0;

  constructor(options: LrmOptions) {
    super(0 as Instant);
    this.options = options;
  }

  reject(reason: string): void {
    this.emit({ type: 'rejected', subsystem: 'lrm', reason });
  }

  /** Higher than any before on this node, those of earlier runs of the daemon included: results are ordered by it. */
  nextCallId(): number {
    this.#callId += 1;
    return this.#callId;
  }

  /** The highest so far. */
  get callId(): number {
    return this.#callId;
  }

  /** Goes on above the ids that the previous run gave. */
  continueAfter(callId: number): void {
    this.#callId = Math.max(this.#callId, callId);
  }

  /** The lowest that no other resource has, so that there are no more of them than resources. */
  markOf(state: ResourceState): number {
    if (state.mark !== undefined) return state.mark;
    const taken = new Set([...this.resources.values()].map(({ mark }) => mark));
    let mark = 1;
    while (taken.has(mark)) mark += 1;
    state.mark = mark;
    return mark;
  }

  save(state: ResourceState): void {
    const saved = { ...savedForm(state, this.#callId), ...savedArrival(state, this.now, this.options.wallClock()) };
    this.emit({ type: 'saveHistory', resource: state.name, saved });
  }

  /** The resource whose operation in flight fits. */
  where(matches: (current: Current) => boolean): ResourceState | undefined {
    for (const state of this.resources.values()) {
      if (state.current !== undefined && matches(state.current)) return state;
    }
    return undefined;
  }
}
