/** Where a service accepts clients: the ports of its health checks, and whether its sockets would answer on an address. */
import { canonicalIp } from '@systole/kernel';
import type { Configuration } from '../model/configuration.ts';
import { unconditionalValues } from '../options/read.ts';
import { healthChecks } from './health-checks.ts';
import type { ServiceParts } from './services.ts';

/** A listening TCP socket, or an unconnected UDP socket. */
export interface ServiceSocket {
  readonly protocol: 'tcp' | 'udp';
  /** As `ss` prints it: `*` for all addresses, `0.0.0.0` or `[::]` for those of one family. */
  readonly address: string;
  readonly port: number;
}

/**
 * How sockets relate to an address. They answer on it with `wildcard` or `address`. With `elsewhere`, they are bound to other
 * addresses of the machine.
 */
export type Binding = 'wildcard' | 'address' | 'elsewhere' | 'loopback';

export const isLoopback = (host: string): boolean => /^(?:localhost$|127\.|\[::1\]$|\[::ffff:127\.)/.test(host);

/** The host part of a URL, which has one spelling for each IPv6 address. An IPv4-mapped address becomes IPv4. */
export function canonicalHost(address: string): string {
  const bare = address.replace(/^\[|\]$/g, '').replace(/^::ffff:(?=\d+\.)/i, '');
  return bare.includes(':') ? `[${canonicalIp(bare)}]` : bare;
}

/** Undefined if there are no sockets. */
export function bindingOf(sockets: readonly ServiceSocket[], address: string): Binding | undefined {
  const host = canonicalHost(address);
  const bound = new Set(sockets.map((one) => canonicalHost(one.address)));
  if (bound.has('*') || bound.has(host.startsWith('[') ? '[::]' : '0.0.0.0')) return 'wildcard';
  if (bound.has(host)) return 'address';
  if (bound.size === 0) return undefined;
  return bound.values().every(isLoopback) ? 'loopback' : 'elsewhere';
}

export const answersOn = (sockets: readonly ServiceSocket[], address: string): boolean =>
  ['wildcard', 'address'].includes(bindingOf(sockets, address) ?? '');

const describedMax = 4;

/** `127.0.0.1:53, 10.0.0.1:53`. */
export function describeSockets(sockets: readonly ServiceSocket[]): string {
  const names = [...new Set(sockets.map(({ address, port }) => `${address}:${port}`))].toSorted();
  const more = names.length > describedMax ? ` and ${names.length - describedMax} more` : '';
  return names.slice(0, describedMax).join(', ') + more;
}

export function describeWildcards(addresses: readonly string[]): string {
  return [...new Set(addresses.map((address) => (address.includes(':') ? '[::]' : '0.0.0.0')))].join(' and ');
}

/** The port of a health check that connects to the service's own node. */
export function checkedPort(check: string, addresses: readonly string[]): number | undefined {
  const { hostname = '', port = '', protocol = '' } = URL.parse(check.trim().split(/\s/, 1)[0] ?? '') ?? {};
  const isOwn = isLoopback(hostname) || addresses.includes(hostname.replace(/^\[|\]$/g, ''));
  return isOwn && /^(?:https?|tcp):$/.test(protocol) ? Number(port || (protocol === 'https:' ? 443 : 80)) : undefined;
}

const checksByConfiguration = new WeakMap<Configuration, ReadonlyMap<string, string>>();

/** The health checks of a service that connect to one of its own ports. */
export function portChecks(
  configuration: Configuration,
  { servers, addresses }: Pick<ServiceParts, 'servers' | 'addresses'>,
): readonly { readonly port: number; readonly check: string }[] {
  const checks =
    checksByConfiguration.get(configuration) ??
    healthChecks(configuration, (sets) => unconditionalValues(sets).get('health-check'));
  checksByConfiguration.set(configuration, checks);
  const ips = addresses.map(({ ip }) => ip);
  return servers.flatMap((id) => {
    const check = checks.get(id) ?? '';
    const port = checkedPort(check, ips);
    return port === undefined ? [] : { port, check };
  });
}

export const checkedPorts = (
  configuration: Configuration,
  service: Pick<ServiceParts, 'servers' | 'addresses'>,
): readonly number[] => portChecks(configuration, service).map(({ port }) => port);
