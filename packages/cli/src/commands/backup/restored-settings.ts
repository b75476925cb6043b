/** Adapts the configuration file in a backup to the machine that it is restored on. */
import { isIP } from 'node:net';
import { subnetContains } from '@systole/services/definition/subnet';
import { isMap, isSeq, parseDocument, visit, type YAMLMap } from 'yaml';
import { UsageError } from '../../shell/failure.ts';
import type { Backup } from './archive.ts';

export interface RestoreTarget {
  readonly node: string;
  readonly directory: string;
  /** This machine's addresses, as `ADDRESS/PREFIX`. */
  readonly local: readonly string[];
  /** From `--address`: one per link. */
  readonly addresses: readonly string[];
  /** From `--peers`: all nodes' addresses, for each unicast link in turn. */
  readonly peers: readonly (readonly string[])[];
}

const addressOf = (cidr: string): string => cidr.replace(/\/\d+$/, '');

/** The local address that is one of the link's known addresses or, with multicast, the only one in the same subnet. */
function guessAddress(known: readonly string[], isUnicast: boolean, local: readonly string[]): string | undefined {
  const listed = known.find((address) => local.some((cidr) => addressOf(cidr) === address));
  if (listed !== undefined || isUnicast) return listed;
  const near = local.filter((cidr) => known.some((address) => subnetContains(cidr, address)));
  return near.length === 1 ? near.map(addressOf)[0] : undefined;
}

const usePeers =
  '  If the addresses have changed, list all of them, in the order of the nodes, with one --peers for each unicast link';

/** @throws UsageError unless the list has one address per node, with this machine's in its node's position. */
function checkPeers(peers: readonly string[], nodes: readonly string[], { node, local }: RestoreTarget): void {
  const own = peers[nodes.indexOf(node)] ?? '';
  const isOwn = isIP(own) === 0 || local.map(addressOf).includes(own);
  if (nodes.length === 0 || (peers.length === nodes.length && isOwn)) return;
  throw new UsageError(
    peers.length === nodes.length
      ? `--peers gives ${node} the address ${own}, which is not an address of this machine`
      : `--peers needs ${nodes.length} addresses, found ${peers.length}`,
    `  List the addresses of ${nodes.join(', ')}, in this order`,
  );
}

function adaptLink(link: YAMLMap, index: number, target: RestoreTarget, replaced: readonly string[] | undefined): void {
  const written = link.toJSON() as { readonly address?: string; readonly peers?: readonly string[] };
  const all = replaced ?? [...(written.address === undefined ? [] : [written.address]), ...(written.peers ?? [])];
  const given = target.addresses[index];
  if (given === undefined && written.address === undefined && replaced === undefined) return; // bound to an interface
  const address = given ?? guessAddress(all, written.peers !== undefined, target.local);
  const local = target.local.map(addressOf);
  const needsPeers = written.peers !== undefined && all.every((one) => isIP(one) !== 0);
  const useAddress = `  Use --address with one of: ${local.join(', ')}`;
  if (address === undefined)
    throw new UsageError(
      `cannot tell this machine's address on link ${index}; it has none of ${all.join(', ')}`,
      needsPeers ? usePeers : useAddress,
    );
  if (!local.includes(address)) throw new UsageError(`${address} is not an address of this machine`, useAddress);
  if (needsPeers && !all.includes(address))
    throw new UsageError(`${address} is not one of the nodes' addresses (${all.join(', ')})`, usePeers);
  link.delete('interface');
  link.set('address', address);
  if (written.peers !== undefined)
    link.set(
      'peers',
      all.filter((one) => one !== address),
    );
}

/** @throws UsageError if the options do not determine this machine's addresses. */
export function restoredSettings(backup: Backup, target: RestoreTarget): string {
  const document = parseDocument(backup.settings);
  document.set('node', target.node);
  const links = document.get('links');
  const list = isSeq(links) ? links.items.filter((one) => isMap(one)) : [];
  if (target.addresses.length > list.length)
    throw new UsageError(`expected one address per link (${list.length}), found ${target.addresses.length}`);
  const unicast = list.filter((link) => link.has('peers'));
  if (target.peers.length > unicast.length)
    throw new UsageError(
      `expected at most one --peers per unicast link (${unicast.length}), found ${target.peers.length}`,
    );
  const { nodes = [], former_peers: formerPeers = {} } = document.toJS() as {
    readonly former_peers?: Record<number, readonly string[]>;
    readonly nodes?: readonly string[];
  };
  for (const peers of target.peers) checkPeers(peers, nodes, target);
  for (const [index, link] of list.entries()) {
    // Keep the addresses in the order of the nodes, which `cluster remove` relies on.
    const {
      id = index,
      address,
      peers,
    } = link.toJSON() as { readonly id?: number; readonly address?: string; readonly peers?: readonly string[] };
    const at = Math.max(0, nodes.indexOf(backup.node));
    if (address !== undefined && peers !== undefined) {
      const [first, ...others] = peers.toSpliced(at, 0, address);
      link.set('address', first);
      link.set('peers', others);
    }
    const replaced = target.peers[unicast.indexOf(link)];
    adaptLink(link, index, target, replaced);
    if (replaced === undefined) continue;
    const known = new Set([formerPeers[id], address, peers].flatMap((one) => one ?? []));
    formerPeers[id] = [...known].filter((one) => !replaced.includes(one));
  }
  if (Object.values(formerPeers).flat().length > 0) document.set('former_peers', formerPeers);
  else document.delete('former_peers');
  visit(document, {
    Scalar: (_, scalar) => {
      if (typeof scalar.value === 'string' && scalar.value.startsWith(`${backup.directory}/`))
        scalar.value = target.directory + scalar.value.slice(backup.directory.length);
    },
  });
  return document.toString({ flowCollectionPadding: false, lineWidth: 0 });
}

/** Whether the options agree with a node's configuration file, as they do when the command that wrote it is repeated. */
export function describesNode(
  settings: string,
  given: { readonly node?: string; readonly address?: string; readonly peers?: readonly string[] },
): boolean {
  const { node, links = [] } = parseDocument(settings).toJS() as {
    readonly node?: string;
    readonly links?: readonly { readonly address?: string; readonly peers?: readonly string[] }[];
  };
  const unicast = links.filter(({ peers }) => peers !== undefined);
  return (
    (given.node ?? node) === node &&
    (given.address?.split(',') ?? []).every((address, index) => links[index]?.address === address) &&
    (given.peers ?? []).every((list, index) =>
      list.split(',').every((one) => unicast[index]?.address === one || unicast[index]?.peers?.includes(one) === true),
    )
  );
}
