/**
 * Builds and parses the packets that map IP addresses to hardware addresses: ARP for IPv4 (RFC 826, 5227) and neighbour
 * discovery for IPv6 (RFC 4861, 4862). The kernel adds the link-layer header.
 */
import { isIP } from 'node:net';
import type { FilterStep } from '@systole/linux/native/packet-socket';
import { checksum } from '@systole/linux/native/ping-socket';
import type { AddressClaim } from '@systole/node';

/** The address that a packet announces or probes. */
export interface Claim {
  /** 4 or 16 bytes. */
  readonly address: Uint8Array;
  /** The interface's hardware address: 6 bytes on Ethernet, 20 on InfiniBand. */
  readonly hardware: Uint8Array;
  /** The link type (ARPHRD_…). */
  readonly linkType: number;
  /** Whether this host forwards IPv6. Without the router flag, neighbours would stop using it as a router. */
  readonly isRouter: boolean;
}

export const ethernet = 1;
export const infiniband = 32;

const arp = 0x0806;
const ipv4 = 0x0800;
const ipv6 = 0x86dd;
const request = 1;
const reply = 2;
const icmp = 58;
const solicitation = 135;
const advertisement = 136;
const solicited = 0x40;
const overrides = 0x20;
const sourceHardware = 1;
const targetHardware = 2;
const nonce = 14;
/** Marks a priority. The first byte is that of a locally administered unicast address. */
const priorityMark = [0x02, 0x53, 0x59, 0x01];

export const protocolOf = (address: Uint8Array): number => (address.length === 4 ? arp : ipv6);

/** Converts an IP address to bytes. Returns undefined if it is invalid. */
export function addressBytes(text: string): Uint8Array | undefined {
  const family = isIP(text);
  if (family === 0 || text.includes('%')) return undefined;
  if (family === 4) return Uint8Array.from(text.split('.').map(Number));
  // The last 32 bits may be written in IPv4 notation.
  const plain = text.replace(/(\d+)\.(\d+)\.(\d+)\.(\d+)$/u, (_, ...parts: readonly string[]) => {
    const [a = 0, b = 0, c = 0, d = 0] = parts.slice(0, 4).map(Number);
    return `${((a << 8) | b).toString(16)}:${((c << 8) | d).toString(16)}`;
  });
  const groups = (part: string): readonly number[] =>
    part === '' ? [] : part.split(':').map((group) => Number.parseInt(group, 16));
  const [head = '', tail = ''] = plain.split('::');
  const [first, last] = [groups(head), groups(tail)];
  const all = [...first, ...Array.from({ length: 8 - first.length - last.length }, () => 0), ...last];
  return Uint8Array.from(all.flatMap((group) => [group >>> 8, group & 0xff]));
}

/**
 * For IPv4, a gratuitous ARP request and a reply, because some neighbours accept only one of them. For IPv6, an
 * advertisement with the override flag.
 */
export function announcements(claim: Claim): readonly Uint8Array[] {
  if (claim.address.length === 16) return [neighbourAdvertisement(claim)];
  return [
    arpPacket(claim, request, claim.address, new Uint8Array(claim.hardware.length)),
    arpPacket(claim, reply, claim.address, claim.hardware),
  ];
}

/**
 * Asks who has the address, without changing any neighbour's entry for it. For IPv6 it comes from a link-local address,
 * because the answer to a solicitation without a sender cannot be told from an announcement.
 *
 * A priority travels in a field that kernels ignore: the target hardware address, or a nonce option (RFC 3971).
 */
export function question(claim: Claim, from?: Uint8Array, priority?: number): Uint8Array {
  const marked = priority === undefined ? [] : [...priorityMark, priority >>> 8, priority & 0xff];
  if (claim.address.length === 16) return neighbourSolicitation(claim, from ?? linkLocalOf(claim.hardware), marked);
  const target = new Uint8Array(claim.hardware.length);
  target.set(marked);
  return arpPacket(claim, request, from ?? new Uint8Array(4), target);
}

const priorityIn = (field: Uint8Array): number | undefined =>
  field.length >= 6 && priorityMark.every((byte, index) => field[index] === byte)
    ? Buffer.from(field).readUint16BE(priorityMark.length)
    : undefined;

/** The link-layer destination of a packet: broadcast, or the appropriate IPv6 multicast group. */
export function destination({ address, linkType }: Claim, broadcast: Uint8Array, isQuestion: boolean): Uint8Array {
  if (address.length === 4 || linkType !== ethernet) return broadcast;
  return Uint8Array.from([0x33, 0x33, ...(isQuestion ? solicitedNode(address) : allNodes).slice(12)]);
}

function arpPacket(claim: Claim, operation: number, sender: Uint8Array, target: Uint8Array): Uint8Array {
  const { address, hardware, linkType } = claim;
  const head = new DataView(new ArrayBuffer(8));
  head.setUint16(0, linkType);
  head.setUint16(2, ipv4);
  head.setUint8(4, hardware.length);
  head.setUint8(5, address.length);
  head.setUint16(6, operation);
  return Uint8Array.from([...new Uint8Array(head.buffer), ...hardware, ...sender, ...target, ...address]);
}

const allNodes = Uint8Array.from([0xff, 0x02, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
const solicitedNode = (address: Uint8Array): Uint8Array =>
  Uint8Array.from([0xff, 0x02, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, ...address.slice(13)]);

function neighbourAdvertisement({ address, hardware, isRouter }: Claim): Uint8Array {
  const router = 0x80;
  const flags = overrides | (isRouter ? router : 0);
  return icmpPacket(address, allNodes, [
    advertisement,
    0,
    0,
    0,
    flags,
    0,
    0,
    0,
    ...address,
    ...hardwareOption(targetHardware, hardware),
  ]);
}

function neighbourSolicitation({ address, hardware }: Claim, from: Uint8Array, marked: readonly number[]): Uint8Array {
  const message = [solicitation, 0, 0, 0, 0, 0, 0, 0, ...address, ...hardwareOption(sourceHardware, hardware)];
  return icmpPacket(from, solicitedNode(address), marked.length === 0 ? message : [...message, nonce, 1, ...marked]);
}

/** The link-local address that RFC 4291 derives from a hardware address. */
function linkLocalOf(hardware: Uint8Array): Uint8Array {
  const [first = 0, ...rest] = hardware.slice(-6);
  return Uint8Array.from([0xfe, 0x80, 0, 0, 0, 0, 0, 0, first ^ 2, ...rest.slice(0, 2), 0xff, 0xfe, ...rest.slice(2)]);
}

/** Options are padded to a multiple of eight bytes. */
function hardwareOption(type: number, hardware: Uint8Array): readonly number[] {
  const units = Math.ceil((2 + hardware.length) / 8);
  const option = new Uint8Array(8 * units);
  option.set([type, units]);
  // On InfiniBand, the padding comes first (RFC 4391).
  option.set(hardware, option.length - hardware.length);
  return [...option];
}

function icmpPacket(from: Uint8Array, to: Uint8Array, message: readonly number[]): Uint8Array {
  const neighboursOnly = 255; // hop limit; proves that no router has forwarded the packet
  const length = [message.length >>> 8, message.length & 0xff];
  const packet = Uint8Array.from([0x60, 0, 0, 0, ...length, icmp, neighboursOnly, ...from, ...to, ...message]);
  const summed = [...from, ...to, 0, 0, ...length, 0, 0, 0, icmp, ...message];
  new DataView(packet.buffer).setUint16(42, checksum(summed));
  return packet;
}

/** A BPF filter that passes all ARP packets, or only neighbour solicitations and advertisements for IPv6. */
export function answerFilter(protocol: number): readonly FilterStep[] {
  const loadByte = 0x30;
  const jumpIfEqual = 0x15;
  const give = 0x06;
  if (protocol === arp) return [[give, 0, 0, 0xffff]];
  return [
    [loadByte, 0, 0, 6],
    [jumpIfEqual, 0, 4, icmp],
    [loadByte, 0, 0, 40],
    [jumpIfEqual, 1, 0, solicitation],
    [jumpIfEqual, 0, 1, advertisement],
    [give, 0, 0, 0xffff],
    [give, 0, 0, 0],
  ];
}

export const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

export type ReceivedClaim = AddressClaim & {
  /** In hexadecimal. */
  readonly address: string;
  /** An IPv6 answer without the override flag, which the address's owner would set (RFC 4861, section 7.2.8). */
  readonly isByProxy: boolean;
};

/** The address that a packet claims or, with a priority, asks for, and the hardware address of its sender. */
export function claimIn(packet: Uint8Array, protocol: number): ReceivedClaim | undefined {
  const about = (
    address: Uint8Array,
    hardware: Uint8Array,
  ): Pick<ReceivedClaim, 'address' | 'hardware' | 'isByProxy'> => ({
    address: hex(address),
    hardware: hex(hardware).replaceAll(/..(?=.)/gu, '$&:'),
    isByProxy: false,
  });
  if (protocol === arp) {
    const length = packet[4] ?? 0;
    const [hardware, sender] = [packet.subarray(8, 8 + length), packet.subarray(8 + length, 12 + length)];
    const target = packet.subarray(12 + 2 * length, 16 + 2 * length);
    const priority = packet[7] === request ? priorityIn(packet.subarray(12 + length, 12 + 2 * length)) : undefined;
    if (priority !== undefined) return { ...about(target, hardware), kind: 'probe', priority };
    return { ...about(sender, hardware), kind: hex(sender) === hex(target) ? 'announcement' : 'answer' };
  }
  if (packet[6] !== icmp) return undefined;
  const options = optionsIn(packet);
  const hardware = options.get(targetHardware) ?? options.get(sourceHardware);
  if (hardware === undefined) return undefined;
  const [claim, flags] = [about(packet.subarray(48, 64), hardware), packet[44] ?? 0];
  if (packet[40] === advertisement) {
    if ((flags & solicited) === 0) return { ...claim, kind: 'announcement' };
    return { ...claim, kind: 'answer', isByProxy: (flags & overrides) === 0 };
  }
  const priority = packet[40] === solicitation ? priorityIn(options.get(nonce) ?? new Uint8Array()) : undefined;
  return priority === undefined ? undefined : { ...claim, kind: 'probe', priority };
}

/** The first six bytes of each neighbour discovery option, by type. A length of 0 is invalid, and ends the list. */
function optionsIn(packet: Uint8Array): ReadonlyMap<number | undefined, Uint8Array> {
  const options = new Map<number | undefined, Uint8Array>();
  for (let at = 64; at + 8 <= packet.length && packet[at + 1] !== 0; at += 8 * (packet[at + 1] ?? 1))
    options.set(packet[at], packet.subarray(at + 2, at + 8));
  return options;
}
