/** Follows the sockets of one run of an instance, and derives what its node asks the others to probe. */
import { answersOn, type Binding, bindingOf, canonicalHost, type ServiceSocket } from '@systole/cib';
import type { SocketReading } from './contract.ts';
import type { ProbedService } from './probed-services.ts';
import type { ServedPorts } from './reports.ts';
import { confirmations, nextAttemptAt, readingIntervalMs } from './timing.ts';

/** Keeps a round cheap for a server with many ports. */
const portsMax = 4;
/** A reading costs several milliseconds, so it is repeated only every 30 s while the probes would notice an outage. */
const verifiedDelayMs = 5 * readingIntervalMs;
/** Bounds the published report. */
const servedMax = 32;
const bestFirst: readonly Binding[] = ['wildcard', 'address', 'elsewhere', 'loopback'];

export const isListening = (binding: Binding | undefined): boolean => binding === 'wildcard' || binding === 'address';

/** The sockets of one port, as a client of one floating address finds them. */
export interface PortBinding {
  readonly address: string;
  readonly sockets: readonly ServiceSocket[];
  readonly binding: Binding;
}

function bindingsByPort(all: readonly ServiceSocket[], { addresses }: ProbedService): ReadonlyMap<string, PortBinding> {
  const sorted = all.toSorted(
    (a, b) => a.port - b.port || Number(a.protocol > b.protocol) - Number(a.protocol < b.protocol),
  );
  const entries = [...Map.groupBy(sorted, ({ port, protocol }) => `${port}/${protocol}`)].flatMap(([port, sockets]) =>
    addresses.map(({ ip: address }) => {
      const binding = bindingOf(sockets, address) ?? 'elsewhere';
      return [`${address} ${port}`, { address, sockets, binding }] as const;
    }),
  );
  return new Map(entries);
}

/**
 * If no socket is known to be the service's, whatever listens on a configured port is. The processes of a container cannot be identified,
 * and of a database only its agent's helpers can.
 */
function withConfiguredPorts(reading: SocketReading, { ports }: ProbedService): SocketReading {
  if (reading.sockets !== undefined && reading.sockets.length > 0) return reading;
  const { own: sockets, other: otherSockets = [] } = Object.groupBy(reading.otherSockets ?? [], ({ port }) =>
    ports.some((one) => one.port === port) ? 'own' : 'other',
  );
  return sockets === undefined ? reading : { ...reading, sockets, otherSockets };
}

export class OwnSockets {
  #byPort: ReadonlyMap<string, PortBinding> = new Map();
  #reading: SocketReading | undefined;
  /** The sockets that decide whether clients are served. */
  #relevant: readonly ServiceSocket[] = [];
  #binding: Binding | undefined;
  #ports: readonly number[] = [];
  /** The configured ports that have been open to clients. Any other may be private on purpose. */
  readonly #publicPorts = new Set<number>();
  #hasListened = false;
  /** The probes have begun for a procedure, such as the one that adds the service, and it has not ended. */
  #isFirstTest = true;
  #hasListenedInRun = false;
  /** Consecutive readings without a socket for the floating address. */
  #misses = 0;
  #pending: number | undefined;
  #dueAt = Infinity;
  #readAt = -Infinity;

  /** `isVerified`: other nodes reach the instance. */
  wakeAt(isVerified: boolean): number {
    if (this.#pending !== undefined) return Infinity;
    const canWait = isVerified && this.isRead && this.absence !== 'suspected';
    return this.#dueAt + (canWait ? verifiedDelayMs : 0);
  }

  get isRead(): boolean {
    return this.#reading !== undefined;
  }

  get sockets(): readonly ServiceSocket[] {
    return this.#relevant;
  }

  get binding(): Binding | undefined {
    return this.#binding;
  }

  get ports(): readonly number[] {
    return this.#ports;
  }

  /** A port that answers on the floating address, but not on the node's own, can be tested only while the address is here. */
  standbyPorts({ addresses }: ProbedService): readonly number[] {
    const { sockets = [], nodeAddress = '0.0.0.0' } = this.#reading ?? {};
    return this.#ports.filter((port) => {
      const own = sockets.filter((one) => one.protocol === 'tcp' && one.port === port);
      return answersOn(own, nodeAddress) || !addresses.some(({ ip }) => answersOn(own, ip));
    });
  }

  /** All the ports that clients may use, as `53/udp`. */
  get clientPorts(): readonly string[] {
    const served = Object.keys(this.served).map((key) => key.slice(key.indexOf(' ') + 1));
    return [...new Set([...this.#ports.map((port) => `${port}/tcp`), ...served])];
  }

  get served(): ServedPorts {
    const served = [...this.#byPort].filter(([, { binding }]) => isListening(binding)).slice(0, servedMax);
    return Object.fromEntries(served.map(([key, { binding }]) => [key, binding]));
  }

  /** The processes of its servers are known, and have no socket. */
  get isEmpty(): boolean {
    return this.#reading?.sockets?.length === 0;
  }

  /**
   * A port that is still open, but no longer answers on the floating address as it does on the `holder`. A server may open a socket
   * only when the address arrives, unless it has had one as a `standby` before.
   */
  withdrawn(holder: ServedPorts, standby: ServedPorts): PortBinding | undefined {
    return this.#byPort.entries().find(([key, { binding }]) => {
      if (isListening(binding) || holder[key] === undefined) return false;
      return holder[key] === 'wildcard' || binding === 'loopback' || standby[key] !== undefined;
    })?.[1];
  }

  /** A port that is still open, but no longer answers on one of these addresses as it did `before`. */
  moved(before: ServedPorts, addresses: readonly string[]): PortBinding | undefined {
    return this.#byPort
      .entries()
      .find(
        ([key, { address, binding }]) => addresses.includes(address) && key in before && !isListening(binding),
      )?.[1];
  }

  /** Whether the service has sockets, of which none answers on the address. */
  ignores(address: string): boolean {
    const { sockets = [] } = this.#reading ?? {};
    return sockets.length > 0 && !answersOn(sockets, address);
  }

  /** Whether another program, such as a reverse proxy, accepts connections to the address. */
  isShared(address: string): boolean {
    return answersOn(this.#reading?.otherSockets ?? [], address);
  }

  /** Whether any run on this node has had a socket for the floating address. */
  get hasListened(): boolean {
    return this.#hasListened;
  }

  /** Whether no socket would answer on a floating address. */
  get absence(): 'suspected' | 'confirmed' | undefined {
    if (this.#misses === 0) return undefined;
    return this.#misses < confirmations ? 'suspected' : 'confirmed';
  }

  isOnInterface(address: string): boolean {
    return this.#reading?.addresses.some((one) => canonicalHost(one) === canonicalHost(address)) === true;
  }

  /** Discards what was read, and any reading in progress. Nothing more is read unless the instance is running. */
  reset(isRunning: boolean): void {
    this.#reading = undefined;
    this.#pending = undefined;
    this.#ports = [];
    this.#byPort = new Map();
    this.#misses = 0;
    this.#hasListenedInRun = false;
    this.#dueAt = isRunning ? -Infinity : Infinity;
  }

  /** Whether the sockets have been read since that time. If not, a reading becomes due. */
  refresh(since: number): boolean {
    if (this.#readAt < since) this.#dueAt = -Infinity;
    return this.#readAt >= since;
  }

  begin(id: number): void {
    this.#pending = id;
  }

  end(id: number, given: SocketReading, service: ProbedService, now: number): void {
    if (id !== this.#pending) return;
    this.#isFirstTest &&= service.isUnderTest === true;
    const assumed = withConfiguredPorts(given, service);
    // A checked port that has never been public may belong to a helper of a service that the kernel serves.
    const isPublic = this.#hasListened || service.addresses.some(({ ip }) => answersOn(assumed.sockets ?? [], ip));
    const reading = isPublic || this.#isFirstTest ? assumed : given;
    this.#pending = undefined;
    this.#reading = reading;
    this.#readAt = now;
    const { sockets = [] } = reading;
    this.#byPort = bindingsByPort(sockets, service);
    const configured = service.ports.map(({ port }) => port);
    const open = sockets.filter((one) => service.addresses.some(({ ip }) => answersOn([one], ip)));
    for (const { port } of open) if (configured.includes(port)) this.#publicPorts.add(port);
    const checked = sockets.filter(({ port }) => configured.includes(port) && this.#publicPorts.has(port));
    this.#relevant = checked.length > 0 ? checked : sockets;
    const bindings = new Set(service.addresses.map(({ ip }) => bindingOf(this.#relevant, ip)));
    this.#binding = bestFirst.find((one) => bindings.has(one));
    this.#hasListenedInRun ||= isListening(this.#binding);
    this.#hasListened ||= this.#hasListenedInRun;
    // A service that has never had a socket may serve through the kernel, or a container.
    const isAbsent = reading.sockets !== undefined && (sockets.length > 0 || this.#hasListenedInRun);
    this.#misses = isAbsent && !isListening(this.#binding) ? this.#misses + 1 : 0;
    // Sockets on other addresses are probed too, because NAT may forward clients to them.
    const tcp = (open.length > 0 ? open : sockets).filter(({ protocol }) => protocol === 'tcp');
    const found = sockets.length === 0 ? this.#ports : tcp.map(({ port }) => port).toSorted((a, b) => a - b);
    this.#ports = [...new Set([...configured, ...found])].slice(0, portsMax);
    this.#dueAt = nextAttemptAt(now, readingIntervalMs, this.absence === 'suspected');
  }
}
