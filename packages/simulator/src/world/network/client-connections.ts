/** Idle clients of the floating address. One connects whenever a machine gets the address, and waits until it is tickled. */
import type { Connection, ConnectionEffect, ConnectionsObserved } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';

/** The daemon's pause before its first scan. */
const SCAN_MS = 1000;

interface ClientConnectionsParts {
  readonly events: EventQueue;
  readonly resource: string;
  readonly note: (machine: number, connection: Connection, what: 'opened' | 'tickled') => void;
}

export class ClientConnections {
  readonly #parts: ClientConnectionsParts;
  /** The machine that each client waits for. */
  readonly #waiting = new Map<Connection, number>();
  #count = 0;

  constructor(parts: ClientConnectionsParts) {
    this.#parts = parts;
  }

  execute(machine: number, effect: ConnectionEffect, give: (input: ConnectionsObserved) => void): void {
    const { events, resource, note } = this.#parts;
    if (effect.type === 'tickleConnections') {
      for (const connection of effect.connections)
        if (this.#waiting.delete(connection)) note(machine, connection, 'tickled');
      return;
    }
    const isWatched = effect.resources.includes(resource);
    if (isWatched) {
      const connection = (++this.#count).toString(16).padStart(24, '0');
      this.#waiting.set(connection, machine);
      note(machine, connection, 'opened');
    }
    events.after(isWatched ? SCAN_MS : 1, () => {
      const open = [...this.#waiting].flatMap(([connection, owner]) => (owner === machine ? [connection] : []));
      give({ type: 'connectionsObserved', resource, open });
    });
  }
}
