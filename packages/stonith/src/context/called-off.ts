/**
 * Calls off the fencing of a node that has come back. It was ordered because the node was lost, and with it the knowledge of
 * what runs there. Once the node is a full member again, and has told, a device that still waits would hit a node that is well.
 *
 * What is not called off: fencing that a person asked for; fencing of a node that was a full member, in the same incarnation,
 * when it was ordered (a stop had failed there); and fencing of one that has started, without the cluster's word, what the
 * others may have started as well: power ends one of two copies sooner than a stop.
 *
 * Every fencer decides this for itself, from what all hear in the agreed order: so it holds also if the originator is lost.
 */
import { sameName } from '@systole/kernel';
import type { FencingEvent } from './fencing-event.ts';

/** The transition engine of a DC. Requests of any other client come from people. */
const automaticClient = 'te';

/** A member that has not told by then what it runs is not waited for any longer. */
const toldWithinMs = 3000;

/** The oldest orders beyond so many are forgotten: they ended long ago. */
const ordersMax = 500;

interface Order {
  readonly target: string;
  /** The incarnation of the target that was a full member when this was heard of. */
  memberSince: number | undefined;
  isCalledOff: boolean;
}

export class CalledOffFencings {
  /** The incarnation of each full member. */
  readonly #joined = new Map<string, number>();
  /** When a node became a member again. */
  readonly #returnedAt = new Map<string, number>();
  /**
   * Automatic fencing by its id, also what has ended for its originator: a device may still be at work for one that was lost.
   */
  readonly #orders = new Map<string, Order>();

  heardOf({ id, target, action, client }: Pick<FencingEvent, 'id' | 'target' | 'action' | 'client'>): void {
    if (client !== automaticClient || action === 'on' || this.#orders.has(id)) return;
    this.#orders.set(id, { target, memberSince: this.#joined.get(target.toLowerCase()), isCalledOff: false });
    const [oldest] = this.#orders.keys();
    if (this.#orders.size > ordersMax && oldest !== undefined) this.#orders.delete(oldest);
  }

  membersChanged(members: readonly string[], returned: readonly string[], now: number): void {
    for (const known of [this.#joined, this.#returnedAt]) {
      for (const name of known.keys()) if (!members.some((member) => sameName(member, name))) known.delete(name);
    }
    for (const name of returned) this.#returnedAt.set(name.toLowerCase(), now);
  }

  /** The CIB that counts now may have members for lost that never were here (simulator, seeds 900389, 1004476). */
  cibAgreed(): void {
    this.#joined.clear();
  }

  /** A node is a full member; answers with the fencings that are called off by that. */
  joined(node: string, incarnation: number, hasKeptRules: boolean): readonly string[] {
    const name = node.toLowerCase();
    this.#joined.set(name, incarnation);
    const against = [...this.#orders].filter(
      ([, { target, memberSince, isCalledOff }]) =>
        sameName(target, node) && memberSince !== incarnation && !isCalledOff,
    );
    for (const [, order] of against) {
      if (hasKeptRules) order.isCalledOff = true;
      else order.memberSince = incarnation;
    }
    return hasKeptRules ? against.map(([id]) => id) : [];
  }

  isCalledOff(operation: string): boolean {
    return this.#orders.get(operation)?.isCalledOff === true;
  }

  /** The target is a member again, but has not told yet what it runs: no device acts before that. */
  isAwaited(operation: string, now: number): boolean {
    const order = this.#orders.get(operation);
    if (order === undefined || order.memberSince !== undefined) return false;
    const name = order.target.toLowerCase();
    return !this.#joined.has(name) && now - (this.#returnedAt.get(name) ?? Number.NEGATIVE_INFINITY) < toldWithinMs;
  }
}
