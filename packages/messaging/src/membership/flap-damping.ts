/**
 * Flap damping: delays the readmission of a node that fails repeatedly, so that it cannot cause continual view changes.
 * Each member applies it independently, by neither proposing such a node nor accepting a proposal that includes it.
 *
 * - From the fifth unclean departure within ten minutes, readmission waits 10 s, 30 s, 60 s, 2 min, then 5 min. The
 *   first four are free, because an operator who is testing failover takes down the same node several times.
 * - A laggard (a member that blocked delivery for three seconds) is evicted from the view and waits 10 s.
 * - A node that returns within its fencing grace period is not delayed, and that departure is not counted.
 *
 * The caller must not apply damping when the node is needed for quorum.
 *
 * An initiator whose attempt is refused because of damping has already promised, and cannot deliver until it is in
 * another view. It therefore forms one without the nodes that it wanted to add, and leaves the merge to the refusing
 * node, which knows when the delay ends.
 */
import type { NodeId } from '@systole/kernel';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { Identity } from '../view/view.ts';

/** How long a member is excluded after being too slow to acknowledge messages. */
export const laggardHoldMs = 10_000;
const windowMs = 600_000;
const steps = [10_000, 30_000, 60_000, 120_000, 300_000] as const;
const longestMs = Math.max(...steps);
const tolerated = 4;
const remembered = 8;

export class FlapDamping {
  readonly #context: EngineContext;
  readonly #heldOut = new Map<NodeId, number>();
  /** Members to evict, each with the time at which the eviction expires. */
  readonly #evicted = new Map<NodeId, number>();
  readonly #laggards = new Map<NodeId, number>();
  /** The end of each lost node's fencing grace period. */
  readonly #expected = new Map<NodeId, number>();
  readonly #departures = new Map<NodeId, number[]>();
  readonly #unreported = new Set<NodeId>();
  /** Nodes that this node tried to add, each with the peer that refused. */
  readonly #refused = new Map<NodeId, { readonly by: Identity; readonly until: number }>();

  constructor(context: EngineContext) {
    this.#context = context;
  }

  evict(node: NodeId): void {
    if (this.#evicted.has(node)) return;
    this.#context.report('laggard', { node });
    this.#evicted.set(node, this.#context.now + laggardHoldMs);
    this.#holdUntil(node, this.#context.now + laggardHoldMs);
  }

  isEvicted(node: NodeId): boolean {
    return (this.#evicted.get(node) ?? never) > this.#context.now;
  }

  /** Called when a view without the evicted members becomes active. */
  evictionsDone(): void {
    this.#evicted.clear();
  }

  /** Records an unclean departure. */
  departed(node: NodeId, wasLaggard: boolean): void {
    const { now } = this.#context;
    if (wasLaggard) this.#laggards.set(node, now + laggardHoldMs);
    const recent = [...(this.#departures.get(node) ?? []).filter((at) => now - at < windowMs), now].slice(-remembered);
    this.#departures.set(node, recent);
    const step = recent.length - tolerated - 1;
    if (step < 0) return;
    const delayMs = steps[Math.min(step, steps.length - 1)] as number;
    this.#holdUntil(node, now + delayMs);
    this.#unreported.add(node);
  }

  /** Reports, once per departure, that a returning node is being delayed. */
  keptOut(node: NodeId): void {
    if (!this.#unreported.delete(node)) return;
    const departures = this.#departures.get(node)?.length;
    this.#context.report('readmissionDelayed', { node, delayMs: this.heldOutMs(node), departures });
  }

  #holdUntil(node: NodeId, until: number): void {
    this.#heldOut.set(node, Math.max(this.#heldOut.get(node) ?? never, until));
  }

  refused(nodes: readonly NodeId[], by: Identity): void {
    for (const node of nodes) this.#refused.set(node, { by, until: this.#context.now + longestMs });
  }

  /** Returns the peer that recently refused a view including `node`, and may do so again. */
  refuserOf(node: NodeId): Identity | undefined {
    const refusal = this.#refused.get(node);
    return refusal !== undefined && refusal.until > this.#context.now ? refusal.by : undefined;
  }

  /**
   * Clears refusals for the members of a newly installed view, and forgives those that returned within their grace
   * period.
   */
  joined(members: readonly Identity[]): void {
    for (const { node } of members) {
      this.#refused.delete(node);
      this.#unreported.delete(node);
      if (!this.#isExpected(node)) continue;
      this.#expected.delete(node);
      this.#departures.get(node)?.pop();
      this.#heldOut.delete(node);
    }
  }

  /** Exempts the node from damping for `withinMs`. Pass 0 when the grace period has ended. */
  expectReturn(node: NodeId, withinMs: number): void {
    this.#expected.set(node, this.#context.now + withinMs);
  }

  #isExpected(node: NodeId): boolean {
    return (this.#expected.get(node) ?? never) > this.#context.now;
  }

  /** Clears all damping state for the node, at the operator's request. */
  readmit(node: NodeId): void {
    this.#refused.clear();
    this.#departures.delete(node);
    this.#unreported.delete(node);
    this.#heldOut.delete(node);
    this.#laggards.delete(node);
    this.#evicted.delete(node);
  }

  /** Milliseconds until the node may rejoin; 0 if it may rejoin now. */
  heldOutMs(node: NodeId): number {
    const flapping = this.#isExpected(node) ? never : (this.#heldOut.get(node) ?? never);
    const until = Math.max(flapping, this.#laggards.get(node) ?? never, this.#evicted.get(node) ?? never);
    return Math.max(0, until - this.#context.now);
  }
}
