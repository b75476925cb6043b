/** What each recipient was told last, by whichever member: for members that have been away, and still have it to tell. */

/** So many events are remembered for a recipient; members away for longer tell again. */
const eventsMax = 500;
const recipientsMax = 50;

export class ToldEvents {
  readonly #events = new Map<string, readonly string[]>();

  add(recipient: string, events: readonly string[]): void {
    const known = this.#events.get(recipient) ?? [];
    const news = events.filter((id) => !known.includes(id));
    this.#events.delete(recipient); // the one that was told last stands last
    this.#events.set(recipient, [...known, ...news].slice(-eventsMax));
    const [oldest] = this.#events.keys();
    if (this.#events.size > recipientsMax && oldest !== undefined) this.#events.delete(oldest);
  }

  get all(): ReadonlyMap<string, readonly string[]> {
    return this.#events;
  }
}
