/** The `lease-guard` processes of all machines. They outlive a daemon, and pause with their machine. */
import type { LeaseGuard } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Machine } from '../machines/machine.ts';
import { definitionIn } from '../services/definitions.ts';
import type { Services } from '../services/services.ts';

export interface LeaseGuardParts {
  readonly events: EventQueue;
  readonly services: Services;
  readonly hasQuorum: (machine: number) => boolean;
}

interface Guarded {
  guards: readonly LeaseGuard[];
  /** By the machine's own clock. */
  renewedAt: number;
}

/** The heartbeat interval, at which the messaging thread renews the leases. */
const TICK_MS = 50;

export class LeaseGuards {
  readonly #parts: LeaseGuardParts;
  readonly #machines = new Map<number, Guarded>();

  constructor(parts: LeaseGuardParts) {
    this.#parts = parts;
  }

  has(machine: Machine): boolean {
    return this.#machines.has(machine.id);
  }

  replace(machine: Machine, guards: readonly LeaseGuard[]): void {
    const known = this.#machines.get(machine.id);
    if (guards.length === 0) this.#machines.delete(machine.id);
    else if (known === undefined) {
      const guarded = { guards, renewedAt: machine.monotonic() };
      this.#machines.set(machine.id, guarded);
      this.#tick(machine, guarded);
    } else known.guards = guards;
  }

  #tick(machine: Machine, guarded: Guarded): void {
    if (this.#machines.get(machine.id) !== guarded) return;
    const { events, services, hasQuorum } = this.#parts;
    const now = machine.monotonic();
    for (const { durationMs, addresses, programs } of guarded.guards)
      for (const command of now - guarded.renewedAt < durationMs ? [] : [...addresses, ...programs])
        services.set(machine.id, definitionIn(command), 'stopped', 'its lease has expired');
    if (hasQuorum(machine.id)) guarded.renewedAt = now;
    events.after(TICK_MS, () => machine.whenAwake(() => this.#tick(machine, guarded)));
  }
}
