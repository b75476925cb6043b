/**
 * The fencing history, which every fencer keeps. Fencers merge their histories when they meet, and a finished state
 * overrides a pending one. A pending operation attributed to this node but unknown to it ended with the daemon's
 * previous run.
 */
import type { FencingEvent } from './fencing-event.ts';

/** Maximum number of events. Beyond it, finished events are trimmed to half, so that trimming is rare. */
export const historyLengthMax = 500;

const rank: Readonly<Record<FencingEvent['state'], number>> = { pending: 0, failed: 1, ok: 2 };

export class FencingHistory {
  readonly #events = new Map<string, FencingEvent>();

  /** Returns the events, newest first. */
  list(): readonly FencingEvent[] {
    return [...this.#events.values()].toSorted(
      (a, b) => b.startedAt - a.startedAt || (a.id < b.id ? 1 : a.id > b.id ? -1 : 0),
    );
  }

  get(id: string): FencingEvent | undefined {
    return this.#events.get(id);
  }

  /**
   * Stores an event unless its state is already known or superseded (pending < failed < ok). Returns whether anything
   * changed.
   */
  put(event: FencingEvent): boolean {
    const known = this.#events.get(event.id);
    if (known !== undefined && rank[event.state] <= rank[known.state]) return false;
    this.#events.set(event.id, event);
    this.#bound();
    return true;
  }

  /** Merges a peer's history, and returns the events that were new here. */
  merge(events: readonly FencingEvent[], self: string, isOurs: (id: string) => boolean): readonly FencingEvent[] {
    return events
      .map((event) =>
        event.state === 'pending' && event.originator === self && !isOurs(event.id)
          ? { ...event, state: 'failed' as const, outcome: 'failed' as const, reason: 'the originating node restarted' }
          : event,
      )
      .filter((event) => this.put(event));
  }

  /** Finds a successful operation with this target and action that ended at or after the wall-clock time `since`. */
  recentSuccess(target: string, action: FencingEvent['action'], since: number): FencingEvent | undefined {
    return this.list().find(
      (event) =>
        event.state === 'ok' && event.target === target && event.action === action && (event.endedAt ?? 0) >= since,
    );
  }

  pending(): readonly FencingEvent[] {
    return this.list().filter(({ state }) => state === 'pending');
  }

  /** Removes finished events, for one target or for all. */
  clean(target?: string): void {
    for (const event of this.list()) {
      if (event.state !== 'pending' && (target === undefined || event.target === target)) this.#events.delete(event.id);
    }
  }

  #bound(): void {
    if (this.#events.size <= historyLengthMax) return;
    const ended = this.list().filter(({ state }) => state !== 'pending');
    for (const event of ended.slice(historyLengthMax / 2)) this.#events.delete(event.id);
  }
}
