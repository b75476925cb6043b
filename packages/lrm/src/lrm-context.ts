/** State shared by the components of the local resource manager: the resources and the current step. */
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

  /**
   * Returns a call id higher than any issued before on this node, including by earlier runs. Results are ordered by
   * call id.
   */
  nextCallId(): number {
    this.#callId += 1;
    return this.#callId;
  }

  /** The highest call id issued so far. */
  get callId(): number {
    return this.#callId;
  }

  /** Continues numbering after the ids issued by the previous run. */
  continueAfter(callId: number): void {
    this.#callId = Math.max(this.#callId, callId);
  }

  /** Returns the resource's mark, allocating the lowest free one so that marks never outnumber resources. */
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

  /** Finds the resource whose current operation satisfies `matches`. */
  where(matches: (current: Current) => boolean): ResourceState | undefined {
    for (const state of this.resources.values()) {
      if (state.current !== undefined && matches(state.current)) return state;
    }
    return undefined;
  }
}
