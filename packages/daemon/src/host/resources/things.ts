/** Lists this machine's addresses and mounts, and matches them against a resource's parameters. */
import { readFileSync } from 'node:fs';
import { isIPv6, SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';

export interface Thing {
  readonly kind: 'address' | 'mount';
  /** The address or mount point. */
  readonly name: string;
  /** The message to report when it disappears. */
  readonly loss: string;
}

export function presentThings(kinds: ReadonlySet<Thing['kind']>): readonly Thing[] {
  return [...(kinds.has('address') ? addresses() : []), ...(kinds.has('mount') ? mounts() : [])];
}

/** The addresses of interfaces that are up. */
const addresses = (): readonly Thing[] =>
  Object.entries(networkInterfaces()).flatMap(([link, found = []]) =>
    found.map(({ address }) => ({
      kind: 'address' as const,
      name: address,
      loss: `address ${address} is gone from ${link}, or ${link} is down`,
    })),
  );

function mounts(): readonly Thing[] {
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  return lines.flatMap((line) => {
    const folder = line.split(' ')[4];
    if (folder === undefined) return [];
    const name = folder.replaceAll(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
    return [{ kind: 'mount' as const, name, loss: `nothing is mounted on ${name} any more` }];
  });
}

/** Normalizes a parameter value, which may have a prefix length, a different IPv6 notation or a trailing slash. */
const nameIn = (value: string): string => {
  if (value.startsWith('/')) return value.replace(/(?<=.)\/+$/, '');
  const address = value.replace(/\/\d+$/, '');
  return isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address;
};

/** The present targets that match one of the values. */
export function thingsNamed(values: readonly string[], present: readonly Thing[]): readonly Thing[] {
  const named = new Set(values.map(nameIn));
  // Deduplicate: a directory can have several mounts, and an address can be on several interfaces.
  return [...new Map(present.filter(({ name }) => named.has(name)).map((thing) => [thing.name, thing])).values()];
}
