/** Paces the messages and tickles of all addresses' connection lists, and divides them evenly among the addresses. */
import {
  type Connection,
  connectionLimit,
  ConnectionList,
  isConnection,
  type ListChange,
  type Tenure,
} from './connection-list.ts';

/**
 * A message opens and closes at most this many connections each, which is under 20 KiB. A node has one in flight, so a
 * failover's messages never queue behind more than that.
 */
const changesPerMessage = 100;
const messageIntervalMs = 100;
export const sharedPerSecondMax = (changesPerMessage * 1000) / messageIntervalMs;
/** A new view may begin a failover, which goes first. */
const afterViewMs = 2000;

/** A batch fits into a socket's send buffer, and takes about 2 ms. */
const ticklesPerBatch = 100;
const batchIntervalMs = 50;
export const ticklesPerSecondMax = (ticklesPerBatch * 1000) / batchIntervalMs;

export type ConnectionsMessage = readonly (ListChange & { readonly resource: string })[];

/** Returns undefined if the message is malformed. */
export function readConnectionsMessage(message: unknown): ConnectionsMessage | undefined {
  const isList = (list: unknown): boolean => Array.isArray(list) && list.every(isConnection);
  const isChange = (change: Readonly<Record<string, unknown>> | null): boolean =>
    typeof change?.['resource'] === 'string' && isList(change['opened']) && isList(change['closed']);
  return Array.isArray(message) && message.every(isChange) ? (message as ConnectionsMessage) : undefined;
}

interface Tickles {
  readonly resource: string;
  readonly connections: readonly Connection[];
}

export class ConnectionSharing {
  /** The address that was served last is at the end. */
  readonly #lists = new Map<string, ConnectionList>();
  #view: number | undefined;
  /** Infinite while a message is in flight, and without a view. */
  #sendAt = Infinity;
  #tickleAt = 0;

  get wakeAt(): number {
    const lists = [...this.#lists.values()];
    const tickleAt = Math.max(this.#tickleAt, Math.min(...lists.map((list) => list.tickleAt)));
    return Math.min(tickleAt, lists.some((list) => list.mayHaveChange) ? this.#sendAt : Infinity);
  }

  /** `view` is undefined while no message may be sent. */
  update(tenures: ReadonlyMap<string, Tenure>, view: number | undefined, now: number): void {
    for (const resource of this.#lists.keys()) if (!tenures.has(resource)) this.#lists.delete(resource);
    for (const [resource, tenure] of tenures) {
      const list = this.#lists.getOrInsertComputed(resource, () => new ConnectionList());
      list.limit = connectionLimit(tenures.size);
      list.setTenure(tenure, now);
      if (view !== this.#view) list.sendAgain();
    }
    if (view !== this.#view) this.#sendAt = view === undefined ? Infinity : now + afterViewMs;
    this.#view = view;
  }

  observe(resource: string, open: readonly Connection[]): void {
    this.#lists.get(resource)?.observe(open);
  }

  delivered(message: ConnectionsMessage, isOwn: boolean, now: number): void {
    for (const change of message) this.#lists.get(change.resource)?.apply(change, isOwn, now);
    if (isOwn && this.#view !== undefined && this.#sendAt === Infinity) this.#sendAt = now + messageIntervalMs;
  }

  /** The message that is due, if any. */
  takeMessage(now: number): ConnectionsMessage | undefined {
    if (now < this.#sendAt) return undefined;
    const { lists, share } = this.#takeTurn((list) => list.mayHaveChange, changesPerMessage);
    const message = lists
      .map(([resource, list]) => ({ resource, ...list.nextChange(share) }))
      .filter(({ opened, closed }) => opened.length + closed.length > 0);
    if (message.length === 0) return undefined;
    this.#sendAt = Infinity;
    return message;
  }

  takeTickles(now: number): readonly Tickles[] {
    if (now < this.#tickleAt) return [];
    const { lists, share } = this.#takeTurn((list) => list.tickleAt <= now, ticklesPerBatch);
    if (lists.length > 0) this.#tickleAt = now + batchIntervalMs;
    return lists
      .map(([resource, list]) => ({ resource, connections: list.takeTickles(share, now) }))
      .filter(({ connections }) => connections.length > 0);
  }

  #takeTurn(
    isWaiting: (list: ConnectionList) => boolean,
    budget: number,
  ): { readonly lists: readonly (readonly [string, ConnectionList])[]; readonly share: number } {
    const lists = [...this.#lists].filter(([, list]) => isWaiting(list)).slice(0, budget);
    for (const [resource, list] of lists) {
      this.#lists.delete(resource);
      this.#lists.set(resource, list);
    }
    return { lists, share: Math.floor(budget / lists.length) };
  }
}
