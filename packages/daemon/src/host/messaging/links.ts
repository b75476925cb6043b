/** Converts the links in the configuration file to the settings of messaging and of the sockets. */
import { isIP, isIPv6 } from 'node:net';
import type { LinkConfiguration } from '@systole/messaging';
import { addressOf, type HostAndPort } from '../../configuration/address.ts';
import type { DaemonConfiguration, LinkSettings } from '../../configuration/configuration.ts';
import { defined, nodeIdOf } from '@systole/kernel';
import { localAddress } from './link-monitor.ts';
import type { LinkSockets } from './udp.ts';

/** Prepares all links. */
export function preparedLinks({
  links,
  nodes,
  node,
  isOverCorosync,
}: Pick<DaemonConfiguration, 'links' | 'nodes' | 'node' | 'isOverCorosync'>): {
  readonly sockets: readonly LinkSockets[];
  readonly links: readonly LinkConfiguration[];
} {
  if (isOverCorosync) return { sockets: [], links: [overCorosync] };
  const others = nodes.filter((name) => name !== node);
  const prepared = links.map((settings) => {
    const { sockets, messaging } = prepareLink(settings);
    const peers = matchPeers(peerAddresses(settings), others, [node, messaging.host]);
    return { sockets, link: peers.length === 0 ? messaging : { ...messaging, peers } };
  });
  return { sockets: prepared.map(({ sockets }) => sockets), links: prepared.map(({ link }) => link) };
}

/**
 * Assigns the configured addresses to the other nodes: by name if the host is named after a node, and otherwise by
 * position. A list that is shared by all nodes also has an entry for this one, which `own` identifies.
 */
function matchPeers(
  addresses: readonly HostAndPort[],
  others: readonly string[],
  own: readonly (string | undefined)[],
): NonNullable<LinkConfiguration['peers']> {
  const isNamed = ({ host }: HostAndPort, name: string | undefined): boolean =>
    host === name || (isIP(host) === 0 && host.split('.')[0] === name);
  const foreign = addresses.filter((address) => !own.some((name) => isNamed(address, name)));
  // Nodes on one machine differ only in their ports.
  const candidates = foreign.length < others.length ? addresses : foreign;
  const named = others.map((name) => candidates.find((address) => isNamed(address, name)));
  const unnamed = candidates.filter((address) => !named.includes(address));
  return others.flatMap((name, index) => {
    const address = named[index] ?? unnamed.shift();
    return address === undefined ? [] : [{ node: nodeIdOf(name), address }];
  });
}

/** Corosync fragments large messages itself, and fewer large datagrams are cheaper than many small ones. */
const overCorosync: LinkConfiguration = { id: 0, mode: 'multicast', priority: 0, mtu: 16_384, family: 4 };

function prepareLink(settings: LinkSettings): { readonly sockets: LinkSockets; readonly messaging: LinkConfiguration } {
  const { id: link, address = '', interface: device, port, ttl, isLoopback, multicast, mode, priority, mtu } = settings;
  const [peer = ''] = settings.peers;
  const sockets: LinkSockets = {
    link,
    address,
    port,
    ttl,
    isLoopback,
    ...defined({ interface: device, group: multicast }),
  };
  const host = localAddress(sockets) ?? address;
  return {
    sockets,
    messaging: {
      id: link,
      mode: multicast === undefined ? 'unicast' : mode,
      priority,
      mtu,
      family: isIPv6(multicast ?? (address === '' ? addressOf(peer, port).host : address)) ? 6 : 4,
      ...(host === '' ? {} : { host }),
      ...(isLoopback ? {} : { port }),
      ...(settings.formerPeers === undefined
        ? {}
        : { formerPeers: settings.formerPeers.map((one) => addressOf(one, port)) }),
      ...defined({ group: multicast }),
    },
  };
}

/**
 * Peers are configured by address, and their identity is learned when they reply. Until then, each address is tried for
 * every node.
 */
const peerAddresses = ({ peers, port }: LinkSettings): readonly HostAndPort[] =>
  peers.map((peer) => addressOf(peer, port));
