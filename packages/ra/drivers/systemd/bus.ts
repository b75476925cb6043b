/**
 * The D-Bus connection to systemd, which all operations of a process share. Root connects to systemd's private socket, which needs
 * no bus daemon and delivers every signal without a subscription.
 */
import { EventEmitter } from 'node:events';
import dbus, { type Message, type MessageBus } from 'dbus-native';
import { parseUnit, type Unit } from './unit.ts';

const managerPath = '/org/freedesktop/systemd1';
const managerInterface = 'org.freedesktop.systemd1.Manager';
const unitInterface = 'org.freedesktop.systemd1.Unit';
const propertiesInterface = 'org.freedesktop.DBus.Properties';

const unitPath = (name: string): string =>
  `${managerPath}/unit/${name.replaceAll(/^\d|[^A-Za-z\d]/gu, (one) => `_${one.charCodeAt(0).toString(16).padStart(2, '0')}`)}`;

/** The first wait for a new connection's reply. It doubles with each attempt. */
const greetingMs = 10;

export interface CallLimits {
  readonly signal?: AbortSignal;
  /** In milliseconds. */
  readonly timeout: number;
}

/** Whether systemd has answered a call with an error. After any other failure, it may or may not have executed the call. */
export const isRefusal = (error: unknown): error is Error =>
  error instanceof dbus.DBusError &&
  !(
    error instanceof dbus.TimeoutError ||
    error instanceof dbus.AbortError ||
    error instanceof dbus.ConnectionClosedError
  );

export class Connection extends EventEmitter<{ jobRemoved: [job: string, result: string]; closed: [] }> {
  readonly #bus: MessageBus;
  #isReady = false;
  #isClosed = false;
  /** The last snapshot of each unit, until systemd signals a change. */
  readonly #units = new Map<string, { readonly unit: Unit; readonly path: string }>();
  #reload: Promise<unknown> = Promise.resolve();
  #nextReload: Promise<unknown> | undefined;

  constructor(socket: string, isDirect: boolean) {
    super();
    this.setMaxListeners(0);
    this.#bus = dbus.createClient({ socket, direct: isDirect, authMethods: ['EXTERNAL'], returnBigInt: false });
    const { connection } = this.#bus;
    // The calls in flight fail with the cause.
    connection.on('error', () => connection.stream.destroy());
    connection.on('end', () => connection.stream.destroy());
    connection.on('close', () => {
      this.#isClosed = true;
      this.emit('closed');
    });
    connection.on('message', (message: Message) => this.#receive(message));
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  manager<T>(member: string, signature: string, body: readonly unknown[], limits: CallLimits): Promise<T> {
    return this.#call({ path: managerPath, interface: managerInterface, member, signature, body: [...body] }, limits);
  }

  managerProperty<T>(name: string, limits: CallLimits): Promise<T> {
    return this.#get(managerPath, managerInterface, name, limits);
  }

  activeState(name: string, limits: CallLimits): Promise<string> {
    return this.#get(unitPath(name), unitInterface, 'ActiveState', limits);
  }

  async unit(name: string, limits: CallLimits): Promise<Unit> {
    const request = { interface: propertiesInterface, member: 'GetAll', signature: 's', body: [''] };
    return parseUnit(name, await this.#call({ ...request, path: unitPath(name) }, limits));
  }

  /**
   * Like `unit`, which costs several milliseconds, but reuses the last snapshot if the unit has not changed. systemd may delay its
   * signals, so one property confirms that.
   */
  async unchangedOrNew(name: string, limits: CallLimits): Promise<Unit> {
    const known = this.#units.get(name);
    if (known !== undefined) {
      const changedUs = await this.#get(known.path, unitInterface, 'StateChangeTimestampMonotonic', limits);
      if (changedUs === known.unit.changedUs && this.#units.get(name) === known) return known.unit;
    }
    const unit = await this.unit(name, limits);
    this.#units.set(name, { unit, path: unitPath(unit.id) });
    return unit;
  }

  /** Resolves after a daemon-reload that began after this call. All callers that arrive during one reload share the next. */
  reload(): Promise<unknown> {
    const begin = (): Promise<unknown> => {
      this.#nextReload = undefined;
      this.#reload = this.manager('Reload', '', [], { timeout: reloadMaxMs });
      return this.#reload;
    };
    this.#nextReload ??= this.#reload.then(begin, begin);
    return this.#nextReload;
  }

  #get<T>(path: string, owner: string, name: string, limits: CallLimits): Promise<T> {
    return this.#call(
      { path, interface: propertiesInterface, member: 'Get', signature: 'ss', body: [owner, name] },
      limits,
    );
  }

  async #call<T>(message: Message, limits: CallLimits): Promise<T> {
    const endMs = performance.now() + limits.timeout;
    const leftMs = (): number => Math.max(1, Math.ceil(endMs - performance.now()));
    // systemd overlooks a message that arrives together with the end of the authentication, until more data follows.
    for (let waitMs = greetingMs; !this.#isReady; waitMs *= 2) {
      const ping = { path: managerPath, interface: 'org.freedesktop.DBus.Peer', member: 'Ping' };
      await this.#invoke(ping, { ...limits, timeout: Math.min(waitMs, leftMs()) }).catch((error: unknown) => {
        if (!(error instanceof dbus.TimeoutError) || performance.now() >= endMs) throw error;
      });
    }
    return (await this.#invoke(message, { ...limits, timeout: leftMs() })) as T;
  }

  async #invoke(message: Message, limits: CallLimits): Promise<unknown> {
    return await this.#bus.invoke({ ...message, destination: 'org.freedesktop.systemd1' }, limits);
  }

  #receive({ type, member, path, body = [] }: Message): void {
    if (type !== dbus.messageType.signal) this.#isReady = true;
    else if (member === 'JobRemoved') this.emit('jobRemoved', String(body[1]), String(body[3]));
    else if (member === 'Reloading') this.#units.clear();
    else if (member === 'PropertiesChanged')
      for (const [name, known] of this.#units) if (known.path === path) this.#units.delete(name);
  }
}

/** A reload takes many seconds on a busy machine, or with thousands of units. */
const reloadMaxMs = 600_000;

let current: Connection | undefined;

/** Connects again after systemd has closed the connection, as it does when it re-executes itself. */
export function connectToSystemd(): Connection {
  if (current === undefined || current.isClosed)
    current =
      process.geteuid?.() === 0
        ? new Connection('/run/systemd/private', true)
        : new Connection('/run/dbus/system_bus_socket', false);
  return current;
}
