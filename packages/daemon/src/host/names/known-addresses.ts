/**
 * Answers name lookups from memory. Each thread has its own copy of the table, which the main thread's `NameResolver` keeps
 * up to date.
 */
import { lookup, type LookupOptions } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import type { AddressTable } from '@systole/node';
import type { Membership } from '@systole/status/membership';

let table: ReadonlyMap<string, readonly string[]> = new Map();

export function useAddresses(addresses: AddressTable): void {
  table = new Map(Object.entries(addresses));
}

/** The socket family for a host that gets its own socket. Host names are reached over IPv4. */
export const familyOf = (host: string): 4 | 6 => (isIP(host) === 6 ? 6 : 4);

/**
 * `host` itself if it is an IP address, otherwise its last good address of this family. Undefined if it has never
 * resolved.
 */
export const knownAddress = (host: string, family: 4 | 6): string | undefined =>
  table.get(host)?.find((address) => isIP(address) === family) ?? (isIP(host) === 0 ? undefined : host);

const resolved = <Host extends { readonly address?: string }>(host: Host): Host =>
  host.address === undefined
    ? host
    : { ...host, address: knownAddress(host.address, 4) ?? knownAddress(host.address, 6) ?? host.address };

/** Replaces the host names on the links with their last good addresses, so that an agent need not resolve them. */
export const withKnownAddresses = (membership: Membership): Membership => ({
  ...membership,
  links: membership.links.map((link) => ({ ...resolved(link), peers: link.peers.map(resolved) })),
});

/** Completes a socket's `lookup` with these addresses. Returns false if none has the requested family. */
export function answerLookup(
  addresses: readonly string[],
  { family: wanted, all }: LookupOptions,
  callback: Parameters<LookupFunction>[2],
): boolean {
  const fitting = addresses
    .map((address) => ({ address, family: isIP(address) }))
    .filter(({ family }) => (wanted !== 4 && wanted !== 6) || family === wanted);
  const [first] = fitting;
  if (first === undefined) return false;
  // Sockets expect the callback after `connect` has returned.
  queueMicrotask(() => (all === true ? callback(null, fitting) : callback(null, first.address, first.family)));
  return true;
}

/** A `lookup` for TCP connections that asks the system resolver only for names that have never resolved. */
export const lookUpKnownFirst: LookupFunction = (host, options, callback) => {
  if (!answerLookup(table.get(host) ?? [], options, callback)) lookup(host, options, callback);
};
