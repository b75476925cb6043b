/** Reads the state of network interfaces and the main routing table from the kernel. */
import { closeSync, existsSync, openSync, readFileSync, readSync } from 'node:fs';
import { isIP } from 'node:net';
import { endianness } from 'node:os';
import { subnetContains } from '@systole/services/definition/subnet';
import type { LinkProblem } from '@systole/cib';
import { ignoringCodes } from '@systole/kernel';

export interface Route {
  readonly interface: string;
  /** The destination is on the link itself, not behind a gateway. */
  readonly isDirect: boolean;
}

export interface KernelLinks {
  readonly problemOf: (name: string) => LinkProblem | undefined;
  readonly routeTo: (address: string) => Route | undefined;
}

/** Returns an empty string for a file that is absent, or that the kernel refuses to read for an interface that is down. */
function read(path: string): string {
  return ignoringCodes(['ENOENT', 'EINVAL', 'ENODEV'], () => readFileSync(path, 'utf8').trim()) ?? '';
}

function problemOf(name: string): LinkProblem | undefined {
  const carrier = read(`/sys/class/net/${name}/carrier`);
  if (carrier === '1') return undefined;
  if (carrier === '0') return { kind: 'no-carrier', interface: name };
  return { kind: existsSync(`/sys/class/net/${name}`) ? 'down' : 'missing', interface: name };
}

interface TableRow extends Route {
  readonly gateway: string;
  readonly network: string;
  readonly prefix: number;
  readonly metric: number;
}

/** A router may have a million routes, and gateways are looked up regularly. */
const gatewayTableBytesMax = 64 * 1024;

/** The whole lines at the beginning of a table, which the kernel returns a page at a time. */
function readBeginning(path: string): string {
  const fd = ignoringCodes(['ENOENT'], () => openSync(path, 'r'));
  if (fd === undefined) return '';
  try {
    const room = Buffer.allocUnsafe(gatewayTableBytesMax);
    let length = 0;
    for (let count = 1; count > 0 && length < room.length; length += count) count = readSync(fd, room.subarray(length));
    const text = room.toString('utf8', 0, length);
    return text.slice(0, Math.max(0, text.lastIndexOf('\n')));
  } finally {
    closeSync(fd);
  }
}

const rowsOf = (table: string): readonly (readonly string[])[] =>
  table.split('\n').map((line) => line.trim().split(/\s+/u));

function ipv4Routes(readTable = read): readonly TableRow[] {
  const bytes = (hex: string): readonly number[] => {
    const stored = [...Buffer.from(hex, 'hex')];
    return endianness() === 'LE' ? stored.toReversed() : stored;
  };
  return rowsOf(readTable('/proc/net/route'))
    .slice(1)
    .map(([name = '', network = '', gateway = '', , , , metric, mask = '']) => ({
      interface: name,
      isDirect: /^0+$/u.test(gateway),
      gateway: bytes(gateway).join('.'),
      network: bytes(network).join('.'),
      prefix: Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length,
      metric: Number(metric),
    }));
}

const ipv6Routes = (readTable = read): readonly TableRow[] =>
  rowsOf(readTable('/proc/net/ipv6_route')).map(
    ([network = '', prefix = '', , , gateway = '', metric = '', , , , name = '']) => ({
      interface: name,
      isDirect: /^0+$/u.test(gateway),
      gateway: gateway.replaceAll(/.{4}(?=.)/gu, '$&:'),
      network: network.replaceAll(/.{4}(?=.)/gu, '$&:'),
      prefix: Number.parseInt(prefix, 16),
      metric: Number.parseInt(metric, 16),
    }),
  );

function routeTo(address: string): Route | undefined {
  if (isIP(address) === 0) return undefined;
  return (isIP(address) === 4 ? ipv4Routes() : ipv6Routes())
    .filter((row) => !['', 'lo', '*'].includes(row.interface))
    .toSorted((a, b) => b.prefix - a.prefix || a.metric - b.metric)
    .find(({ network, prefix }) => subnetContains(`${network}/${prefix}`, address));
}

/** The next hops of all routes. Those of default routes come first. */
export const gateways = (): readonly { readonly gateway: string; readonly interface: string }[] =>
  [...ipv4Routes(readBeginning), ...ipv6Routes(readBeginning)]
    .filter(({ isDirect, gateway }) => !isDirect && isIP(gateway) !== 0)
    .toSorted((a, b) => a.prefix - b.prefix || a.metric - b.metric);

export const kernelLinks: KernelLinks = { problemOf, routeTo };
