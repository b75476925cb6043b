/**
 * The UDP sockets of one link. One is bound to the multicast group's address and only receives; on Linux, that excludes
 * other groups on the same port. The other is bound to the link's own address, sends everything, and receives unicast.
 *
 * If the system supports it, each has a companion socket for non-urgent datagrams, which cause no wake-up and are read
 * when the thread wakes for another reason (`readAside`).
 *
 * This file makes no decisions. It passes on every datagram with its link and delivery method, and every send error
 * with its code.
 */
import { createSocket, type RemoteInfo, type Socket, type SocketOptions } from 'node:dgram';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { isIP, isIPv4, isIPv6 } from 'node:net';
import type { EngineInput } from '@systole/messaging';
import { knownAddress } from '../names/known-addresses.ts';
import { batchDatagrams, type NativeUdp, nativeUdp } from '@systole/linux/native/udp';

export interface LinkSockets {
  readonly link: number;
  /** This node's address on the link. Empty if the interface's address is used. */
  readonly address: string;
  /** The interface, if the link is configured by interface. */
  readonly interface?: string;
  readonly port: number;
  /** The multicast group. Absent on unicast links. */
  readonly group?: string;
  /** The multicast TTL. With 1, datagrams cross no routers. */
  readonly ttl: number;
  /**
   * Whether several nodes share this host. They then receive each other's multicast, and each has its own unicast port.
   */
  readonly isLoopback: boolean;
}

export type Datagram = Extract<EngineInput, { type: 'datagram' }>;

export interface Outgoing {
  readonly to: To;
  readonly bytes: Uint8Array;
}

type To = { readonly host: string; readonly port: number } | 'multicast';

export interface UdpEvents {
  /** Called with the datagrams from one socket read. */
  readonly received: (datagrams: readonly Datagram[]) => void;
  /** A send or a socket failed: `ENETUNREACH`, `EPERM`, `EADDRNOTAVAIL`, … */
  readonly failed: (link: number, code: string, host?: string) => void;
}

/** Destinations are always IP addresses, so skip Node's lookup and the turn of the event loop that it takes. */
const lookUp: SocketOptions['lookup'] = (host, _options, callback) => callback(null, host, isIP(host));

/** The requested receive buffer size. It must hold the backlog of a stalled node. */
const receiveBufferBytes = 4 * 1024 * 1024;

interface Bound {
  readonly socket: Socket;
  readonly via: Datagram['via'];
  /** The companion socket for non-urgent datagrams. */
  aside: number | undefined;
  /** The native calls for an IPv4 socket. */
  native: { readonly calls: NativeUdp; readonly descriptor: number } | undefined;
}

export class Link {
  readonly options: LinkSockets;
  readonly #family: 4 | 6;
  readonly #own: Bound;
  #listening: { readonly bound: Bound; readonly group: string; readonly via: string } | undefined;
  readonly #events: UdpEvents;

  private constructor(options: LinkSockets, own: Bound, events: UdpEvents) {
    this.options = options;
    this.#family = isIPv6(options.address) ? 6 : 4;
    this.#own = own;
    this.#events = events;
  }

  /** @throws if the address is missing, the port is in use, or the group cannot be joined. */
  static async open(options: LinkSockets, events: UdpEvents): Promise<Link> {
    const own = await bind(options.address, options.isLoopback ? 0 : options.port, options, 'unicast', events);
    const link = new Link(options, own, events);
    try {
      if (options.group !== undefined) await link.#join(options.group);
      return link;
    } catch (error) {
      link.close(); // otherwise the port would still be in use at the next attempt
      throw error;
    }
  }

  async #join(group: string): Promise<void> {
    const { address, port, ttl, isLoopback } = this.options;
    // IPv6 identifies an interface by its zone, and IPv4 by one of its addresses.
    const via = isIPv6(address) ? `::%${interfaceOf(address)}` : address;
    const bound = await bind(group, port, this.options, 'multicast', this.#events);
    this.#listening = { bound, group, via };
    bound.socket.addMembership(group, via);
    const { socket } = this.#own;
    socket.setMulticastInterface(via);
    socket.setMulticastTTL(ttl);
    socket.setMulticastLoopback(isLoopback);
  }

  /** The port to which peers reply. */
  get port(): number {
    return this.#own.socket.address().port;
  }

  /** Sends datagrams in order. */
  send(datagrams: readonly Outgoing[]): void {
    const { group, link } = this.options;
    const { socket } = this.#own;
    let { native } = this.#own;
    for (const { to, bytes } of datagrams) {
      const host = to === 'multicast' ? group : knownAddress(to.host, this.#family);
      const port = to === 'multicast' ? this.options.port : to.port;
      if (host === undefined) {
        // A name that has never resolved is reported by the resolver, and is not a failure of the link.
        if (to === 'multicast') this.#events.failed(link, 'ENOGROUP');
      } else if (native?.calls.send(native.descriptor, bytes, { host, port }) !== true) {
        // Hand this datagram and the rest to Node, which waits for buffer space and reports errors.
        native = undefined;
        socket.send(bytes, port, host, (error: NodeJS.ErrnoException | null) => {
          if (error !== null)
            this.#events.failed(link, error.code ?? 'UNKNOWN', to === 'multicast' ? undefined : to.host);
        });
      }
    }
  }

  /** Returns the non-urgent datagrams that have arrived since the last call. */
  readAside(): readonly Datagram[] {
    const now = Date.now();
    const sinceMs = Math.max(0, now - this.#readAsideAt);
    this.#readAsideAt = now;
    const datagrams: Datagram[] = [];
    // Some heartbeats are also sent by unicast. If such a copy came first, the unread ones before it would count as lost.
    for (const bound of [this.#listening?.bound, this.#own]) {
      if (bound?.aside === undefined || bound.native === undefined) continue;
      const { aside, native, via } = bound;
      for (let isMore = true; isMore;) {
        const read = native.calls.receive(aside);
        isMore = read.length === batchDatagrams;
        for (const { from, bytes, arrivedAt = now } of read) {
          // The wall clock may have been set since the datagram arrived, so limit the age to the time since the last
          // read.
          const waitedMs = Math.min(Math.max(0, Math.floor(now - arrivedAt)), sinceMs);
          datagrams.push({ type: 'datagram', link: this.options.link, via, from, bytes, waitedMs });
        }
      }
    }
    return datagrams;
  }

  #readAsideAt = 0;

  /**
   * Leaves and rejoins the multicast group, because switches with IGMP snooping expire members that have been quiet.
   */
  rejoin(): void {
    if (this.#listening === undefined) return;
    const { bound, group, via } = this.#listening;
    const { socket } = bound;
    try {
      socket.dropMembership(group, via);
      socket.addMembership(group, via);
    } catch (error) {
      this.#events.failed(this.options.link, (error as NodeJS.ErrnoException).code ?? 'UNKNOWN');
    }
  }

  close(): void {
    close(this.#own);
    if (this.#listening !== undefined) close(this.#listening.bound);
  }
}

function close(bound: Bound): void {
  if (bound.aside !== undefined) bound.native?.calls.closeAside(bound.aside);
  bound.aside = undefined;
  bound.native = undefined; // the descriptor number may be reused
  bound.socket.close();
}

async function bind(
  address: string,
  port: number,
  { link }: LinkSockets,
  via: Datagram['via'],
  events: UdpEvents,
): Promise<Bound> {
  const isShared = via === 'multicast';
  const calls = isIPv4(address) ? await nativeUdp() : undefined;
  const socket = createSocket({ type: isIPv6(address) ? 'udp6' : 'udp4', reuseAddr: isShared, lookup: lookUp });
  const bound: Bound = { socket, via, native: undefined, aside: undefined };
  try {
    const isBound = once(socket, 'listening'); // rejects with the socket's error
    if (calls === undefined) socket.bind({ address, port, exclusive: true });
    else {
      const takeOver = (descriptor: number): unknown => socket.bind({ fd: descriptor, exclusive: true });
      bound.native = { calls, descriptor: calls.open(address, port, isShared, takeOver) };
    }
    await isBound;
    socket.setRecvBufferSize(receiveBufferBytes);
    if (bound.native !== undefined) {
      const { calls: native, descriptor } = bound.native;
      bound.aside = native.openAside(descriptor, address, socket.address().port, isShared);
    }
  } catch (error) {
    close(bound);
    throw error;
  }
  socket.on('error', (error: NodeJS.ErrnoException) => events.failed(link, error.code ?? 'UNKNOWN'));
  socket.on('message', (buffer: Buffer, { address: host, port: from }: RemoteInfo) => {
    // Convert to a plain Uint8Array. Code that sees both types is slower, and is recompiled after each collection that
    // finds no live Buffer.
    const bytes = new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
    // More datagrams are usually pending, so read them in a batch instead of letting Node read them one by one.
    const more = bound.native?.calls.receive(bound.native.descriptor) ?? [];
    const all = [{ from: { host, port: from }, bytes }, ...more];
    events.received(all.map((one) => ({ type: 'datagram', link, via, from: one.from, bytes: one.bytes })));
  });
  return bound;
}

/** @throws Error if no interface has the address. */
function interfaceOf(address: string): string {
  for (const [name, addresses] of Object.entries(networkInterfaces())) {
    if (addresses?.some((one) => one.address === address)) return name;
  }
  throw new Error(`no interface has the address ${address}`);
}
