/** For S9: the services that a partition without quorum may leave running, because of maintenance or a failed stop. */
import { type Cib, resourceIdOf } from '@systole/cib';
import { commandsToEndMaintenance } from '../../operators/operator-commands.ts';
import type { OperatorCommand } from '../../plan/operator-command.ts';
import { type ClusterSettings, guestsByResource, primitivesOf } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { firstNameOf } from '../../world/services/services.ts';

interface Maintenance {
  readonly configuration: Cib['configuration'];
  /** The operator commands that would end the maintenance. */
  readonly commands: readonly OperatorCommand[];
  /** When the machine last learned that part of the maintenance had ended. */
  readonly endedAt: number;
}

export class BlockedStops {
  readonly #settings: ClusterSettings;
  /** The maintenance state in each machine's latest CIB. */
  readonly #maintenance = new Map<number, Maintenance>();
  /** For each machine, the resource families with a failed stop or demotion there since it booted. */
  readonly #failed = new Map<number, ReadonlySet<string>>();

  constructor(settings: ClusterSettings) {
    this.#settings = settings;
  }

  see(event: WorldEvent, now: number): void {
    if (event.type === 'power') this.#failed.delete(event.machine);
    if (event.type !== 'seen') return;
    const { seen, machine } = event;
    if (seen.part === 'crm' && seen.effect.type === 'cibChanged') this.#noteCib(machine, seen.effect.after, now);
    if (seen.part !== 'lrm' || seen.effect.type !== 'operationEnded' || seen.effect.hasSucceeded) return;
    if (['stop', 'demote'].includes(seen.effect.record.operation))
      this.#failed.set(machine, new Set(this.#failed.get(machine)).add(this.#familyOf(seen.effect.resource)));
  }

  hasMaintenance(machine: number): boolean {
    return (this.#maintenance.get(machine)?.commands.length ?? 0) > 0;
  }

  /** The machine's deadlines count from this time at the earliest. */
  maintenanceEndedAt(machine: number): number {
    return this.#maintenance.get(machine)?.endedAt ?? 0;
  }

  isBlocked(machine: number, instance: string): boolean {
    const family = this.#familyOf(instance);
    const commands = this.#maintenance.get(machine)?.commands ?? [];
    const failed = [...this.#failed.values()];
    // A guest cannot stop while anything inside it is blocked.
    if (guestsByResource(this.#settings).has(instance)) return commands.length > 0 || failed.length > 0;
    const blocks = (command: OperatorCommand): boolean =>
      command.type === 'managed'
        ? this.#familyOf(command.resource) === family
        : command.type === 'maintenance' && (command.node ?? machine) === machine;
    return commands.some(blocks) || failed.some((families) => families.has(family));
  }

  #noteCib(machine: number, cib: Cib, now: number): void {
    const before = this.#maintenance.get(machine);
    if (before?.configuration === cib.configuration) return;
    const commands = commandsToEndMaintenance(cib);
    const remaining = new Set(commands.map((command) => JSON.stringify(command)));
    const hasEnded = before?.commands.some((command) => !remaining.has(JSON.stringify(command))) === true;
    const endedAt = hasEnded ? now : (before?.endedAt ?? 0);
    this.#maintenance.set(machine, { configuration: cib.configuration, commands, endedAt });
  }

  /** Resources whose stops are ordered relative to each other share a family: members of a group, and `with`. */
  #familyOf(instance: string): string {
    const id = firstNameOf(resourceIdOf(instance));
    const resource = this.#settings.resources.find((one) => primitivesOf([one]).includes(id));
    return resource?.with ?? resource?.id ?? id;
  }
}
