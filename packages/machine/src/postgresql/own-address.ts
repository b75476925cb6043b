/** Matches the addresses in `pg_hba.conf` against this machine, as the primary sees it. */
import { hostname, networkInterfaces } from 'node:os';
import { subnetContains } from '@systole/services/definition/subnet';
import type { LocalServer } from './local-server.ts';

const shortName = (name: string): string | undefined => name.toLowerCase().split('.')[0];

/** A standby connects from its address in the network of the floating IP address. */
function matchingSelf({ address: floating }: LocalServer): (network: string) => boolean {
  const addresses = Object.values(networkInterfaces())
    .flatMap((all) => all ?? [])
    .filter(({ address, cidr }) => address !== floating && subnetContains(cidr ?? '', floating));
  return (network) =>
    shortName(network) === shortName(hostname()) || addresses.some(({ address }) => subnetContains(network, address));
}

/** What the rules of `pg_hba.conf` must know about this node's server. */
export const accessOf = (server: LocalServer) => ({
  includesSelf: matchingSelf(server),
  superuser: server.owner,
  isTlsRequired: server.isTlsRequired,
});
