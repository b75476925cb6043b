/**
 * Machines that are services of members: each has power as long as its service runs, stands still with its host, and moves
 * with a live migration.
 */
import { type ClusterSettings, guestsByResource } from '../../plan/settings.ts';
import { firstNameOf, type ServiceEvent, type Services } from '../services/services.ts';
import { migratedTo } from '../services/hypervisors.ts';
import type { MachineControl } from './machine-control.ts';

export class Guests {
  /** By the resource that each one is. */
  readonly #machines: ReadonlyMap<string, number>;
  readonly #hosts = new Map<number, number>();
  readonly #control: () => MachineControl;

  constructor(settings: Pick<ClusterSettings, 'resources'>, control: () => MachineControl) {
    this.#machines = guestsByResource(settings);
    this.#control = control;
  }

  /** A service has begun to run, or has ended. */
  follow({ machine: host, resource, after, why }: ServiceEvent): void {
    const guest = this.#machines.get(firstNameOf(resource));
    if (guest === undefined) return;
    if (after === 'started') {
      this.#hosts.set(guest, host);
      this.#control().powerOn(guest);
    } else if (after === 'stopped' && this.#hosts.get(guest) === host) {
      this.#hosts.delete(guest);
      // One that migrates runs at its target in the same instant.
      if (!why.startsWith(migratedTo)) this.#control().powerOff(guest, `as a service it is over: ${why}`);
    }
  }

  /** What runs on the machine, as machines. */
  on(host: number): readonly number[] {
    return [...this.#hosts].flatMap(([guest, its]) => (its === host ? [guest] : []));
  }

  /** The machine itself breaks down: its service has ended. */
  die(guest: number, services: Services): void {
    for (const [resource, machine] of this.#machines) {
      if (machine !== guest) continue;
      for (const { machine: host, service } of services.where(resource)) services.set(host, service, 'stopped', 'died');
    }
  }
}
