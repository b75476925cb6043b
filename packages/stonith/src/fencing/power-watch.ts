/**
 * Polls fence devices for the power state of lost nodes during their grace period, and notifies all members when one is
 * off.
 *
 * The result only ends the wait, and the node is then fenced as usual. If a device fails or cannot report the state, the
 * node gets its full grace period.
 */
import { idMaker, sameName } from '@systole/kernel';
import type { FencerContext } from '../contract/fencer-context.ts';
import { type OfferedDevice, type PowerAnswer, type PowerState, watchdogDevice } from '../contract/message.ts';
import type { Provider } from '../devices/provider.ts';
import { levelsFor } from '../devices/topology.ts';

/** Delay between an answer and the next query. */
const pollIntervalMs = 500;
/** For `list` and `status`, unless the device has its own timeout. Cloud agents need several seconds. */
const queryTimeoutMs = 20_000;
const timerPrefix = 'stonith/power/';

interface PolledDevice {
  /** Members that can use the device. The first one is asked, and moves to the end if it gets no answer. */
  readonly peers: string[];
  state: PowerState;
}

interface Watch {
  readonly id: string;
  readonly target: string;
  readonly devices: Map<string, PolledDevice>;
}

export class PowerWatch {
  readonly #context: FencerContext;
  readonly #provider: () => Provider;
  readonly #makeId: (prefix: string) => string;
  readonly #watches = new Map<string, Watch>();

  constructor(context: FencerContext, provider: () => Provider) {
    this.#context = context;
    this.#provider = provider;
    this.#makeId = idMaker(context.options.random);
  }

  /** Replaces the set of nodes that are polled. */
  watch(targets: readonly string[]): void {
    for (const watch of this.#watches.values()) if (!targets.includes(watch.target)) this.#stop(watch);
    const watched = new Set([...this.#watches.values()].map(({ target }) => target));
    for (const target of targets) if (!watched.has(target)) this.#start(target);
  }

  #start(target: string): void {
    const id = this.#makeId('power');
    this.#watches.set(id, { id, target, devices: new Map() });
    const query = {
      kind: 'query',
      operation: id,
      target,
      action: 'off',
      timeoutMs: queryTimeoutMs,
      allowsSelf: false,
    } as const;
    this.#context.send(undefined, query);
    this.#provider().query(this.#context.self, query);
  }

  #stop({ id, devices }: Watch): void {
    this.#watches.delete(id);
    for (const device of devices.keys()) this.#context.emit({ type: 'stopTimer', id: timerOf(id, device) });
    this.#provider().power.abandon(id);
  }

  /** A member has listed the devices that it can use for the target. */
  offered(id: string, peer: string, offers: readonly OfferedDevice[]): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    const added = offers.filter(({ id: device }) => !watch.devices.has(device));
    for (const { id: device } of added) watch.devices.set(device, { peers: [], state: 'unknown' });
    for (const { id: device } of offers) watch.devices.get(device)?.peers.push(peer);
    for (const { id: device } of added) this.#ask(watch, device);
  }

  #ask({ id, target, devices }: Watch, device: string): void {
    const peer = devices.get(device)?.peers[0];
    if (peer === undefined || !this.#watches.has(id)) return;
    const query = { kind: 'powerQuery', operation: id, target, device, timeoutMs: queryTimeoutMs } as const;
    if (peer === this.#context.self) this.#provider().power.ask(peer, query);
    else this.#context.send(peer, query);
  }

  answered({ operation, device, state }: PowerAnswer): void {
    const watch = this.#watches.get(operation);
    const polled = watch?.devices.get(device);
    if (watch === undefined || polled === undefined) return;
    polled.state = state;
    if (state === 'unknown') polled.peers.push(...polled.peers.splice(0, 1));
    if (!this.#reportIfOff(watch) && state !== 'unsupported')
      this.#context.emit({ type: 'startTimer', id: timerOf(operation, device), delayMs: pollIntervalMs });
  }

  /** A device may report that a node is off before its heartbeats have timed out. */
  membersChanged(): void {
    for (const watch of this.#watches.values()) this.#reportIfOff(watch);
  }

  #reportIfOff(watch: Watch): boolean {
    const { target } = watch;
    const devices = devicesShowingOff(watch.devices, levelsFor(target, this.#context.levels, this.#context.nodes));
    // A node that is sending heartbeats is not off, whatever a device with the wrong plug number reports.
    if (devices === undefined || this.#context.isAlive(target)) return false;
    this.#stop(watch);
    this.#context.send(undefined, { kind: 'poweredOff', target, devices });
    this.#context.emit({ type: 'poweredOff', target, devices });
    return true;
  }

  /** Returns false if the timer does not belong to a power watch. */
  timerExpired(id: string): boolean {
    if (!id.startsWith(timerPrefix)) return false;
    for (const watch of this.#watches.values())
      for (const device of watch.devices.keys()) if (timerOf(watch.id, device) === id) this.#ask(watch, device);
    return true;
  }
}

const timerOf = (watch: string, device: string): string => `${timerPrefix}${watch}/${device}`;

/**
 * Without a topology any device decides. With one, all power devices of one level must agree: a machine with two power
 * supplies runs while either is on.
 */
function devicesShowingOff(
  devices: ReadonlyMap<string, PolledDevice>,
  levels: readonly (readonly string[])[],
): readonly string[] | undefined {
  const stateOf = (device: string): PowerState =>
    sameName(device, watchdogDevice) ? 'unsupported' : (devices.get(device)?.state ?? 'unknown');
  return (levels.length > 0 ? levels : [...devices.keys()].map((device) => [device]))
    .map((level) => level.filter((device) => stateOf(device) !== 'unsupported'))
    .find((level) => level.length > 0 && level.every((device) => stateOf(device) === 'off'));
}
