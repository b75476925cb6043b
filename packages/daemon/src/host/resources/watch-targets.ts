/** Lists this machine's addresses and mounts, and matches them against a resource's parameters. */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { canonicalIp } from '@systole/kernel';

export interface WatchTarget {
  readonly kind: 'address' | 'mount';
  /** The address or mount point. */
  readonly name: string;
  /** The message to report when it disappears. */
  readonly loss: string;
}

export function presentTargets(kinds: ReadonlySet<WatchTarget['kind']>): readonly WatchTarget[] {
  return [...(kinds.has('address') ? addresses() : []), ...(kinds.has('mount') ? mounts() : [])];
}

/** The addresses of interfaces that are up. */
const addresses = (): readonly WatchTarget[] =>
  Object.entries(networkInterfaces()).flatMap(([link, found = []]) =>
    found.map(({ address }) => ({
      kind: 'address' as const,
      name: address,
      loss: `address ${address} is gone from ${link}, or ${link} is down`,
    })),
  );

function mounts(): readonly WatchTarget[] {
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  return lines.flatMap((line) => {
    const directory = line.split(' ')[4];
    if (directory === undefined) return [];
    const name = directory.replaceAll(/\\(\d{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    return [{ kind: 'mount' as const, name, loss: `nothing is mounted on ${name} any more` }];
  });
}

/** Normalizes a parameter value, which may have a prefix length, a different IPv6 notation or a trailing slash. */
const nameIn = (value: string): string => {
  if (value.startsWith('/')) return value.replace(/(?<=.)\/+$/, '');
  return canonicalIp(value.replace(/\/\d+$/, ''));
};

/** The entries of a list of addresses, each of which may be followed by `@INTERFACE`. */
const addressesIn = (value: string): readonly string[] =>
  value.split(/\s+/).flatMap((entry) => /^[\da-f.:]+(?=$|[/@])/i.exec(entry)?.[0] ?? []);

/** The present targets that match one of the values. */
export function matchingTargets(values: readonly string[], present: readonly WatchTarget[]): readonly WatchTarget[] {
  const named = new Set([...values, ...values.flatMap(addressesIn)].map(nameIn));
  // Deduplicate: a directory can have several mounts, and an address can be on several interfaces.
  return [...new Map(present.filter(({ name }) => named.has(name)).map((target) => [target.name, target])).values()];
}
