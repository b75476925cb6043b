/** A standby connects to its primary by IP address, but the replication core knows only node names. This translates between them. */
import type { Instance } from './instance.ts';

const markOf = (host: string): string => `node-at.${host}`;

/** The address at which this server is to replicate from a node. Call it before the server is reconfigured. */
export async function upstreamAddress({ cluster, marks }: Instance, node: string): Promise<string> {
  const address = await cluster.addressOf(node);
  if (address !== node) marks.set(markOf(address), node);
  return address;
}

/** The node behind the host that the server reports as its source, even if that node's address has changed since. It needs no daemon. */
export const upstreamNode = ({ marks }: Pick<Instance, 'marks'>, host: string): string =>
  (host.includes('/') ? undefined : marks.get(markOf(host))) ?? host;
