/** Listens for other hosts that claim one of this host's floating addresses, with one socket per interface and protocol. */
import type { PacketSockets } from '@systole/linux/native/packet-socket';
import { answerFilter, claimIn, hex, protocolOf, type ReceivedClaim } from './address-packets.ts';
import type { PlacedAddress } from './announcement-file.ts';
import { bytesOf, Links } from './links.ts';

/** The sockets are read at this interval, and also on demand. */
const readIntervalMs = 1000;

type Heard = (claim: ReceivedClaim) => void;

interface Socket {
  readonly protocol: number;
  readonly listener: ReturnType<PacketSockets['listen']>;
  /** By address, in hexadecimal. */
  readonly subscribers: Map<string, Set<Heard>>;
}

export class ClaimListener {
  readonly #sockets: PacketSockets;
  readonly #open = new Map<string, Socket>();
  #timer: NodeJS.Timeout | undefined;

  constructor(sockets: PacketSockets) {
    this.#sockets = sockets;
  }

  /** Returns a function that ends the subscription. @throws Error if the interface cannot be listened on. */
  subscribe(links: Links, { interface: name, address }: PlacedAddress, heard: Heard): () => void {
    const index = links.link(name)?.index;
    if (index === undefined) return () => undefined;
    const [protocol, wanted] = [protocolOf(bytesOf(address)), hex(bytesOf(address))];
    const key = `${index} ${protocol}`;
    const socket: Socket = this.#open.get(key) ?? {
      protocol,
      listener: this.#sockets.listen({ interface: index, protocol }, answerFilter(protocol)),
      subscribers: new Map(),
    };
    this.#open.set(key, socket);
    const subscribers = socket.subscribers.get(wanted) ?? new Set();
    socket.subscribers.set(wanted, subscribers.add(heard));
    this.#timer ??= setInterval(() => this.read(), readIntervalMs).unref();
    return () => {
      subscribers.delete(heard);
      if (subscribers.size === 0) socket.subscribers.delete(wanted);
      if (socket.subscribers.size > 0) return;
      socket.listener.close();
      this.#open.delete(key);
      if (this.#open.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
  }

  /** Delivers the claims that have arrived. Those of this host's other interfaces on the same network are ignored. */
  read(): void {
    const links = new Links(this.#sockets);
    for (const { protocol, listener, subscribers } of this.#open.values()) {
      for (const packet of listener.receive()) {
        const claim = claimIn(packet, protocol);
        const interested = subscribers.get(claim?.address ?? '');
        if (claim === undefined || interested === undefined || isOwn(links, claim.hardware)) continue;
        for (const heard of interested) heard(claim);
      }
    }
  }
}

/** If the interfaces cannot be listed, for example with too many open files, nothing is reported. */
function isOwn(links: Links, hardware: string): boolean {
  try {
    return links.isOwnHardware(hardware);
  } catch {
    return true;
  }
}
