/**
 * When a node checks its witness, and what the checks have found. A witness is asked for its vote only after a failure,
 * so without checks a broken one would go unnoticed until then.
 */
import type { NodeId } from '@systole/kernel';
import type { WitnessView } from './claim.ts';

export interface CheckFailure {
  /** `conflict` may be caused by another node's write. `unsafe` shows that the vote could be granted twice. */
  readonly kind: 'failed' | 'conflict' | 'unsafe';
  readonly problem: string;
}

/** Object stores charge for each write, and a check of an HTTP witness makes four. */
const CHECK_INTERVAL_MS = 30_000;
const RETRY_MS = 2000;
/** Members check in turn, this far apart, so that their writes do not conflict. */
const STAGGER_MS = 1000;
/** An error is reported after this many consecutive failures. */
const FAILURES_MAX = 3;

export class CheckSchedule {
  readonly #self: NodeId;
  #dueAt = 0;
  #failures = 0;
  /** Why the witness would not give this node its vote. */
  problem: string | undefined;

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Only a view that is quorate without the vote checks, so that a check never delays a claim. */
  isDue(view: WitnessView, viewSince: number, now: number): boolean {
    if (!view.active || view.isNeeded || view.hasLeft === true || view.storedOn.length === 0) return false;
    return now >= Math.max(this.#dueAt, viewSince + STAGGER_MS * (1 + view.members.indexOf(this.#self)));
  }

  passed(now: number): void {
    this.#dueAt = now + CHECK_INTERVAL_MS;
    this.#failures = 0;
    this.problem = undefined;
  }

  failed({ kind, problem }: CheckFailure, now: number): void {
    // The delay differs between nodes, so that a conflict does not repeat.
    this.#dueAt = now + RETRY_MS + ((this.#self * (this.#failures + 1)) % RETRY_MS);
    this.#failures += 1;
    if (kind === 'unsafe' || this.#failures >= FAILURES_MAX) this.problem = problem;
  }
}
