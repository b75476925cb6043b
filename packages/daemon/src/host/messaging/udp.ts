/**
 * The sockets of a node: two a link. One is bound to the group's address, which on Linux keeps out the datagrams of other
 * groups on the same port, and only listens. The other is bound to the link's own address, sends everything, and
 * receives what peers send to this node alone.
 *
 * Where the system can do it, each has a second one beside it for datagrams that can wait. Those wake nobody and are read
 * when this thread has woken for something else (`readAside`).
 *
 * Nothing is decided here: every datagram is handed on with the link and the way by which it came, and every error
 * of sending with its code.
 */
import { createSocket, type RemoteInfo, type Socket, type SocketOptions } from 'node:dgram';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { isIP, isIPv4, isIPv6 } from 'node:net';
import { knownAddress } from '../names/known-addresses.ts';
import { batchDatagrams, type NativeUdp, nativeUdp } from '@systole/linux/native/udp';

export interface LinkSockets {
  readonly link: number;
  /** This node's address on the link; empty where it is whatever the interface has. */
  readonly address: string;
  /** The interface whose address it is, where that was configured. */
  readonly interface?: string;
  readonly port: number;
  /** Absent where peers are reached one by one. */
  readonly group?: string;
  /** How many routers a datagram may pass; 1: none. */
  readonly ttl: number;
  /** Several nodes share this host: they hear each other's multicast, and their own addresses have a port each. */
  readonly isLoopback: boolean;
}

export interface Datagram {
  readonly type: 'datagram';
  readonly link: number;
  readonly via: 'multicast' | 'unicast';
  readonly from: { readonly host: string; readonly port: number };
  readonly bytes: Uint8Array;
  /** So long it waited to be read, since it could. */
  readonly waitedMs?: number;
}

export interface Outgoing {
  readonly to: To;
  readonly bytes: Uint8Array;
}

type To = { readonly host: string; readonly port: number } | 'multicast';

const isSame = (one: To, other: To): boolean =>
  one === other || (one !== 'multicast' && other !== 'multicast' && one.host === other.host && one.port === other.port);

export interface UdpEvents {
  /** What one read of a socket brought: one datagram or more. */
  readonly received: (datagrams: readonly Datagram[]) => void;
  /** A send or a socket failed: `ENETUNREACH`, `EPERM`, `EADDRNOTAVAIL`, … */
  readonly failed: (link: number, code: string) => void;
}

/** Datagrams go to IP addresses only: nothing to look up, and no turn of the event loop to wait for it. */
const lookUp: SocketOptions['lookup'] = (host, _options, callback) => callback(null, host, isIP(host));

/** Asked of the kernel for each socket; a backlog of a stalled node must fit. */
const receiveBufferBytes = 4 * 1024 * 1024;

interface Bound {
  readonly socket: Socket;
  readonly via: Datagram['via'];
  /** The socket for what can wait. */
  aside: number | undefined;
  /** The means to use it for many datagrams at once, where they are to be had. */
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

  /** @throws if the address is not there, the port is taken or the group cannot be joined. */
  static async open(options: LinkSockets, events: UdpEvents): Promise<Link> {
    const own = await bind(options.address, options.isLoopback ? 0 : options.port, options, 'unicast', events);
    const link = new Link(options, own, events);
    try {
      if (options.group !== undefined) await link.#join(options.group);
      return link;
    } catch (error) {
      link.close(); // else its port would be taken at the next attempt
      throw error;
    }
  }

  async #join(group: string): Promise<void> {
    const { address, port, ttl, isLoopback } = this.options;
    // IPv6 names an interface by its zone, IPv4 by one of its addresses.
    const via = isIPv6(address) ? `::%${interfaceOf(address)}` : address;
    const bound = await bind(group, port, this.options, 'multicast', this.#events);
    this.#listening = { bound, group, via };
    bound.socket.addMembership(group, via);
    const { socket } = this.#own;
    socket.setMulticastInterface(via);
    socket.setMulticastTTL(ttl);
    socket.setMulticastLoopback(isLoopback);
  }

  /** The port that peers answer to. */
  get port(): number {
    return this.#own.socket.address().port;
  }

  /** Sends datagrams in their order, those that go the same way together. Answers with whether all have left. */
  send(datagrams: readonly Outgoing[]): boolean {
    let haveLeft = true;
    let start = 0;
    while (start < datagrams.length) {
      const { to } = datagrams[start] as Outgoing;
      let end = start + 1;
      while (end < datagrams.length && isSame((datagrams[end] as Outgoing).to, to)) end += 1;
      const run = datagrams.slice(start, end).map(({ bytes }) => bytes);
      haveLeft = this.#sendTo(to, run) && haveLeft;
      start = end;
    }
    return haveLeft;
  }

  #sendTo(to: To, datagrams: readonly Uint8Array[]): boolean {
    const { group, link } = this.options;
    const host = to === 'multicast' ? group : knownAddress(to.host, this.#family);
    const port = to === 'multicast' ? this.options.port : to.port;
    if (host === undefined) {
      // A name that has never resolved is reported by the resolver, and is no fault of the link.
      if (to === 'multicast') this.#events.failed(link, 'ENOGROUP');
      return false;
    }
    const { socket, native } = this.#own;
    const sent = native?.calls.send(native.descriptor, datagrams, { host, port }) ?? 0;
    // From the first on that would not go: Node waits where there is no room, and tells what is wrong.
    for (const bytes of datagrams.slice(sent)) {
      socket.send(bytes, port, host, (error) => {
        if (error !== null) this.#events.failed(link, (error as NodeJS.ErrnoException).code ?? 'UNKNOWN');
      });
    }
    return sent === datagrams.length;
  }

  /** What could wait, and has come since the last time. */
  readAside(): readonly Datagram[] {
    const now = Date.now();
    const sinceMs = Math.max(0, now - this.#readAsideAt);
    this.#readAsideAt = now;
    const datagrams: Datagram[] = [];
    for (const bound of [this.#own, this.#listening?.bound]) {
      if (bound?.aside === undefined || bound.native === undefined) continue;
      const { aside, native, via } = bound;
      for (let isMore = true; isMore;) {
        const read = native.calls.receive(aside);
        isMore = read.length === batchDatagrams;
        for (const { from, bytes, arrivedAt = now } of read) {
          // The wall clock may have been set since. It came after the last look, in any case.
          const waitedMs = Math.min(Math.max(0, Math.floor(now - arrivedAt)), sinceMs);
          datagrams.push({ type: 'datagram', link: this.options.link, via, from, bytes, waitedMs });
        }
      }
    }
    return datagrams;
  }

  #readAsideAt = 0;

  /** Leaves the group and joins it again: switches that snoop forget members that have been quiet for long. */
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
  bound.native = undefined; // its number may soon be another file's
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
  const calls = isIPv4(address) ? (await nativeUdp()).calls : undefined;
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
    // Code that has met both kinds of bytes is slower, and is compiled anew after each collection that finds no Buffer alive.
    const bytes = new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
    // Where one is, there are more as a rule, and Node would read them one by one.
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
