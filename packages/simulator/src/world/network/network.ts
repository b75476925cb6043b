/**
 * The virtual network, which carries datagrams between machines over several links.
 *
 * Its faults are loss, duplication, latency spikes, one-way cuts, clogging (datagrams are held, then released in random
 * order), loss of multicast or unicast, a reduced MTU, flipped bits, and replay of recorded datagrams by a third party.
 */
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, draw, share } from '../../determinism/random-choices.ts';
import { spoilTag } from './fast-seal.ts';
import type { NetworkConditions } from '../../plan/fault.ts';

export interface Datagram {
  readonly from: number;
  readonly link: number;
  readonly via: 'multicast' | 'unicast';
  readonly bytes: Uint8Array;
}

export const calm: NetworkConditions = { loss: 0, duplication: 0, spikes: 0, spikeMs: 0, corruption: 0 };

/** Converts between a machine's number and its address on a link. */
export const hostOf = (machine: number, link: number): Address => {
  const address = addresses[link]?.[machine];
  if (address === undefined) throw new RangeError(`no machine ${machine} on link ${link}`);
  return address;
};
export const numberOf = ({ host }: Address): number => numbers.get(host) ?? Number.NaN;

/** Each machine has a second address on every link, for `cluster address`. This converts either one to the other. */
export const otherHostOf = ({ host }: Address): string =>
  host.replace(/\.[01]\.(?=\d+$)/, (part) => (part === '.0.' ? '.1.' : '.0.'));

/** The arbiter's number in the address space of the machines. */
export const arbiterAddress = 63;

export interface Address {
  readonly host: string;
  readonly port: number;
}

const PORT = 5405;
const LINKS = 8;
const NODES = 64;
const RECORDED_MAX = 64;

/** Indexed by link and machine. Precomputed, because every datagram needs an address. */
const addresses: readonly (readonly Address[])[] = Array.from({ length: LINKS }, (_, link) =>
  Array.from({ length: NODES }, (__, machine) => ({ host: `10.${link}.0.${machine}`, port: PORT })),
);
const numbers = new Map(
  addresses.flatMap((here) =>
    here.flatMap((address, machine) => [[address.host, machine] as const, [otherHostOf(address), machine] as const]),
  ),
);

export class Network {
  readonly #seed: number;
  readonly #events: EventQueue;
  #nodes: readonly number[];
  readonly #arrive: (to: number, datagram: Datagram) => void;
  /** Until when each path (from, to, link) is cut. */
  readonly #cut = new Map<number, number>();
  readonly #clogged = new Map<number, { readonly until: number; readonly held: (() => void)[] }>();
  readonly #noMulticast = new Map<number, number>();
  readonly #noUnicast = new Map<number, number>();
  readonly #counters = new Int32Array(NODES * NODES * LINKS);
  readonly #recorded: { readonly to: number; readonly datagram: Datagram }[] = [];
  #weather: NetworkConditions = calm;
  #mtu = Infinity;

  constructor(
    seed: number,
    events: EventQueue,
    nodes: readonly number[],
    arrive: (to: number, datagram: Datagram) => void,
  ) {
    this.#seed = seed;
    this.#events = events;
    this.#nodes = nodes;
    this.#arrive = arrive;
  }

  /** Adds a machine to the network. */
  connect(node: number): void {
    if (!this.#nodes.includes(node)) this.#nodes = [...this.#nodes, node];
  }

  multicast(from: number, link: number, bytes: Uint8Array): void {
    for (const to of this.#nodes) if (to !== from) this.#send(to, { from, link, via: 'multicast', bytes });
  }

  unicast(from: number, link: number, to: number, bytes: Uint8Array): void {
    if (to !== from) this.#send(to, { from, link, via: 'unicast', bytes });
  }

  // --- faults ---

  weather(weather: NetworkConditions): void {
    this.#weather = weather;
  }

  /** Drops everything from any of `from` to any of `to` for `durationMs`, on one link or on all. */
  cut(from: readonly number[], to: readonly number[], durationMs: number, link?: number): void {
    const until = this.#events.now + durationMs;
    for (const path of this.#paths(from, to, link)) this.#cut.set(path, Math.max(until, this.#cut.get(path) ?? 0));
  }

  /** Holds all datagrams for `durationMs`, then releases them together in random order. */
  clog(from: readonly number[], to: readonly number[], durationMs: number): void {
    const until = this.#events.now + durationMs;
    const held: (() => void)[] = [];
    for (const path of this.#paths(from, to, undefined)) this.#clogged.set(path, { until, held });
    this.#events.at(until, () => {
      const order = held.map((release, index) => ({ release, rank: draw(this.#seed, 'unclog', until, index) }));
      order.sort((a, b) => a.rank - b.rank);
      for (const { release } of order) release();
    });
  }

  loseMulticast(node: number, durationMs: number): void {
    this.#noMulticast.set(node, this.#events.now + durationMs);
  }

  /** Drops unicast datagrams to and from the node. */
  loseUnicast(node: number, durationMs: number): void {
    this.#noUnicast.set(node, this.#events.now + durationMs);
  }

  /** Drops datagrams larger than `mtu` bytes. */
  limit(mtu: number): void {
    this.#mtu = mtu;
  }

  /** Replays the recorded datagrams, as a third party might. */
  replay(): void {
    for (const { to, datagram } of this.#recorded) {
      this.#events.after(between(0, 20, this.#seed, 'replay', to, this.#events.now), () => this.#arrive(to, datagram));
    }
  }

  /** Removes all network faults. */
  heal(): void {
    this.#cut.clear();
    this.#clogged.clear();
    this.#noMulticast.clear();
    this.#noUnicast.clear();
    this.#weather = calm;
    this.#mtu = Infinity;
  }

  /** Whether some link from one machine to the other is not cut. Random loss is ignored. */
  isOpen(from: number, to: number, links: number): boolean {
    for (let link = 0; link < links; link += 1) {
      if ((this.#cut.get(pathOf(from, to, link)) ?? 0) <= this.#events.now) return true;
    }
    return false;
  }

  // --- internals ---

  #send(to: number, datagram: Datagram): void {
    const { from, link, bytes, via } = datagram;
    const now = this.#events.now;
    const path = pathOf(from, to, link);
    const count = (this.#counters[path] = (this.#counters[path] ?? 0) + 1);
    if (this.#cut.size > 0 && (this.#cut.get(path) ?? 0) > now) return;
    if (bytes.byteLength + 28 > this.#mtu) return;
    if (via === 'multicast' && (this.#noMulticast.get(to) ?? 0) > now) return;
    if (via === 'unicast' && Math.max(this.#noUnicast.get(from) ?? 0, this.#noUnicast.get(to) ?? 0) > now) return;
    const { loss, duplication, spikes, spikeMs, corruption } = this.#weather;
    if (loss > 0 && share(this.#seed, 'loss', path, count) < loss) return;
    const chance = draw(this.#seed, 'delay', path, count);
    // A switched LAN at millisecond resolution: usually 1 ms, occasionally 2 or 3.
    let delay = chance % 16 === 0 ? 3 : chance % 4 === 0 ? 2 : 1;
    if (spikes > 0 && share(this.#seed, 'spike', path, count) < spikes)
      delay += between(1, spikeMs, this.#seed, 'spikeMs', path, count);
    const arriving =
      corruption > 0 && share(this.#seed, 'corrupt', path, count) < corruption
        ? { ...datagram, bytes: this.#flipped(bytes, path, count) }
        : datagram;
    if (chance % 4096 === 1 && this.#recorded.length < RECORDED_MAX) this.#recorded.push({ to, datagram });
    const deliver = (): void => this.#arrive(to, arriving);
    const clog = this.#clogged.size > 0 ? this.#clogged.get(path) : undefined;
    if (clog !== undefined && clog.until > now) clog.held.push(deliver);
    else this.#events.after(delay, deliver);
    if (duplication > 0 && share(this.#seed, 'twice', path, count) < duplication)
      this.#events.after(delay + between(0, 30, this.#seed, 'twiceMs', path, count), deliver);
  }

  #flipped(bytes: Uint8Array, path: number, count: number): Uint8Array {
    const copy = bytes.slice();
    const at = draw(this.#seed, 'flip', path, count) % Math.max(1, copy.length);
    copy[at] = (copy[at] ?? 0) ^ (1 << (draw(this.#seed, 'flipBit', path, count) % 8));
    spoilTag(copy);
    return copy;
  }

  *#paths(from: readonly number[], to: readonly number[], link: number | undefined): Generator<number> {
    for (const a of from) {
      for (const b of to) {
        if (a === b) continue;
        for (let each = 0; each < LINKS; each += 1) if (link === undefined || link === each) yield pathOf(a, b, each);
      }
    }
  }
}

const pathOf = (from: number, to: number, link: number): number => (from * NODES + to) * LINKS + link;
