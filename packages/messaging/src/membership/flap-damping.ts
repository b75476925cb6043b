/**
 * Delays the return of nodes that were lost often, so that a flapping node does not change the view again and again. Each
 * member does so for itself: it does not propose such a node, and refuses proposals that bring it.
 *
 * - From the fifth unclean departure in ten minutes on, a node's return waits 10 s, 30 s, 60 s, 2 min, 5 min. Not earlier:
 *   an operator who tries failover out pulls the same plug a few times.
 * - A laggard (it held everyone's messages up for three seconds) is put out of the view, and waits 10 s.
 * - A node that returns within its fencing grace period is not delayed, and that departure is not counted.
 *
 * Never where the merge is needed for quorum; the caller sees to that.
 *
 * A node whose attempt is refused for this has promised, and delivers nothing until it is in another view. So it makes one without
 * the nodes that it wanted to gain, and leaves it to who refused to bring them together: that one knows when.
 */
import type { NodeId } from '@systole/kernel';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { Identity } from '../view/view.ts';

/** So long a member that was too slow to acknowledge messages stays out. */
export const laggardHoldMs = 10_000;
const windowMs = 600_000;
const steps = [10_000, 30_000, 60_000, 120_000, 300_000] as const;
const longestMs = Math.max(...steps);
const tolerated = 4;
const remembered = 8;

export class FlapDamping {
  readonly #context: EngineContext;
  readonly #heldOut = new Map<NodeId, number>();
  /** Members to be put out, until then at the latest. */
  readonly #evicted = new Map<NodeId, number>();
  readonly #laggards = new Map<NodeId, number>();
  /** The end of each lost node's fencing grace period. */
  readonly #expected = new Map<NodeId, number>();
  readonly #departures = new Map<NodeId, number[]>();
  readonly #unreported = new Set<NodeId>();
  /** Nodes that this one wanted to gain, and who refused that. */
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

  /** A view without them is active. */
  evictionsDone(): void {
    this.#evicted.clear();
  }

  /** A member went, uncleanly. */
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

  /** The node is back, is not needed for quorum, and has to wait. Reported once for each departure. */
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

  /** Who has refused a view with this node, so lately that it may do so again. */
  refuserOf(node: NodeId): Identity | undefined {
    const refusal = this.#refused.get(node);
    return refusal !== undefined && refusal.until > this.#context.now ? refusal.by : undefined;
  }

  /** A view of these is installed: nobody has refused it. */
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

  /** With 0, the grace period has ended. */
  expectReturn(node: NodeId, withinMs: number): void {
    this.#expected.set(node, this.#context.now + withinMs);
  }

  #isExpected(node: NodeId): boolean {
    return (this.#expected.get(node) ?? never) > this.#context.now;
  }

  /** An operator's word: all is forgiven. */
  readmit(node: NodeId): void {
    this.#refused.clear();
    this.#departures.delete(node);
    this.#unreported.delete(node);
    this.#heldOut.delete(node);
    this.#laggards.delete(node);
    this.#evicted.delete(node);
  }

  /** Milliseconds that the node still has to wait; 0: none. */
  heldOutMs(node: NodeId): number {
    const flapping = this.#isExpected(node) ? never : (this.#heldOut.get(node) ?? never);
    const until = Math.max(flapping, this.#laggards.get(node) ?? never, this.#evicted.get(node) ?? never);
    return Math.max(0, until - this.#context.now);
  }
}
