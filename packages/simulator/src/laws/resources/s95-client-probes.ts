/**
 * S95: no member's status calls a service healthy for longer than a check interval and its confirmation while no client is served.
 * S96: a fault of the ports restarts and fences nothing, and one that affects only the probes moves nothing.
 */
import { resourceIdOf } from '@systole/cib';
import { type ClientService, clientServices } from '../../plan/client-services.ts';
import type { Fault, PortFault } from '../../plan/fault.ts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { LastReports, tagText } from '../shared/last-reports.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

const SAMPLE_MS = 250;
/** The interval of 10 s, three attempts of 2 s with 1 s between them, and a second to publish the result. */
const HEALTHY_MAX_MS = 19_000;
/** The same with a pause of up to 75 s for a suspected rate limit, during which the status must say so. */
const PAUSED_MAX_MS = HEALTHY_MAX_MS + 75_000;
/** Clients are served during these. */
const harmlessFaults: ReadonlySet<PortFault> = new Set([
  'blocksOutgoing',
  'boundToAddress',
  'rateLimited',
  'tightlyLimited',
]);
/** A member learns the port, and probes it. */
const REACHED_MS = 17_000;

export const clientProbeLaws = (settings: ClusterSettings): readonly Law[] => [
  healthyMeansServed(settings),
  ...(settings.resources.some(({ ip }) => ip !== undefined) ? [probesDoNoHarm(settings)] : []),
];

/** The members that have had a probe interval to reach a service from another node, since their daemons started. */
class Witnesses {
  readonly #lastReports = new LastReports();
  /** Since when each member could reach each service. */
  readonly #since = new Map<string, Map<number, number>>();
  readonly #reached = new Map<string, Set<number>>();
  readonly #blockedUntil = new Map<number, number>();

  see(event: WorldEvent, now: number): void {
    this.#lastReports.see(event, now);
    if (event.type === 'daemonEnded') for (const machines of this.#reached.values()) machines.delete(event.machine);
    if (event.type === 'fault' && event.fault.kind === 'port' && event.fault.fault === 'blocksOutgoing')
      this.#blockedUntil.set(event.fault.node, now + event.fault.forMs);
  }

  sample(service: ClientService, isServed: boolean, world: TrueWorld): void {
    const { name } = service;
    const able = (isServed ? this.#observers(service, world) : []).filter(
      (machine) => world.now >= (this.#blockedUntil.get(machine) ?? 0),
    );
    const since = new Map(able.map((machine) => [machine, this.#since.get(name)?.get(machine) ?? world.now]));
    const reached = able.filter((machine) => world.now - (since.get(machine) ?? 0) > REACHED_MS);
    this.#since.set(name, since);
    this.#reached.set(name, new Set([...(this.#reached.get(name) ?? []), ...reached]));
  }

  remain(service: ClientService, world: TrueWorld, inViewOf: number): boolean {
    const isWitness = (machine: number): boolean => this.#reached.get(service.name)?.has(machine) === true;
    return this.#observers(service, world).some(
      (one) => isWitness(one) && this.#viewOf(one) === this.#viewOf(inViewOf),
    );
  }

  /** The other members in the view of a node that has the address. */
  #observers({ address }: ClientService, world: TrueWorld): readonly number[] {
    const members = this.#lastReports.all.filter(({ isActive }) => isActive).map(({ machine }) => machine);
    const holders = members.filter((one) => world.running(one).some(({ instance }) => instance === address?.id));
    const views = new Set(holders.map((holder) => this.#viewOf(holder)));
    return members.filter((one) => !holders.includes(one) && views.has(this.#viewOf(one)));
  }

  #viewOf(machine: number): string | undefined {
    const view = this.#lastReports.all.find((one) => one.machine === machine)?.view;
    return view && tagText(view);
  }
}

function healthyMeansServed(settings: ClusterSettings): Law {
  const services = clientServices(settings);
  const witnesses = new Witnesses();
  /** By service and machine. */
  const wrongSince = new Map<string, number>();
  let [sampleAt, hasFault] = [0, false];
  const see: Law['see'] = (event, world) => {
    const { now } = world;
    witnesses.see(event, now);
    hasFault ||= event.type === 'fault';
    if (now < sampleAt) return undefined;
    sampleAt = now + SAMPLE_MS;
    for (const service of services) {
      const isServed = world.servesClients(service);
      witnesses.sample(service, isServed, world);
      for (const machine of hasFault ? firstMachines(settings.nodes) : []) {
        const key = `${service.name} ${machine}`;
        const row = isServed ? undefined : world.serviceRows(machine).find(({ name }) => name === service.name);
        // Without a member that has reached it, the status must say that it has no evidence.
        const isUnverified = row?.clients?.state === 'unverified' && !witnesses.remain(service, world, machine);
        if (row?.state !== 'healthy' || isUnverified) wrongSince.delete(key);
        else if (!wrongSince.has(key)) wrongSince.set(key, now);
        const forMs = now - (wrongSince.get(key) ?? now);
        if (forMs > (row?.clients?.reason === 'paused' ? PAUSED_MAX_MS : HEALTHY_MAX_MS))
          return `${world.nameOf(machine)} has called ${service.name} healthy for ${forMs} ms, in which no client was served`;
      }
    }
    return undefined;
  };
  return { id: 'S95', statement: 'a service is not called healthy while no client is served', see };
}

function probesDoNoHarm(settings: ClusterSettings): Law {
  const moving = new Set(clientServices(settings).flatMap((one) => (one.isHotStandby ? (one.address?.id ?? []) : [])));
  const faults: Fault[] = [];
  let isOver = false;
  const see: Law['see'] = (event, world) => {
    if (event.type === 'fault') faults.push(event.fault);
    isOver ||= event.type === 'quiet';
    if (isOver || (event.type !== 'power' && event.type !== 'service')) return undefined;
    if (faults.length === 0 || faults.some(({ kind }) => kind !== 'port')) return undefined;
    if (event.type === 'power') return `${world.nameOf(event.machine)} lost power after a fault of a port`;
    if (event.after !== 'stopping') return undefined;
    const isHarmless = faults.every((one) => one.kind === 'port' && harmlessFaults.has(one.fault));
    if (moving.has(resourceIdOf(event.instance)) && !isHarmless) return undefined;
    return `${event.instance} was stopped on ${world.nameOf(event.machine)} after a fault of a port${isHarmless ? ' that affects no client' : ''}`;
  };
  return {
    id: 'S96',
    statement: "client probes move only a hot standby's address, and not for a fault that affects only the probes",
    see,
  };
}
