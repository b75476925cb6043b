/**
 * Cancels the fencing of a node that has rejoined. The fencing was requested because the node was lost and its
 * resources were in an unknown state. Once it is a full member again and has reported them, a pending device would only
 * take down a healthy node.
 *
 * Three kinds of fencing are never cancelled: fencing requested by an operator; fencing of a node that was a full
 * member, in the same incarnation, at the time of the request (after a failed stop, for example); and fencing of a node
 * that independently started a resource that the others may also have started, because cutting power removes the second
 * copy faster than a stop.
 *
 * Each fencer decides independently, from messages delivered in total order, so cancellation works even if the
 * originator is lost.
 */
import { sameName } from '@systole/kernel';
import type { Cancellations } from '../contract/fencer-context.ts';
import type { FencingEvent } from '../contract/fencing-event.ts';

/** The client name of a DC's transition engine. Requests from any other client are manual. */
const automaticClient = 'te';

/** Maximum time to wait for a returning member to report its resources. */
const reportTimeoutMs = 3000;

/** Maximum number of requests tracked. Older ones, which finished long ago, are dropped. */
const requestsMax = 500;

interface TrackedRequest {
  readonly target: string;
  /** The target's incarnation, if it was a full member when the request was seen. */
  memberSince: number | undefined;
  isCancelled: boolean;
}

export class CancellationTracker implements Cancellations {
  /** The incarnation of each full member. */
  readonly #joined = new Map<string, number>();
  /** When each node last rejoined the membership. */
  readonly #returnedAt = new Map<string, number>();
  /**
   * Automatic fencing requests by id. Includes those that the originator considers finished, because a device may still
   * be acting for a lost originator.
   */
  readonly #requests = new Map<string, TrackedRequest>();

  track({ id, target, action, client }: Pick<FencingEvent, 'id' | 'target' | 'action' | 'client'>): void {
    if (client !== automaticClient || action === 'on' || this.#requests.has(id)) return;
    this.#requests.set(id, { target, memberSince: this.#joined.get(target.toLowerCase()), isCancelled: false });
    const [oldest] = this.#requests.keys();
    if (this.#requests.size > requestsMax && oldest !== undefined) this.#requests.delete(oldest);
  }

  membersChanged(members: readonly string[], returned: readonly string[], now: number): void {
    for (const known of [this.#joined, this.#returnedAt]) {
      for (const name of known.keys()) if (!members.some((member) => sameName(member, name))) known.delete(name);
    }
    for (const name of returned) this.#returnedAt.set(name.toLowerCase(), now);
  }

  /**
   * Resets the full members, because the newly agreed CIB may come from another partition and list current members as
   * lost.
   */
  cibAgreed(): void {
    this.#joined.clear();
  }

  /** Records that a node is a full member, and returns the ids of the fencing operations that this cancels. */
  joined(node: string, incarnation: number, isConflictFree: boolean): readonly string[] {
    const name = node.toLowerCase();
    this.#joined.set(name, incarnation);
    const pending = [...this.#requests].filter(
      ([, { target, memberSince, isCancelled }]) =>
        sameName(target, node) && memberSince !== incarnation && !isCancelled,
    );
    for (const [, request] of pending) {
      if (isConflictFree) request.isCancelled = true;
      else request.memberSince = incarnation;
    }
    return isConflictFree ? pending.map(([id]) => id) : [];
  }

  /** Remote nodes are not in the membership, so their loss is reported separately. */
  remoteLost(node: string): void {
    this.#joined.delete(node.toLowerCase());
  }

  isCancelled(operation: string): boolean {
    return this.#requests.get(operation)?.isCancelled === true;
  }

  isAwaited(operation: string, now: number): boolean {
    const request = this.#requests.get(operation);
    if (request === undefined || request.memberSince !== undefined) return false;
    const name = request.target.toLowerCase();
    return !this.#joined.has(name) && now - (this.#returnedAt.get(name) ?? Number.NEGATIVE_INFINITY) < reportTimeoutMs;
  }
}
