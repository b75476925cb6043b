/**
 * Streams the status to open console pages: first in full, then as updates. It is computed once for all clients with
 * the same permissions, only while there are clients, and no more often than the daemon can afford.
 */
import type { ConsoleStatus, EventRow, StreamMessages } from '@systole/api';
import type { Configuration } from '@systole/cib';
import { changedRows } from '@systole/status/changed-rows';
import type { Backend } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';
import type { Send } from './event-stream.ts';

/** Minimum interval between updates. */
const pauseMs = 250;
/** Limits status computation, including the garbage collection that follows, to about a tenth of the time. */
const pauseShare = 14;
/** A page marks its data as stale after three of these intervals without a message. */
export const heartbeatMs = 500;
/** The status and the list of consoles are refreshed with every tenth heartbeat. */
const heartbeatsPerRefresh = 10;

/** Clients with the same permissions. */
interface Audience {
  readonly access: CallerAccess;
  readonly readers: Set<Send>;
  last?: ConsoleStatus;
  /** Whether these clients may receive events, which requires full read access. Cached, because events are frequent. */
  judged?: { readonly configuration: Configuration; readonly readsAll: boolean };
}

function broadcast<Name extends keyof StreamMessages>(
  readers: Iterable<Send>,
  event: Name,
  data: StreamMessages[Name],
): void {
  for (const send of readers) send({ event, data });
}

export class StatusStream {
  readonly #backend: Backend;
  readonly #audiences = new Map<string, Audience>();
  #ends: readonly (() => void)[] = [];
  #waiting: NodeJS.Timeout | undefined;
  #throttledUntil = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** The number of open streams. */
  get readers(): number {
    return [...this.#audiences.values()].reduce((sum, { readers }) => sum + readers.size, 0);
  }

  /** Subscribes a client. Returns a function that unsubscribes it. */
  join(access: CallerAccess, send: Send): () => void {
    if (this.#audiences.size === 0) this.#begin();
    const { user, groups, isPrivileged } = access.caller;
    // ACLs can be enabled while a stream is open, so users who would then be restricted never share a status with
    // privileged ones.
    const key = JSON.stringify([access.readsOutput, isPrivileged ? '' : [user, groups]]);
    const audience = this.#audiences.get(key) ?? { access, readers: new Set<Send>() };
    this.#audiences.set(key, audience);
    // Update the existing clients first, so that the new one starts from the same status. The placeholder keeps the
    // group alive if they all disconnect meanwhile.
    const reserved: Send = () => undefined;
    audience.readers.add(reserved);
    try {
      this.#update([audience]);
    } finally {
      audience.readers.delete(reserved);
    }
    audience.readers.add(send);
    if (audience.last !== undefined) broadcast([send], 'status', audience.last);
    return () => {
      audience.readers.delete(send);
      if (audience.readers.size === 0) this.#audiences.delete(key);
      if (this.#audiences.size === 0) this.#end();
    };
  }

  #begin(): void {
    let heartbeats = 0;
    const alive = setInterval(() => {
      const isRefresh = ++heartbeats % heartbeatsPerRefresh === 0;
      // The status also changes with time alone: failures expire and date rules take effect.
      if (isRefresh) this.#soon();
      const heartbeat = { at: this.#backend.wall(), ...(isRefresh ? { nodes: this.#backend.network.consoles() } : {}) };
      for (const { readers } of this.#audiences.values()) broadcast(readers, 'alive', heartbeat);
    }, heartbeatMs);
    this.#ends = [
      () => clearInterval(alive),
      this.#backend.afterTurn(() => this.#soon()),
      this.#backend.events.listen((row) => this.#happened(row)),
    ];
  }

  #end(): void {
    for (const end of this.#ends) end();
    this.#ends = [];
    clearTimeout(this.#waiting);
    this.#waiting = undefined;
  }

  #happened(row: EventRow): void {
    if (row.level === 'debug') return;
    const { configuration } = this.#backend.node.cib;
    for (const audience of this.#audiences.values()) {
      if (audience.judged?.configuration !== configuration)
        audience.judged = { configuration, readsAll: audience.access.readsAll };
      if (audience.judged.readsAll) broadcast(audience.readers, 'event', row);
    }
  }

  #soon(): void {
    if (this.#waiting !== undefined || this.#audiences.size === 0) return;
    const wait = Math.max(0, this.#throttledUntil - this.#backend.now());
    this.#waiting = setTimeout(() => {
      void this.#backend.status.ready().then(() => {
        this.#waiting = undefined;
        this.#update(this.#audiences.values());
      });
    }, wait);
  }

  #update(audiences: Iterable<Audience>): void {
    const begin = performance.now();
    for (const audience of audiences) {
      const { access, readers, last } = audience;
      const status = asConsoleStatus(access);
      const rows = last === undefined ? undefined : changedRows(last, status);
      audience.last = status;
      if (rows === undefined) broadcast(readers, 'status', status);
      else if (Object.keys(rows).length > 0) broadcast(readers, 'rows', rows);
    }
    const cost = performance.now() - begin;
    // An update for a joining client is cheap, and must not shorten the pause after a full update.
    this.#throttledUntil = Math.max(this.#throttledUntil, this.#backend.now() + Math.max(pauseMs, pauseShare * cost));
  }
}

/** The console's status always has lists of services and findings, even if they are empty. */
function asConsoleStatus(access: CallerAccess): ConsoleStatus {
  const { services = [], troubles = [], incidents = [], ...status } = access.status();
  const outcomes = access.outcomes();
  return { ...status, services, troubles, incidents, ...(outcomes.length > 0 && { outcomes }) };
}
