/** Sends ARP and neighbour discovery packets, and reads what they need to know about this machine's interfaces. */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { ignoringCodes } from '@systole/kernel';
import type { PacketSockets } from '@systole/linux/native/packet-socket';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import {
  addressBytes,
  announcements,
  type Claim,
  destination,
  ethernet,
  hex,
  infiniband,
  protocolOf,
  question,
} from './address-packets.ts';
import type { PlacedAddress } from './announcement-file.ts';

export const bytesOf = (address: string): Uint8Array => addressBytes(address) ?? new Uint8Array();

interface Link extends Omit<Claim, 'address'> {
  readonly index: number;
  readonly broadcast: Uint8Array;
}

/**
 * A snapshot of the interfaces, for one round of packets. Listing the addresses takes a millisecond when there are
 * hundreds, so it must not be done for each packet.
 */
export class Links {
  readonly #sockets: PacketSockets;
  readonly #links = new Map<string, Link | undefined>();
  #interfaces: ReturnType<typeof networkInterfaces> | undefined;
  #own: { readonly addresses: ReadonlySet<string>; readonly hardware: ReadonlySet<string> } | undefined;

  constructor(sockets: PacketSockets) {
    this.#sockets = sockets;
  }

  /** The addresses (in hexadecimal) and the hardware addresses of the interfaces that are up. */
  get own(): { readonly addresses: ReadonlySet<string>; readonly hardware: ReadonlySet<string> } {
    if (this.#own === undefined) {
      const all = Object.values((this.#interfaces ??= networkInterfaces())).flatMap((addresses) => addresses ?? []);
      this.#own = {
        addresses: new Set(all.map(({ address }) => hex(bytesOf(address)))),
        hardware: new Set(all.map(({ mac }) => mac)),
      };
    }
    return this.#own;
  }

  /** Whether the address is on an interface that is up. */
  has(address: string): boolean {
    return this.own.addresses.has(hex(bytesOf(address)));
  }

  /** Whether the interface exists, and is of a type on which addresses are resolved. */
  hasNeighbours(name: string): boolean {
    return ignoringCodes(['ENOENT', 'EINVAL', 'ENODEV'], () => this.link(name)) !== undefined;
  }

  /** Undefined for link types without hardware addresses. @throws Error if the interface does not exist. */
  link(name: string): Link | undefined {
    if (!this.#links.has(name)) this.#links.set(name, readLink(name));
    return this.#links.get(name);
  }

  /** @throws Error if the packets cannot be sent. */
  send(kind: 'announcement' | 'probe', { interface: name, address }: PlacedAddress): void {
    const link = this.link(name);
    if (link === undefined) return;
    const claim = { ...link, address: bytesOf(address) };
    const hardware = destination(claim, link.broadcast, kind === 'probe');
    const to = { interface: link.index, protocol: protocolOf(claim.address), hardware };
    const from = kind === 'probe' && claim.address.length === 16 ? this.#linkLocalOf(name) : undefined;
    for (const packet of kind === 'probe' ? [question(claim, from)] : announcements(claim))
      this.#sockets.send(packet, to);
  }

  #linkLocalOf(name: string): Uint8Array | undefined {
    const found = (this.#interfaces ??= networkInterfaces())[name]?.find(({ address }) => address.startsWith('fe80:'));
    return found && bytesOf(found.address);
  }
}

function readLink(name: string): Link | undefined {
  const read = (what: string): string => readFileSync(`/sys/class/net/${name}/${what}`, 'utf8').trim();
  const bytes = (what: string): Uint8Array => Buffer.from(read(what).replaceAll(':', ''), 'hex');
  const linkType = Number(read('type'));
  if (linkType !== ethernet && linkType !== infiniband) return undefined;
  return {
    hardware: bytes('address'),
    linkType,
    isRouter: textOrEmpty(`/proc/sys/net/ipv6/conf/${name}/forwarding`).trim() === '1',
    index: Number(read('ifindex')),
    broadcast: bytes('broadcast'),
  };
}
