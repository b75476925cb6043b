/** Matches the addresses in `pg_hba.conf` against this machine, as the primary sees it. */
import { hostname, networkInterfaces } from 'node:os';
import { subnetContains } from '@systole/services/definition/subnet';
import type { LocalServer } from './local-server.ts';

const shortName = (name: string): string | undefined => name.toLowerCase().split('.')[0];

/** A standby connects from its address in the network of the floating IP address. */
export function matchingSelf({ address: floating }: LocalServer): (network: string) => boolean {
  const addresses = Object.values(networkInterfaces())
    .flatMap((all) => all ?? [])
    .filter(({ address, cidr }) => address !== floating && subnetContains(cidr ?? '', floating));
  return (network) =>
    shortName(network) === shortName(hostname()) || addresses.some(({ address }) => subnetContains(network, address));
}
