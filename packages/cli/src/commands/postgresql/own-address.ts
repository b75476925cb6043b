/** Matches the addresses in `pg_hba.conf` against this machine, as the primary sees it. */
import { BlockList, isIP, isIPv6 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import type { LocalServer } from './local-server.ts';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv6(address) ? 'ipv6' : 'ipv4');

function contains(network: string, address: string): boolean {
  const [base = '', prefix] = network.split('/');
  if (isIP(base) === 0 || !(Number(prefix) <= (isIPv6(base) ? 128 : 32))) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(prefix), familyOf(base));
  return list.check(address, familyOf(address));
}

const shortName = (name: string): string | undefined => name.toLowerCase().split('.')[0];

/** A standby connects from its address in the network of the floating IP address. */
export function matchingSelf({ address: floating }: LocalServer): (network: string) => boolean {
  const addresses = Object.values(networkInterfaces())
    .flatMap((all) => all ?? [])
    .filter(({ address, cidr }) => address !== floating && contains(cidr ?? '', floating));
  return (network) =>
    shortName(network) === shortName(hostname()) || addresses.some(({ address }) => contains(network, address));
}
