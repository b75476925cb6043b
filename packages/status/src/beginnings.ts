/**
 * Tracks when nodes departed, resources stopped and quorum was lost. Updated with each event, so that the status need
 * not search the event log.
 */
import { silenceOf } from '@systole/diagnostics/history/availability';
import type { Departure, TroubleFacts } from '@systole/diagnostics/troubles/facts';
import { baseOf } from '@systole/diagnostics/troubles/names';
import type { EventRow } from '@systole/api';

/** Maximum number of resources tracked. The least recently updated are evicted. */
const resourcesMax = 10_000;

export interface EventSource {
  /** The events from that number on, oldest first. */
  readonly from: (since: number) => readonly EventRow[];
  readonly listen: (listener: (row: EventRow) => void) => () => void;
}

const word = (value: unknown): string => (typeof value === 'string' ? value : '');

export class Beginnings {
  readonly #departures = new Map<string, Departure>();
  readonly #endings = new Map<string, number>();
  #quorumLostAt: number | undefined;

  constructor(events: EventSource) {
    for (const row of events.from(0)) this.#take(row);
    events.listen((row) => this.#take(row));
  }

  get facts(): Pick<TroubleFacts, 'departures' | 'endings' | 'quorumLostAt'> {
    return {
      departures: this.#departures,
      endings: this.#endings,
      ...(this.#quorumLostAt === undefined ? {} : { quorumLostAt: this.#quorumLostAt }),
    };
  }

  #take(row: EventRow): void {
    const { event, at, fields } = row;
    const node = word(fields['node']);
    switch (event) {
      case 'node.lost':
        this.#departures.set(node, {
          at: at - silenceOf(row),
          text: 'it was lost without shutting down',
          isLost: true,
        });
        break;
      case 'node.left':
        this.#departures.set(node, { at, text: 'it shut down gracefully' });
        break;
      case 'node.fenced': {
        const since = this.#departures.get(node)?.at ?? at;
        const devices = Array.isArray(fields['devices']) ? fields['devices'].map(String) : [];
        const by = devices.length === 0 ? '' : ` by ${devices.join(', ')}`;
        this.#departures.set(node, { at: since, text: `it was fenced${by}` });
        break;
      }
      case 'node.joined':
        this.#departures.delete(node);
        break;
      case 'quorum.lost':
        this.#quorumLostAt ??= at;
        break;
      case 'daemon.started':
      case 'quorum.held':
        this.#quorumLostAt = undefined;
        break;
      case 'resource.failed':
        this.#ended(fields, at);
        break;
      case 'operation.done':
        if (fields['operation'] === 'stop') this.#ended(fields, at);
        break;
      default:
    }
  }

  #ended({ resource }: EventRow['fields'], at: number): void {
    const name = baseOf(word(resource));
    this.#endings.delete(name);
    this.#endings.set(name, at);
    const [oldest] = this.#endings.keys();
    if (this.#endings.size > resourcesMax && oldest !== undefined) this.#endings.delete(oldest);
  }
}
