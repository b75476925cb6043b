/**
 * The node's events, for the timeline and for subscribers. The newest are in memory, and the rest in the journal on
 * disk. Event numbers increase by one and continue across restarts.
 */
import type { EventRow } from '@systole/api';
import { printable } from '@systole/kernel';
import type { Journal } from './journal.ts';

/** Number of events kept in memory. */
const eventsMax = 5000;

/** What a failed operation has printed may contain any secret, so it is kept out of the history and of other nodes' logs. */
export const withoutOutput = ({ output: _output, ...fields }: EventRow['fields']): EventRow['fields'] => fields;

const shareable = (row: EventRow): EventRow =>
  'output' in row.fields ? { ...row, fields: withoutOutput(row.fields) } : row;

export class EventLog {
  #rows: EventRow[] = [];
  #next = 1;
  readonly #journal: Journal | undefined;
  readonly #outputs = new WeakMap<EventRow, unknown>();
  readonly #listeners = new Set<(row: EventRow) => void>();

  /** Without a journal, only this process's events are available. */
  constructor(journal?: Journal, earlier: readonly EventRow[] = []) {
    this.#journal = journal;
    this.#rows = earlier.map(shareable);
    this.#next = (earlier.at(-1)?.number ?? 0) + 1;
  }

  /** Continues the log of the daemon's previous run. */
  static async open(journal: Journal): Promise<EventLog> {
    return new EventLog(journal, await journal.read(0, eventsMax));
  }

  add(row: Omit<EventRow, 'number'>): void {
    const numbered = shareable({ ...row, text: printable(row.text), number: this.#next });
    if ('output' in row.fields) this.#outputs.set(numbered, row.fields['output']);
    this.#next += 1;
    this.#rows.push(numbered);
    this.#journal?.append(numbered);
    // Trim in large steps, so that the array is not copied for every event.
    if (this.#rows.length > 2 * eventsMax) this.#rows = this.#rows.slice(-eventsMax);
    for (const listener of this.#listeners) listener(numbered);
  }

  /** The output that was reported with an event. It exists only in memory. */
  outputOf(row: EventRow): unknown {
    return this.#outputs.get(row);
  }

  /** The events from number `since` on, oldest first. */
  from(since: number): readonly EventRow[] {
    const first = this.#rows.findIndex(({ number }) => number >= since);
    return first < 0 ? [] : this.#rows.slice(Math.max(first, this.#rows.length - eventsMax));
  }

  /** The newest `max` events since a time in milliseconds since the Unix epoch, as far back as the journal reaches. */
  async since(time: number, max: number, isWanted?: (row: EventRow) => boolean): Promise<readonly EventRow[]> {
    const [oldest] = this.#rows;
    const isInMemory = oldest === undefined || oldest.number === 1 || oldest.at < time;
    if (isInMemory || this.#journal === undefined)
      return this.#rows.filter((row) => row.at >= time && isWanted?.(row) !== false).slice(-max);
    return (await this.#journal.read(time, max, isWanted)).map(shareable);
  }

  /** Subscribes to new events. Returns a function that unsubscribes. */
  listen(listener: (row: EventRow) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Logs an event and adds it to the history. */
export type RecordEvent = (level: 'warn' | 'info', event: string, text: string, fields: EventRow['fields']) => void;
