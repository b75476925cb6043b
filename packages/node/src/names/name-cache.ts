/**
 * The last good addresses of host names, and when to look each up again. Senders read only this cache, so a failover never
 * waits for a name server, which may have run on the node that died. An address stays until a lookup returns another one.
 */
import { byCodeUnit } from '@systole/kernel';

/** Addresses by host name. Plain JSON. */
export type AddressTable = Readonly<Record<string, readonly string[]>>;

export interface NameProblem {
  readonly name: string;
  readonly error: string;
  /** The last good addresses, which are still used. */
  readonly addresses: readonly string[];
}

interface Entry {
  addresses: readonly string[];
  error: string | undefined;
  /** `Infinity` during a lookup. */
  dueAt: number;
}

const refreshMs = 15_000;
const retryMs = 2000;
/** Cache size above which unwatched names are evicted: twice the maximum number of remote nodes. */
const namesMax = 2000;

export class NameCache {
  readonly #entries = new Map<string, Entry>();
  #watched: ReadonlySet<string> = new Set();

  constructor(saved: AddressTable = {}) {
    for (const [name, addresses] of Object.entries(saved)) this.#entry(name).addresses = addresses;
  }

  /** Sets the names that are looked up periodically. */
  watch(names: readonly string[]): void {
    this.#watched = new Set(names);
    for (const name of names) this.#entry(name);
  }

  addressesOf(name: string): readonly string[] {
    return this.#entries.get(name)?.addresses ?? [];
  }

  /** The name that has been due longest; the caller looks it up and calls `resolved` or `failed`. */
  takeDue(now: number): string | undefined {
    const [name, entry] = this.#next() ?? [];
    if (entry === undefined || entry.dueAt > now) return undefined;
    entry.dueAt = Infinity;
    return name;
  }

  /** `Infinity` if nothing will be due. */
  get nextDueAt(): number {
    return this.#next()?.[1].dueAt ?? Infinity;
  }

  /** Returns true if `table` has changed. */
  resolved(name: string, addresses: readonly string[], now: number): boolean {
    const entry = this.#entry(name);
    // A name server that rotates its answers must not cause a write each time.
    const isNew = addresses.toSorted(byCodeUnit).join() !== entry.addresses.toSorted(byCodeUnit).join();
    if (isNew) entry.addresses = addresses;
    entry.error = undefined;
    entry.dueAt = now + refreshMs;
    return isNew;
  }

  failed(name: string, error: string, now: number): void {
    const entry = this.#entry(name);
    entry.error = error;
    entry.dueAt = now + retryMs;
  }

  get table(): AddressTable {
    const known = [...this.#entries].filter(([, { addresses }]) => addresses.length > 0);
    return Object.fromEntries(known.map(([name, { addresses }]) => [name, addresses]));
  }

  /** Watched names whose last lookup failed, in alphabetical order. */
  get problems(): readonly NameProblem[] {
    return [...this.#watched].toSorted(byCodeUnit).flatMap((name) => {
      const { error, addresses } = this.#entry(name);
      return error === undefined ? [] : [{ name, error, addresses }];
    });
  }

  #next(): readonly [string, Entry] | undefined {
    let next: readonly [string, Entry] | undefined;
    for (const name of this.#watched) {
      const entry = this.#entry(name);
      if (next === undefined || entry.dueAt < next[1].dueAt) next = [name, entry];
    }
    return next;
  }

  #entry(name: string): Entry {
    const known = this.#entries.get(name);
    if (known !== undefined) return known;
    const oldest =
      this.#entries.size < namesMax ? undefined : this.#entries.keys().find((one) => !this.#watched.has(one));
    if (oldest !== undefined) this.#entries.delete(oldest);
    const entry: Entry = { addresses: [], error: undefined, dueAt: 0 };
    this.#entries.set(name, entry);
    return entry;
  }
}
