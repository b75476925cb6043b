/**
 * The time limit on a membership change. No message is delivered during a change, so a node whose attempts keep failing
 * could not even stop its resources. At the limit the node forms a singleton view, in which `no-quorum-policy` applies,
 * and stays in it long enough to issue the stops.
 */
import { type EngineContext, forever, never } from '../context/engine-context.ts';

const isolationMs = 10_000;

export class StalledChange {
  readonly #context: EngineContext;
  #since = forever;
  #isolatedUntil = never;

  constructor(context: EngineContext) {
    this.#context = context;
  }

  /** While isolated, this node neither proposes nor accepts a view with other nodes. */
  get isIsolated(): boolean {
    return this.#context.now < this.#isolatedUntil;
  }

  get isHalfOver(): boolean {
    return this.#context.now - this.#since >= this.#context.timing.uncertainMs / 2;
  }

  /** Resets the timer when a view becomes active. */
  finished(): void {
    this.#since = forever;
  }

  /** Excludes a local pause from the elapsed time. */
  paused(gapMs: number): void {
    if (this.#since !== forever) this.#since += gapMs;
  }

  /** Called at each tick. Returns true once when the limit is reached. */
  hasTimedOut(isChanging: boolean): boolean {
    const { now, timing } = this.#context;
    this.#since = isChanging ? Math.min(this.#since, now) : forever;
    if (now - this.#since < timing.uncertainMs) return false;
    this.#since = forever;
    this.#isolatedUntil = now + isolationMs;
    this.#context.report('membershipTimedOut', { afterMs: timing.uncertainMs, isolationMs });
    return true;
  }
}
