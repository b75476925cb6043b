/** Applies a change to the settings of one node's configuration file. Every change is idempotent. */
import {
  type FileLink,
  type FileSettings,
  type NetworkChange,
  nodesOf,
  numberedLinks,
  peerList,
  peersOf,
  quorumForAnySize,
  type QuorumSettingsChange,
  renamed,
  withSharedSettings,
} from '@systole/api';
import { defined, fail, ok, type Result, unreachable } from '@systole/kernel';
import type { FileEdit } from '../context/contract.ts';

type Edited = Result<FileSettings, string>;
type Change<Type> = Extract<NetworkChange, { type: Type }>;
type Section = Readonly<Record<string, unknown>>;

/** The settings outside `links` and `quorum` that a running node can apply. */
const settable = ['link_mode', 'timing.profile', 'timing.heartbeat', 'timing.suspect', 'timing.suspect_max'];

/** The link settings that are the same on all nodes. */
const linkOptions = ['multicast', 'port', 'ttl', 'priority', 'mtu', 'mode', 'loopback'];

/** Fails with the reason if the change is impossible. The caller must still validate the resulting file. */
export function editSettings(file: FileSettings, self: string, change: FileEdit): Edited {
  switch (change.type) {
    case 'adopt':
      return ok(withSharedSettings(file, self, change.settings));
    case 'rename':
      return ok(renamed(file, change.name));
    case 'addNode':
      return addNode(file, self, change);
    case 'removeNode':
      return removeNode(file, self, change.name);
    case 'setQuorum':
      return ok({ ...file, quorum: changedQuorum(file.quorum, change.settings) });
    case 'setValue':
      return setValue(file, change);
    case 'setLink':
    case 'removeLink':
      if (file.messaging !== undefined) return fail("this cluster uses Corosync's links: change them in corosync.conf");
      return change.type === 'setLink' ? setLink(file, self, change) : removeLink(file, change.link);
    default:
      return unreachable(change);
  }
}

/** Lists the node and any other member that the file does not name yet. */
function addNode(file: FileSettings, self: string, { name, addresses }: Change<'addNode'>): Edited {
  const before = nodesOf(file, self);
  const nodes = [...new Set([...before, ...Object.keys(addresses), name])];
  const others = nodes.filter((node) => node !== self);
  const links: FileLink[] = [];
  for (const [index, link] of (file.links ?? []).entries()) {
    const [id, isMulticast] = [link.id ?? index, link['multicast'] !== undefined];
    const given = defined(Object.fromEntries(others.map((node) => [node, addresses[node]?.[id]])));
    const known = { ...given, ...peersOf(file, self, link), ...defined({ [name]: given[name] }) };
    const peers = peerList(others, known as Record<string, string>);
    if (!isMulticast && peers.length < others.length)
      return fail(`link ${id} uses unicast, so it needs the address of ${others[peers.length]}`);
    links.push(isMulticast && (link.peers ?? []).length === 0 ? link : { ...link, peers });
  }
  const quorum = before.includes(name) ? file.quorum : quorumForAnySize(file.quorum);
  return ok({ ...file, nodes, links: file.links && links, quorum });
}

/** Does nothing if the file does not list the node. */
function removeNode(file: FileSettings, self: string, gone: string): Edited {
  if (gone === self) return fail('a node cannot remove itself from its own configuration file');
  if (file.nodes?.includes(gone) !== true) return ok(file);
  const position = nodesOf(file, self)
    .filter((node) => node !== self)
    .indexOf(gone);
  const nodes = file.nodes.filter((node) => node !== gone);
  return ok({
    ...file,
    nodes,
    links: file.links?.map((link) => (link.peers ? { ...link, peers: link.peers.toSpliced(position, 1) } : link)),
    quorum: quorumWithout(file.quorum, gone, [...new Set([...nodes, self])]),
  });
}

/** Drops every mention of a node. The quorum settings cannot be changed separately while it is offline. */
function quorumWithout(before: Section | undefined, gone: string, remaining: readonly string[]): Section | undefined {
  const quorum = changedQuorum(before, { votes: { [gone]: 1 } }) ?? {};
  const { auto_tie_breaker: tieBreaker, expected_votes: expected } = quorum;
  const device = quorum['device'] as Section | undefined;
  const votes = quorum['votes'] as Readonly<Record<string, number>> | undefined;
  const total = remaining.reduce((sum, node) => sum + (votes?.[node] ?? 1), 0);
  const without = (rule: unknown): unknown => {
    if (!Array.isArray(rule)) return rule;
    const others = rule.filter((node) => node !== gone);
    return others.length === 0 ? undefined : others;
  };
  return withoutDefaults({
    ...quorum,
    auto_tie_breaker: without(tieBreaker),
    expected_votes: typeof expected === 'number' ? Math.min(expected, total) : expected,
    device: device && withoutDefaults({ ...device, tie_breaker: without(device['tie_breaker']) }),
  });
}

/** Defaults are left out of the result, and so is a section without settings. */
function changedQuorum(
  before: Section | undefined,
  { votes = {}, ...settings }: QuorumSettingsChange,
): Section | undefined {
  const mayResize = Object.keys(votes).length > 0 || (settings.device ?? null) !== null;
  const changedVotes = Object.entries(votes).map(([node, count]) => [node, count === 1 ? null : count] as const);
  return withoutDefaults({
    ...(mayResize ? quorumForAnySize(before) : before),
    ...settings,
    votes: withoutDefaults({ ...(before?.['votes'] as Section | undefined), ...Object.fromEntries(changedVotes) }),
  });
}

function withoutDefaults(section: Section): Section | undefined {
  const set = Object.entries(section).filter(([, value]) => value !== null && value !== undefined);
  return set.length === 0 ? undefined : Object.fromEntries(set);
}

function setValue(file: FileSettings, { name, value }: Change<'setValue'>): Edited {
  if (!settable.includes(name))
    return fail(`${name} cannot be changed in a running cluster; only ${settable.join(', ')} can`);
  const [, timer] = name.split('.');
  if (timer === undefined) return ok({ ...file, link_mode: String(value) });
  // The wait for watchdog fencing is derived from the timing with which this node started.
  if (file.messaging !== undefined)
    return fail(
      `with Corosync as the transport, change ${name} in every node's configuration file, in maintenance mode and with all daemons stopped`,
    );
  return ok({ ...file, timing: { ...file.timing, [timer]: value } });
}

/** Link changes make all link numbers explicit, because list positions no longer match once there are gaps. */
function removeLink(file: FileSettings, id: number): Edited {
  const links = numberedLinks(file).filter((link) => link.id !== id);
  return links.length === 0 ? fail(`link ${id} is the only link`) : ok({ ...file, links });
}

function setLink(file: FileSettings, self: string, change: Change<'setLink'>): Edited {
  const { link: id, isNew, addresses, options } = change;
  const unknown = Object.keys(options).find((name) => !linkOptions.includes(name));
  if (unknown !== undefined) return fail(`unknown link option ${unknown}; valid options are ${linkOptions.join(', ')}`);
  const links = numberedLinks(file);
  const before = links.find((link) => link.id === id);
  const address = addresses[self];
  if (before === undefined && !isNew) return fail(`link ${id} does not exist`);
  if (before !== undefined && isNew && before.address !== address) return fail(`link ${id} already exists`);
  // A file without a complete node list learns of the other nodes here, because peers are matched to it by position.
  const nodes = [...new Set([...nodesOf(file, self), ...(isNew ? Object.keys(addresses) : [])])];
  const others = nodes.filter((node) => node !== self);
  const peers = peerList(others, { ...(before && peersOf(file, self, before)), ...addresses });
  const place = address === undefined ? {} : { address, interface: undefined };
  const link: FileLink = { ...defined({ ...before, ...place, ...options }), id };
  // A new multicast link lists its peers too, so that a node that misses this change can learn its own address.
  const changed = before !== undefined && before.peers === undefined ? link : { ...link, peers };
  return ok({
    ...file,
    nodes: nodes.length > nodesOf(file, self).length ? nodes : file.nodes,
    links: before === undefined ? [...links, changed] : links.map((one) => (one === before ? changed : one)),
  });
}
