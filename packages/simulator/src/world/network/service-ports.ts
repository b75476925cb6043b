/**
 * The TCP port of every service that has a floating address, as its own node, the other members and clients find it. All of
 * them are on the clients' network, whatever happens to the heartbeats.
 */
import { resourceIdOf } from '@systole/cib';
import type { ProbeEffect, ProbeInput, ProbeOutcome, ProbeTarget } from '@systole/node';
import { probeTimeoutMs } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between } from '../../determinism/random-choices.ts';
import { obstacles, type PortFault } from '../../plan/fault.ts';
import { type ClientService, clientServices } from '../../plan/client-services.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { Service } from '../services/services.ts';
import type { ServiceNetwork } from './service-network.ts';

const PORT = 80;

interface ServicePortsParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly settings: ClusterSettings;
  readonly machines: readonly number[];
  readonly network: ServiceNetwork | undefined;
  readonly running: (machine: number) => readonly Service[];
  readonly isAwake: (machine: number) => boolean;
  readonly machineOf: (name: string) => number | undefined;
}

export class ServicePorts {
  readonly #parts: ServicePortsParts;
  readonly #services: readonly ClientService[];
  readonly #faults = new Map<string, number>();

  constructor(parts: ServicePortsParts) {
    this.#parts = parts;
    this.#services = clientServices(parts.settings);
  }

  break(machine: number, fault: PortFault, forMs: number): void {
    const key = `${machine} ${fault}`;
    this.#faults.set(key, Math.max(this.#parts.events.now + forMs, this.#faults.get(key) ?? 0));
  }

  heal(): void {
    this.#faults.clear();
  }

  /** Whether any client gets a response. A service without an address is reached wherever it runs. */
  servesClients(service: ClientService): boolean {
    const { machines, network, isAwake } = this.#parts;
    const { address, isHotStandby } = service;
    if (address === undefined) return machines.some((one) => isAwake(one) && this.#runsAll(one, service.servers));
    const holders = isHotStandby
      ? (network?.destinations() ?? []).flatMap(([, machine]) => machine ?? [])
      : machines.filter((one) => this.#runsAll(one, [address.id]));
    return holders.some((holder) => this.#accepts(holder, service, true) === 'open');
  }

  execute(machine: number, effect: ProbeEffect, give: (input: ProbeInput) => void): void {
    const { seed, events } = this.#parts;
    const { service: name, id } = effect;
    const service = this.#services.find((one) => one.name === name);
    const delayMs = between(1, 30, seed, 'probe', machine, events.now);
    if (effect.type === 'readSockets') {
      const reading = service === undefined ? { addresses: [] } : this.#read(machine, service);
      return events.after(delayMs, () => give({ type: 'socketsRead', service: name, id, ...reading }));
    }
    const outcomes = effect.targets.map((target) => (service ? this.#connect(machine, service, target) : 'error'));
    const afterMs = outcomes.includes('timeout') ? probeTimeoutMs : delayMs;
    events.after(afterMs, () => give({ type: 'serviceProbed', service: name, id, outcomes }));
  }

  #read(machine: number, { address, servers }: ClientService) {
    const own = `10.0.0.${machine}`;
    const addresses = [own, ...(address !== undefined && this.#runsAll(machine, [address.id]) ? [address.ip] : [])];
    const socket = { protocol: 'tcp', address: this.#has(machine, 'unbound') ? own : '0.0.0.0', port: PORT } as const;
    return { addresses, ...(this.#runsAll(machine, servers) && { sockets: [socket] }) };
  }

  #connect(from: number, service: ClientService, { node, address }: ProbeTarget): ProbeOutcome {
    const to = this.#parts.machineOf(node) ?? 0;
    if (this.#has(from, 'blocksOutgoing')) return 'timeout';
    if (from === to) return this.#runsAll(to, service.servers) ? 'open' : 'refused';
    if (!this.#isConnected(from)) return 'timeout';
    if (address !== undefined && !this.#runsAll(to, [service.address?.id ?? ''])) return 'unreachable';
    return this.#accepts(to, service, address !== undefined);
  }

  #accepts(machine: number, { servers }: ClientService, isAtAddress: boolean): ProbeOutcome {
    const isFiltered = this.#has(machine, 'closed') || (isAtAddress && this.#has(machine, 'closedAtAddress'));
    if (isFiltered || !this.#isConnected(machine)) return 'timeout';
    return this.#runsAll(machine, servers) && !(isAtAddress && this.#has(machine, 'unbound')) ? 'open' : 'refused';
  }

  #isConnected(machine: number): boolean {
    const { network, isAwake } = this.#parts;
    return isAwake(machine) && obstacles.every((one) => network?.has(machine, one) !== true);
  }

  #has(machine: number, fault: PortFault): boolean {
    return this.#parts.events.now < (this.#faults.get(`${machine} ${fault}`) ?? 0);
  }

  #runsAll(machine: number, ids: readonly string[]): boolean {
    const working = this.#parts.running(machine).filter(({ state, isFailed }) => state === 'started' && !isFailed);
    return ids.every((id) => working.some(({ instance }) => resourceIdOf(instance) === id));
  }
}
