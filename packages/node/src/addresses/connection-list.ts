/**
 * One member's copy of the list of a floating address's TCP connections.
 *
 * A node that has the address adds its connections, and does so once more after it has removed the address. The only
 * holder tickles the listed connections that it does not have, and removes the closed ones. A tickle only makes a client send
 * a packet now instead of later, so an outdated list does no harm.
 */

/** The local address and port, and then the client's, in hexadecimal. */
export type Connection = string;

export const isConnection = (value: unknown): value is Connection =>
  typeof value === 'string' && /^(?:[\da-f]{24}|[\da-f]{72})$/u.test(value);

export interface ListChange {
  readonly opened: readonly Connection[];
  readonly closed: readonly Connection[];
}

/** `shared` if another member has the address too, or an operation on it is in progress. */
export type Tenure = 'none' | 'shared' | 'sole';

/**
 * The pause before each tickle of a connection. Half of a pair may have to return the address within a second, and idle
 * connections survive that. The repetitions are for lost packets, and for clients that limit their responses.
 */
export const ticklePausesMs = [1500, 1000, 4000] as const;

/** The limits bound each node's memory, at about 200 bytes for a connection. */
export const connectionsPerAddressMax = 10_000;
export const connectionsMax = 100_000;

/** Equal shares, so that a busy service does not displace the others. */
export const connectionLimit = (addresses: number): number =>
  Math.min(connectionsPerAddressMax, Math.floor(connectionsMax / addresses));

const noChange: ListChange = { opened: [], closed: [] };

export class ConnectionList {
  limit = connectionsPerAddressMax;
  /** Oldest first. */
  readonly #listed = new Set<Connection>();
  /** Undefined until the host has reported them in this tenure. */
  #own: ReadonlySet<Connection> | undefined;
  #unsent = new Set<Connection>();
  /** For each of the pauses, the connections that wait for it to end, with that time. Earliest first. */
  readonly #rounds = ticklePausesMs.map((pauseMs) => ({ pauseMs, due: new Map<Connection, number>() }));
  #tenure: Tenure = 'none';
  #mayHaveChange = false;

  get size(): number {
    return this.#listed.size;
  }

  get mayHaveChange(): boolean {
    return this.#mayHaveChange;
  }

  get tickleAt(): number {
    if (this.#own === undefined) return Infinity;
    return Math.min(...this.#rounds.map(({ due }) => due.values().next().value ?? Infinity));
  }

  setTenure(tenure: Tenure, now: number): void {
    if (tenure === this.#tenure) return;
    if (tenure === 'none') this.#own = undefined;
    this.#tenure = tenure;
    this.#mayHaveChange = true;
    for (const { due } of this.#rounds) due.clear();
    for (const connection of this.#listed) this.#inherit(connection, now);
  }

  /** Takes the connections that this node's kernel has. */
  observe(open: readonly Connection[]): void {
    this.#own = this.#tenure === 'none' ? undefined : new Set(open);
    this.#unsent = new Set(open.filter((one) => !this.#listed.has(one) || this.#unsent.has(one)));
    this.#mayHaveChange = true;
  }

  /** For members that may have missed earlier changes. */
  sendAgain(): void {
    if (this.#own !== undefined) this.#unsent = new Set(this.#own);
    this.#mayHaveChange = true;
  }

  /** Applies a delivered change. It is repeated until then, so a lost one needs no handling. */
  apply({ opened, closed }: ListChange, isOwn: boolean, now: number): void {
    for (const connection of closed) {
      this.#remove(connection);
      if (this.#own?.has(connection) === true) this.#unsent.add(connection);
    }
    for (const connection of opened) {
      this.#listed.delete(connection);
      this.#listed.add(connection);
      this.#unsent.delete(connection);
      if (!isOwn) this.#inherit(connection, now);
    }
    // After a partition, this copy may have connections that the holder has removed from its own.
    for (const oldest of this.#listed.values().take(Math.max(0, this.size - this.limit))) this.#remove(oldest);
    this.#mayHaveChange = this.#tenure !== 'none' || this.#unsent.size > 0;
  }

  /** Opens and closes at most `count` connections each. */
  nextChange(count: number): ListChange {
    if (!this.#mayHaveChange) return noChange;
    const own = this.#tenure === 'sole' ? this.#own : undefined;
    const isClosed = (one: Connection): boolean => own?.has(one) === false && !this.#isInherited(one);
    const closed = own === undefined ? [] : this.#listed.values().filter(isClosed).take(count).toArray();
    let room = this.limit - this.size + closed.length;
    const fits = (one: Connection): boolean => this.#listed.has(one) || room-- > 0;
    const opened = this.#unsent.values().filter(fits).take(count).toArray();
    this.#mayHaveChange = opened.length + closed.length > 0;
    return { opened, closed };
  }

  /** Returns at most `count` connections to tickle now. */
  takeTickles(count: number, now: number): readonly Connection[] {
    const connections: Connection[] = [];
    for (const [index, { due }] of this.#rounds.entries()) {
      const next = this.#rounds[index + 1];
      for (const [connection, at] of due) {
        if (this.#own === undefined || at > now || connections.length >= count) break;
        due.delete(connection);
        if (this.#own.has(connection)) continue;
        connections.push(connection);
        if (next === undefined) this.#mayHaveChange = true;
        else next.due.set(connection, now + next.pauseMs);
      }
    }
    return connections;
  }

  #inherit(connection: Connection, now: number): void {
    const [first] = this.#rounds;
    if (this.#tenure === 'sole' && !this.#isInherited(connection)) first?.due.set(connection, now + first.pauseMs);
  }

  #isInherited(connection: Connection): boolean {
    return this.#rounds.some(({ due }) => due.has(connection));
  }

  #remove(connection: Connection): void {
    this.#listed.delete(connection);
    for (const { due } of this.#rounds) due.delete(connection);
  }
}
