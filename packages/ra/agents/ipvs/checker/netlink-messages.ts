/** Encodes ipvsadm's commands for real servers as the generic netlink messages of <linux/ip_vs.h>, in little-endian order. */
import { isIPv4, isIPv6 } from 'node:net';
import { kernelAddress } from './kernel-names.ts';

/** The size of struct nlmsghdr and struct genlmsghdr. */
const headerBytes = 20;
const controller = { family: 16, getFamily: 3, familyId: 1, familyName: 2 } as const;
const operations: Readonly<Record<string, number>> = { a: 5, e: 6, d: 7 };
const [serviceAttribute, serverAttribute] = [1, 2];
const ofService = { family: 1, protocol: 2, address: 3, port: 4, mark: 5 } as const;
const ofServer = { address: 1, port: 2, method: 3, weight: 4, upperLimit: 5, lowerLimit: 6, family: 11 } as const;
const protocols: Readonly<Record<string, number>> = { '-t': 6, '-u': 17, '--sctp-service': 132 };
const methods: Readonly<Record<string, number>> = { m: 0, i: 2, g: 3 };
const [inet, inet6] = [2, 10];
const weightMax = 65_535;

const u16 = (value: number): readonly number[] => [value & 0xff, value >> 8];
const u32 = (value: number): readonly number[] => [...u16(value & 0xffff), ...u16(value >>> 16)];
const bigEndian16 = (value: number): readonly number[] => [value >> 8, value & 0xff];

/** The length of `value` must be even. */
const attribute = (type: number, value: readonly number[]): readonly number[] =>
  u16(4 + value.length).concat(u16(type), value, value.length % 4 === 0 ? [] : [0, 0]);

/** The sender fills in the flags and the sequence number. */
function message(family: number, operation: number, attributes: readonly number[]): Buffer {
  const bytes = Buffer.alloc(headerBytes + attributes.length);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt16LE(family, 4);
  bytes.set([operation, 1], 16);
  bytes.set(attributes, headerBytes);
  return bytes;
}

/** Asks for the number of the family "IPVS". */
export const familyRequest = (): Buffer =>
  message(controller.family, controller.getFamily, attribute(controller.familyName, [...Buffer.from('IPVS\0\0')]));

export function familyOf(reply: Buffer): number {
  let offset = headerBytes;
  while (reply.readUInt16LE(offset + 2) !== controller.familyId) offset += (reply.readUInt16LE(offset) + 3) & ~3;
  return reply.readUInt16LE(offset + 4);
}

interface Endpoint {
  readonly family: readonly number[];
  /** Always 16 bytes. */
  readonly address: readonly number[];
  readonly port: readonly number[];
}

function endpointOf(text: string): Endpoint | undefined {
  const [, host = '', digits = ''] = /^\[?([^\]]+)\]?:(\d+)$/u.exec(text) ?? [];
  if (Number(digits) > 0xffff) return undefined;
  const port = bigEndian16(Number(digits));
  if (isIPv4(host)) return { family: u16(inet), address: host.split('.').map(Number).concat(zeros(12)), port };
  if (!isIPv6(host) || /[.%]/u.test(host)) return undefined;
  const [head = [], tail = []] = host
    .split('::')
    .map((part) => (part === '' ? [] : part.split(':').flatMap((group) => bigEndian16(Number.parseInt(group, 16)))));
  return { family: u16(inet6), address: head.concat(zeros(16 - head.length - tail.length), tail), port };
}

const zeros = (length: number): readonly number[] => Array.from({ length }, () => 0);

function serviceOf(name: string): readonly number[] | undefined {
  const [flag = '', value = '', version] = name.split(' ');
  if (flag === '-f') {
    const family = attribute(ofService.family, u16(version === undefined ? inet : inet6));
    return /^\d{1,9}$/u.test(value) ? family.concat(attribute(ofService.mark, u32(Number(value)))) : undefined;
  }
  const [protocol, endpoint] = [protocols[flag], endpointOf(value)];
  if (protocol === undefined || endpoint === undefined) return undefined;
  return attribute(ofService.family, endpoint.family).concat(
    attribute(ofService.protocol, u16(protocol)),
    attribute(ofService.address, endpoint.address),
    attribute(ofService.port, endpoint.port),
  );
}

const plainCommand = /^-([aed]) (\S+ \S+(?: -6)?) -r (\S+)(?: -([gmi]))?(?: -w (\d+))?$/u;

/** Returns undefined for a command with more options than a forwarding method and a weight, such as thresholds. */
export function serverRequest(family: number, command: string): Buffer | undefined {
  const [, letter = '', name = '', written = '', method = 'g', weight = '1'] = plainCommand.exec(command) ?? [];
  const operation = operations[letter];
  if (operation === undefined || Number(weight) > weightMax) return undefined;
  const service = serviceOf(name);
  // A deletion names the server as the kernel lists it.
  const server = endpointOf(letter === 'd' ? written : kernelAddress(name, written, command));
  if (service === undefined || server === undefined) return undefined;
  const identity = attribute(ofServer.family, server.family).concat(
    attribute(ofServer.address, server.address),
    attribute(ofServer.port, server.port),
  );
  const settings =
    letter === 'd'
      ? []
      : attribute(ofServer.method, u32(methods[method] ?? 0)).concat(
          attribute(ofServer.weight, u32(Number(weight))),
          attribute(ofServer.upperLimit, u32(0)),
          attribute(ofServer.lowerLimit, u32(0)),
        );
  const attributes = attribute(serviceAttribute, service).concat(attribute(serverAttribute, identity.concat(settings)));
  return message(family, operation, attributes);
}
