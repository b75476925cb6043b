/**
 * The TCP port of every service that has a floating address, as its own node, the other members and clients find it. All of
 * them are on the clients' network, whatever happens to the heartbeats.
 */
import { resourceIdOf } from '@systole/cib';
import type { ProbeEffect, ProbeInput, ProbeOutcome } from '@systole/node';
import { probeTimeoutMs } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between } from '../../determinism/random-choices.ts';
import { type ClientService, clientServices } from '../../plan/client-services.ts';
import { obstacles, type PortFault } from '../../plan/fault.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import { unreachableRelease } from '../services/definitions.ts';
import { firstNameOf, type Service } from '../services/services.ts';
import type { ServiceNetwork } from './service-network.ts';

export const servicePort = 80;

const rateLimits = [
  { fault: 'rateLimited', hitCount: 6, windowMs: 30_000 },
  { fault: 'tightlyLimited', hitCount: 4, windowMs: 60_000 },
] as const;

interface ServicePortsParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly settings: ClusterSettings;
  /** Remote nodes and guests included. */
  readonly machines: () => readonly number[];
  readonly network: ServiceNetwork | undefined;
  readonly running: (machine: number) => readonly Service[];
  readonly isAwake: (machine: number) => boolean;
  readonly machineOf: (name: string) => number | undefined;
}

export class ServicePorts {
  readonly #parts: ServicePortsParts;
  readonly #services: readonly ClientService[];
  readonly #faults = new Map<string, number>();
  /** The services whose installed release listens only on the loopback interface. */
  readonly #unreachableReleases = new Set<string>();
  /** The instances that were started from such a release. */
  readonly #unreachable = new WeakSet<Service>();
  /** The times of the connections that a rate limit has counted, by source, destination and service. */
  readonly #hits = new Map<string, readonly number[]>();
  #isHealed = false;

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
    this.#isHealed = true;
  }

  /** Installs a release on all machines. The instances that are running keep theirs. */
  install(service: string, isUnreachable: boolean): void {
    this.#unreachableReleases[isUnreachable ? 'add' : 'delete'](service);
  }

  starting(machine: number, instance: string): void {
    const started = this.#parts.running(machine).find((one) => one.instance === instance);
    const name = this.#services.find(({ servers }) => servers.includes(resourceIdOf(instance)))?.name ?? '';
    if (started?.parameters.value === unreachableRelease || (started && this.#unreachableReleases.has(name)))
      this.#unreachable.add(started);
  }

  /** Whether any client gets a response. A service without an address is reached wherever it runs. */
  servesClients(service: ClientService): boolean {
    const { machines, network, isAwake } = this.#parts;
    const { address, isHotStandby } = service;
    if (address === undefined) return machines().some((one) => isAwake(one) && this.#runsAll(one, service.servers));
    const holders = isHotStandby
      ? (network?.destinations() ?? []).flatMap(([, machine]) => machine ?? [])
      : machines().filter((one) => this.#runsAll(one, [address.id]));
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
    const outcomes = effect.targets.map(({ node, address }) =>
      service ? this.#connect(machine, this.#parts.machineOf(node) ?? 0, service, address !== undefined) : 'error',
    );
    const afterMs = outcomes.includes('timeout') ? probeTimeoutMs : delayMs;
    events.after(afterMs, () => give({ type: 'serviceProbed', service: name, id, outcomes }));
  }

  #read(machine: number, { address, servers }: ClientService) {
    const own = `10.0.0.${machine}`;
    const addresses = [own, ...(address !== undefined && this.#runsAll(machine, [address.id]) ? [address.ip] : [])];
    const open = this.#has(machine, 'boundToAddress') && address !== undefined ? address.ip : '0.0.0.0';
    const bound = this.#isLoopbackOnly(machine, servers) ? '127.0.0.1' : this.#has(machine, 'unbound') ? own : open;
    const socket = { protocol: 'tcp', address: bound, port: servicePort } as const;
    return { addresses, ...(this.#runsAll(machine, servers) && { sockets: [socket] }) };
  }

  #connect(from: number, to: number, service: ClientService, isAtAddress: boolean): ProbeOutcome {
    if (this.#has(from, 'blocksOutgoing')) return 'timeout';
    if (from === to) return this.#runsAll(to, service.servers) ? 'open' : 'refused';
    if (!this.#isConnected(from)) return 'timeout';
    if (isAtAddress && !this.#runsAll(to, [service.address?.id ?? ''])) return 'unreachable';
    return this.#isLimited(from, to, service) ? 'refused' : this.#accepts(to, service, isAtAddress);
  }

  /** As with the `recent` match of iptables, a rejected connection counts twice. */
  #isLimited(from: number, to: number, { name }: ClientService): boolean {
    const limit = rateLimits.find(({ fault }) => this.#has(to, fault));
    if (limit === undefined) return false;
    const [key, { now }] = [`${from} ${to} ${name}`, this.#parts.events];
    const hits = [...(this.#hits.get(key) ?? []), now].filter((at) => now - at <= limit.windowMs);
    const isLimited = hits.length >= limit.hitCount;
    this.#hits.set(key, isLimited ? [...hits, now] : hits);
    return isLimited;
  }

  #accepts(machine: number, { servers }: ClientService, isAtAddress: boolean): ProbeOutcome {
    const isFiltered = this.#has(machine, 'closed') || (isAtAddress && this.#has(machine, 'closedAtAddress'));
    if (isFiltered || !this.#isConnected(machine)) return 'timeout';
    const isUnbound =
      this.#isLoopbackOnly(machine, servers) || this.#has(machine, isAtAddress ? 'unbound' : 'boundToAddress');
    return this.#runsAll(machine, servers) && !isUnbound ? 'open' : 'refused';
  }

  #isLoopbackOnly(machine: number, servers: readonly string[]): boolean {
    const isAffected = (one: Service): boolean =>
      this.#unreachable.has(one) && servers.includes(resourceIdOf(one.instance));
    return !this.#isHealed && this.#parts.running(machine).some(isAffected);
  }

  #isConnected(machine: number): boolean {
    const { network, isAwake } = this.#parts;
    return isAwake(machine) && obstacles.every((one) => network?.has(machine, one) !== true);
  }

  #has(machine: number, fault: PortFault): boolean {
    return this.#parts.events.now < (this.#faults.get(`${machine} ${fault}`) ?? 0);
  }

  #runsAll(machine: number, ids: readonly string[]): boolean {
    const working = this.#parts
      .running(machine)
      .filter(({ state, isFailed }) => state !== 'starting' && state !== 'stopping' && !isFailed);
    return ids.every((id) => working.some(({ instance }) => firstNameOf(resourceIdOf(instance)) === id));
  }
}
