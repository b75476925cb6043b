/**
 * Guest machines, which run as services on members. A guest has power while its service runs, pauses with its host, and
 * moves in a live migration.
 */
import { type ClusterSettings, guestsByResource } from '../../plan/settings.ts';
import { firstNameOf, type ServiceEvent, type Services } from '../services/services.ts';
import { migratedTo } from '../services/hypervisors.ts';
import type { MachineControl } from './machine-control.ts';

export class Guests {
  /** Machine numbers by resource id. */
  readonly #machines: ReadonlyMap<string, number>;
  readonly #hosts = new Map<number, number>();
  readonly #control: () => MachineControl;

  constructor(settings: Pick<ClusterSettings, 'resources'>, control: () => MachineControl) {
    this.#machines = guestsByResource(settings);
    this.#control = control;
  }

  /** Powers a guest on or off when its service starts or stops. */
  follow({ machine: host, resource, after, why }: ServiceEvent): void {
    const guest = this.#machines.get(firstNameOf(resource));
    if (guest === undefined) return;
    if (after === 'started') {
      this.#hosts.set(guest, host);
      this.#control().powerOn(guest);
    } else if (after === 'stopped' && this.#hosts.get(guest) === host) {
      this.#hosts.delete(guest);
      // A migrating guest runs on its target from the same instant.
      if (!why.startsWith(migratedTo)) this.#control().powerOff(guest, `its service stopped: ${why}`);
    }
  }

  /** The guest machines that run on a host. */
  on(host: number): readonly number[] {
    return [...this.#hosts].flatMap(([guest, its]) => (its === host ? [guest] : []));
  }

  /** The guest crashes, which stops its service. */
  die(guest: number, services: Services): void {
    for (const [resource, machine] of this.#machines) {
      if (machine !== guest) continue;
      for (const { machine: host, service } of services.where(resource)) services.set(host, service, 'stopped', 'died');
    }
  }
}
