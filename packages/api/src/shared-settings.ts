/**
 * The cluster-wide part of the configuration file. Members replicate it to each other, and a join token carries it to a
 * new node. Values stay as the operator wrote them, so a timing profile remains a profile.
 */
import { defined } from '@systole/kernel';

type Section = Readonly<Record<string, unknown>>;

export interface FileLink extends Section {
  readonly id?: number;
  readonly address?: string;
  readonly interface?: string;
  /** The addresses of the other nodes, in the order of `nodes`. */
  readonly peers?: readonly string[];
}

/** The settings of a configuration file that can change while the daemon runs. An undefined one is absent. */
export interface FileSettings {
  readonly cluster: string;
  readonly wire_name?: string | undefined;
  readonly nodes?: readonly string[] | undefined;
  readonly messaging?: string | undefined;
  readonly links?: readonly FileLink[] | undefined;
  readonly link_mode?: string | undefined;
  readonly timing?: Section | undefined;
  readonly quorum?: Section | undefined;
}

export interface SharedLink {
  readonly id: number;
  readonly options: Section;
  /** By node name. Absent if the nodes find each other only by multicast. */
  readonly addresses?: Readonly<Record<string, string>>;
}

export interface SharedSettings {
  /** The node whose file these settings come from. */
  readonly source: string;
  readonly cluster: string;
  readonly nodes: readonly string[];
  readonly links: readonly SharedLink[];
  readonly link_mode?: string;
  readonly timing?: Section;
  readonly quorum?: Section;
}

/** A reviver for the YAML parser. In a valid file only empty sections are null, and they mean the same as absent ones. */
export const skipEmptySections = (_name: unknown, value: unknown): unknown => value ?? undefined;

/** All nodes of a file, which may omit its own. */
export const nodesOf = ({ nodes = [] }: FileSettings, self: string): readonly string[] => [
  ...new Set([...nodes, self]),
];

/** The links of a file with their numbers, which default to their positions. */
export const numberedLinks = ({ links = [] }: FileSettings): readonly (FileLink & { readonly id: number })[] =>
  links.map((link, index) => ({ ...link, id: link.id ?? index }));

/** The peer addresses of one of the file's links, by node name. */
export function peersOf(file: FileSettings, self: string, link: FileLink): Readonly<Record<string, string>> {
  const others = nodesOf(file, self).filter((node) => node !== self);
  return Object.fromEntries(others.flatMap((node, index) => (link.peers?.[index] ? [[node, link.peers[index]]] : [])));
}

/** The `peers` list for these nodes. Addresses are matched to nodes by position, so it ends at the first unknown one. */
export function peerList(others: readonly string[], addresses: Readonly<Record<string, string>>): readonly string[] {
  const gap = others.findIndex((node) => !Object.hasOwn(addresses, node));
  return others.slice(0, gap < 0 ? undefined : gap).map((node) => addresses[node] ?? '');
}

/** `two_node: true` is valid only for two nodes without a quorum device. `auto` is its equivalent for any cluster. */
export const quorumForAnySize = (quorum: Section | undefined): Section | undefined =>
  quorum?.['two_node'] === true ? { ...quorum, two_node: 'auto' } : quorum;

/** `addressOn` returns this node's address on a link that names only an interface. */
export function sharedSettingsOf(
  file: FileSettings,
  self: string,
  addressOn: (link: FileLink & { readonly id: number }) => string | undefined = () => undefined,
): SharedSettings {
  const links = numberedLinks(file).map((link) => {
    const { id, address = addressOn(link), interface: _interface, peers, ...options } = link;
    const addresses = { ...peersOf(file, self, link), ...(address === undefined ? {} : { [self]: address }) };
    return { id, options, ...(peers === undefined ? {} : { addresses }) };
  });
  const { cluster, link_mode, timing, quorum } = file;
  return { source: self, cluster, nodes: nodesOf(file, self), links, ...defined({ link_mode, timing, quorum }) };
}

/** The file with another cluster name. The original name stays in use on the wire. */
export function renamed(file: FileSettings, cluster: string): FileSettings {
  const original = file.wire_name ?? file.cluster;
  return { ...file, cluster, wire_name: cluster === original ? undefined : original };
}

/**
 * Replaces the cluster-wide settings of a file, and keeps what only that machine can know: its own addresses and ports,
 * and the paths and commands of the quorum device. A link on which the machine has no address is left out.
 */
export function withSharedSettings(file: FileSettings, self: string, shared: SharedSettings): FileSettings {
  const quorum = withLocalDevice(shared.quorum, file.quorum);
  const common = {
    ...renamed(file, shared.cluster),
    nodes: shared.nodes,
    quorum: shared.nodes.includes(self) ? quorum : quorumForAnySize(quorum),
  };
  // With Corosync as the transport there are no links, and the timing must not change while the daemon runs.
  if (file.messaging !== undefined) return common;
  const others = shared.nodes.filter((node) => node !== self);
  const links = shared.links.flatMap(({ id, options, addresses }) => {
    const own = numberedLinks(file).find((link) => link.id === id);
    if (own === undefined && addresses?.[self] === undefined) return [];
    const local: FileLink = own ?? { ...options, ...defined({ address: addresses?.[self] }) };
    const { address, interface: device, port, loopback } = local;
    const listed = own === undefined ? {} : peersOf(file, self, own);
    // The source reports the address that it listens on, which may not be the one at which this node reaches it.
    const known = { ...listed, ...addresses, ...pick(listed, [shared.source]) };
    const peers = addresses === undefined && own?.peers === undefined ? undefined : peerList(others, known);
    const place = { address, interface: device };
    return [{ id, ...defined({ ...place, ...options, port, loopback, peers }) }];
  });
  const areInPlace = links.every(({ id }, index) => id === index) && file.links?.every(({ id }) => id === undefined);
  return {
    ...common,
    links: areInPlace === true ? links.map(({ id: _id, ...link }) => link) : links,
    link_mode: shared.link_mode,
    timing: shared.timing,
  };
}

function withLocalDevice(shared: Section | undefined, own: Section | undefined): Section | undefined {
  const [device, local] = [shared?.['device'], own?.['device']] as readonly (Section | undefined)[];
  if (device === undefined || local === undefined) return shared;
  const kept = ['disk', 'http_token', 's3_credentials', 'heuristics'].filter((name) => name in device);
  return { ...shared, device: { ...device, ...pick(local, kept) } };
}

const pick = <Value>(record: Readonly<Record<string, Value>>, names: readonly string[]): Record<string, Value> =>
  Object.fromEntries(Object.entries(record).filter(([name]) => names.includes(name)));

/** The content of `systole.yaml.member` on a node that is to join an existing cluster, until it has done so. */
export const joiningNote = 'systole-joining/1\n';

/** The same on a node that was set up from a backup. */
export const restoredNote = 'systole-restored/1\n';
