/**
 * The network on which clients reach a floating address: ARP, clients that cache its answers, and a gateway.
 *
 * It is separate from the heartbeat links, so a partition leaves it intact, and a firewall stops requests but not ARP. The
 * kernel of every machine that has the address answers ARP, whether or not its daemon runs.
 */
import type { AddressClaim, AddressEffect, AddressInput } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between } from '../../determinism/random-choices.ts';
import { type Obstacle, obstacles } from '../../plan/fault.ts';

/** The announcements of a start, as with the agent's defaults. */
const BURST_MS = [0, 200, 400, 600, 800, 1800, 2800, 3800, 4800, 5800];
/** How late the daemon reads a claim, at most. */
const READ_MS = { urgent: 40, idle: 1000 };
/** A link counts as up again after this long. */
const LINK_UP_MS = 1000;
const REPORT_AGAIN_MS = 100;
/** A router trusts its ARP entry for hours, and a host for about half a minute. */
const CACHE_MS = { router: Infinity, host: 30_000 };

const GATEWAY = 'gateway';
const PING_MS = 50;

type Client = keyof typeof CACHE_MS;

interface ServiceNetworkParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly resource: string;
  readonly hasGateway: boolean;
  readonly machines: readonly number[];
  /** Whether the machine has the address, and its kernel is running. */
  readonly hasAddress: (machine: number) => boolean;
  /** Whether the service responds at the address. */
  readonly isServed: () => boolean;
  readonly give: (machine: number, input: AddressInput) => void;
  /** Publishes or clears a link problem, as the daemon's address tracker does. Returns false if nothing had to be sent. */
  readonly reportLink: (machine: number, hasLink: boolean) => boolean;
}

const hardwareOf = (machine: number): string => `machine-${machine}`;

export class ServiceNetwork {
  readonly #parts: ServiceNetworkParts;
  readonly #caches = new Map<Client, { readonly machine: number; readonly until: number }>();
  readonly #watching = new Map<number, keyof typeof READ_MS>();
  /** Incremented to end a machine's series of announcements. */
  readonly #series = new Map<number, number>();
  readonly #obstacles = new Map<string, number>();

  constructor(parts: ServiceNetworkParts) {
    this.#parts = parts;
  }

  /** The machine that each client's next request reaches; undefined if it reaches none that has the address. */
  destinations(): readonly (readonly [client: Client, machine: number | undefined])[] {
    return (['router', 'host'] as const).map((client) => {
      const machine = this.#resolve(client);
      const arrives = machine !== undefined && this.#answers(machine) && this.#isReachable(machine);
      return [client, arrives ? machine : undefined];
    });
  }

  #isReachable(machine: number): boolean {
    return obstacles.every((one) => !this.has(machine, one));
  }

  has(machine: number, obstacle: Obstacle): boolean {
    return this.#parts.events.now < this.#endOf(machine, obstacle);
  }

  obstruct(machine: number, obstacle: Obstacle, forMs: number): void {
    const { events } = this.#parts;
    this.#obstacles.set(`${machine} ${obstacle}`, Math.max(events.now + forMs, this.#endOf(machine, obstacle)));
    if (obstacle !== 'unplugged') return;
    this.#track(machine);
    events.after(forMs + LINK_UP_MS, () => this.#track(machine));
  }

  heal(): void {
    this.#obstacles.clear();
    for (const machine of this.#parts.machines) this.#track(machine);
  }

  daemonStarted(machine: number): void {
    this.#watching.delete(machine);
    this.#track(machine);
  }

  /** The address was started on the machine. */
  started(machine: number): void {
    const series = this.#silence(machine);
    for (const ms of BURST_MS)
      this.#parts.events.after(ms, () => this.#series.get(machine) === series && this.#announce(machine));
  }

  /** The address is about to be started on another machine. */
  handingOver(machine: number): void {
    this.#silence(machine);
  }

  execute(machine: number, effect: AddressEffect): void {
    if (effect.type === 'watchAddresses') {
      if (effect.resources.length === 0) this.#watching.delete(machine);
      else this.#watching.set(machine, effect.isUrgent ? 'urgent' : 'idle');
      return;
    }
    if (effect.type === 'pingGateway') return this.#ping(machine, effect.withArp);
    if (effect.type === 'checkService') return this.#check(machine);
    const { action } = effect;
    if (action.kind === 'probe') this.#probe(machine, action.priority);
    else if (action.kind === 'announce') this.#announce(machine);
    else if (action.kind === 'announceAgain') this.started(machine);
    else this.#silence(machine);
  }

  #probe(machine: number, priority: number): void {
    if (this.has(machine, 'unplugged')) return;
    for (const other of this.#parts.machines) {
      this.#deliver(machine, other, { kind: 'probe', priority, hardware: hardwareOf(machine) });
      if (this.#answers(other)) this.#deliver(other, machine, { kind: 'answer', hardware: hardwareOf(other) });
    }
  }

  #check(machine: number): void {
    const { events, resource, isServed, give } = this.#parts;
    if (this.#isReachable(machine) && isServed())
      events.after(PING_MS, () => give(machine, { type: 'addressServed', resource }));
  }

  #ping(machine: number, withArp: boolean): void {
    const { events, give } = this.#parts;
    const answer = (layer: 'ip' | 'link'): unknown =>
      events.after(PING_MS, () => give(machine, { type: 'gatewayAnswered', gateway: GATEWAY, layer }));
    if (this.#isReachable(machine)) answer('ip');
    if (withArp && !this.has(machine, 'unplugged')) answer('link');
  }

  #endOf(machine: number, obstacle: Obstacle): number {
    return this.#obstacles.get(`${machine} ${obstacle}`) ?? -Infinity;
  }

  #track(machine: number): void {
    const { events, resource, hasGateway, give, reportLink } = this.#parts;
    const hasLink = events.now >= this.#endOf(machine, 'unplugged') + LINK_UP_MS;
    give(machine, {
      type: 'addresses',
      addresses: [{ resource, canProbe: true, hasLink, ...(hasGateway && { gateway: GATEWAY }) }],
    });
    if (reportLink(machine, hasLink)) events.after(REPORT_AGAIN_MS, () => this.#track(machine));
  }

  #silence(machine: number): number {
    const series = (this.#series.get(machine) ?? 0) + 1;
    this.#series.set(machine, series);
    return series;
  }

  #answers(machine: number): boolean {
    return this.#parts.hasAddress(machine) && !this.has(machine, 'unplugged');
  }

  #answering(): readonly number[] {
    return this.#parts.machines.filter((machine) => this.#answers(machine));
  }

  #announce(machine: number): void {
    if (!this.#answers(machine)) return;
    for (const [client, entry] of this.#caches) this.#caches.set(client, { ...entry, machine });
    for (const other of this.#parts.machines)
      this.#deliver(machine, other, { kind: 'announcement', hardware: hardwareOf(machine) });
  }

  #deliver(from: number, to: number, claim: AddressClaim): void {
    const { seed, events, resource, give } = this.#parts;
    if (from === to || this.has(to, 'unplugged')) return;
    const delayMs = between(1, READ_MS[this.#watching.get(to) ?? 'urgent'], seed, 'claim', to, events.now);
    events.after(delayMs, () => {
      if (this.#watching.has(to)) give(to, { type: 'addressClaimed', resource, claim });
    });
  }

  /** A client whose entry has expired believes whichever machine answers first. */
  #resolve(client: Client): number | undefined {
    const { seed, events } = this.#parts;
    const entry = this.#caches.get(client);
    if (entry !== undefined && events.now < entry.until) return entry.machine;
    const answering = this.#answering();
    const machine = answering[between(0, Math.max(0, answering.length - 1), seed, 'arp', events.now)];
    if (machine !== undefined) this.#caches.set(client, { machine, until: events.now + CACHE_MS[client] });
    return machine;
  }
}
