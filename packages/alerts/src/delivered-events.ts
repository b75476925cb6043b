/**
 * The events recently delivered to each recipient by any member. Sent to returning members, which may still have them
 * queued.
 */

/** Number of events remembered per recipient. A member that missed more than this delivers duplicates. */
const eventsMax = 500;
const recipientsMax = 50;

export class DeliveredEvents {
  readonly #events = new Map<string, readonly string[]>();

  add(recipient: string, events: readonly string[]): void {
    const known = this.#events.get(recipient) ?? [];
    const added = events.filter((id) => !known.includes(id));
    this.#events.delete(recipient); // move the recipient to the end, so that the least recently used is evicted
    this.#events.set(recipient, [...known, ...added].slice(-eventsMax));
    const [oldest] = this.#events.keys();
    if (this.#events.size > recipientsMax && oldest !== undefined) this.#events.delete(oldest);
  }

  get all(): ReadonlyMap<string, readonly string[]> {
    return this.#events;
  }
}
