/** Sends ARP and neighbour discovery packets, and reads what they need to know about this machine's interfaces. */
import { readdirSync, readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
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
  readonly #floating: ReadonlySet<string>;
  #interfaces: ReturnType<typeof networkInterfaces> | undefined;
  #addresses: ReadonlySet<string> | undefined;

  /** `floating` lists the addresses that must not be the sender of a request, because another host may have them too. */
  constructor(sockets: PacketSockets, floating: ReadonlySet<string> = new Set()) {
    this.#sockets = sockets;
    this.#floating = floating;
  }

  /** Whether the address is on an interface that is up. */
  has(address: string): boolean {
    this.#addresses ??= new Set(
      Object.values((this.#interfaces ??= networkInterfaces()))
        .flatMap((addresses) => addresses ?? [])
        .map((one) => hex(bytesOf(one.address))),
    );
    return this.#addresses.has(hex(bytesOf(address)));
  }

  /** An interface answers ARP for all of its host's addresses, even if it has none itself. */
  isOwnHardware(hardware: string): boolean {
    return ownHardware().has(hardware);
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

  /** Like the following methods, @throws Error if the packets cannot be sent. */
  announce(placed: PlacedAddress): void {
    this.#send(placed, false, announcements);
  }

  /** Asks who has the address. For IPv4, that is an ARP probe (RFC 5227), whose sender is 0.0.0.0. */
  probe(placed: PlacedAddress, priority?: number): void {
    const from = isIPv6(placed.address) ? this.#senderFor(placed) : undefined;
    this.#send(placed, true, (claim) => [question(claim, from, priority)]);
  }

  /** Asks as the kernel would, from the interface's own address. Anti-spoofing filters pass that, and may drop a probe. */
  resolve(placed: PlacedAddress, priority?: number): void {
    this.#send(placed, true, (claim) => [question(claim, this.#senderFor(placed), priority)]);
  }

  #send(
    { interface: name, address }: PlacedAddress,
    isQuestion: boolean,
    build: (claim: Claim) => readonly Uint8Array[],
  ): void {
    const link = this.link(name);
    if (link === undefined) return;
    const claim = { ...link, address: bytesOf(address) };
    const hardware = destination(claim, link.broadcast, isQuestion);
    const to = { interface: link.index, protocol: protocolOf(claim.address), hardware };
    for (const packet of build(claim)) this.#sockets.send(packet, to);
  }

  #senderFor({ interface: name, address: target }: PlacedAddress): Uint8Array | undefined {
    const found = (this.#interfaces ??= networkInterfaces())[name]?.find(({ address, family }) =>
      isIPv6(target) ? address.startsWith('fe80:') : family === 'IPv4' && !this.#floating.has(address),
    );
    return found && bytesOf(found.address);
  }
}

/** A host with many containers has hundreds of interfaces, so their hardware addresses are not read for every packet. */
const ownHardwareValidMs = 2000;
let knownHardware: { readonly at: number; readonly all: ReadonlySet<string> } | undefined;

function ownHardware(): ReadonlySet<string> {
  if (knownHardware === undefined || performance.now() - knownHardware.at > ownHardwareValidMs) {
    const read = (name: string): string | undefined =>
      ignoringCodes(['ENOENT', 'ENOTDIR', 'EINVAL', 'ENODEV'], () =>
        readFileSync(`/sys/class/net/${name}/address`, 'utf8'),
      );
    const all = new Set(readdirSync('/sys/class/net').flatMap((name) => read(name)?.trim() ?? []));
    knownHardware = { at: performance.now(), all };
  }
  return knownHardware.all;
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
