/**
 * Detects that this node's disk is older than what was last acknowledged under its name.
 *
 * Each member remembers its last quorate view and that view's members. If a member remembers this node in a view that
 * this node never promised to join, then either a clone of this machine was in that view, or this machine was restored
 * from an older disk image. In both cases, changes acknowledged in that view are missing from this disk.
 *
 * A node that crashes just after joining a view, before saving it, is a false positive. That is safe: the node
 * occasionally waits when it need not, and nothing is lost.
 */
import type { NodeId, QuorumMemory } from '@systole/kernel';

/** Number of promises retained. No conclusion is drawn from views older than these. */
const promisesMax = 1000;

export class OwnPromises {
  readonly #self: NodeId;
  readonly #numbers = new Set<number>();
  /** Views up to this number are ignored. */
  #known: number;

  /** `known` is the last quorate view on this node's disk at startup. */
  constructor(self: NodeId, known: number) {
    this.#self = self;
    this.#known = known;
  }

  add(number: number): void {
    this.#numbers.add(number);
    const [oldest] = this.#numbers;
    if (this.#numbers.size <= promisesMax || oldest === undefined) return;
    this.#numbers.delete(oldest);
    this.#known = Math.max(this.#known, oldest);
  }

  /** Whether any of these memories shows a quorate view that included another machine with this node's name. */
  wereGivenElsewhere(memories: readonly QuorumMemory[]): boolean {
    return memories.some(
      ({ lineage, lastQuorateMembers }) =>
        lineage > this.#known && lastQuorateMembers.includes(this.#self) && !this.#numbers.has(lineage),
    );
  }
}
