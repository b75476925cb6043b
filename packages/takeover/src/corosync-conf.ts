/** Parses `corosync.conf` and translates it to a Systole configuration file (`docs/reference/configuration.md`). */
import { fail, ok, type Result } from '@systole/kernel';

export const corosyncConfPath = '/etc/corosync/corosync.conf';

/** A section in braces. If a key appears twice, the last value wins. */
export interface Section {
  readonly name: string;
  readonly values: ReadonlyMap<string, string>;
  readonly sections: readonly Section[];
}

interface Open {
  readonly name: string;
  readonly values: Map<string, string>;
  readonly sections: Open[];
}

/** Fails with the number of the first invalid line. */
export function parseCorosyncConf(text: string): Result<Section, string> {
  const root: Open = { name: '', values: new Map(), sections: [] };
  const open = [root];
  for (const [index, raw] of text.split('\n').entries()) {
    const line = raw.replace(/^\s*#.*$/, '').trim();
    const here = open.at(-1) ?? root;
    const begin = /^([\w.-]+)\s*\{$/.exec(line)?.[1];
    const [, name, value] = /^([\w.-]+)\s*:\s*(.*)$/.exec(line) ?? [];
    if (line === '') continue;
    if (begin !== undefined) {
      const section: Open = { name: begin, values: new Map(), sections: [] };
      here.sections.push(section);
      open.push(section);
    } else if (line === '}' && open.length > 1) open.pop();
    else if (name !== undefined && value !== undefined) here.values.set(name, value);
    else return fail(`line ${index + 1}: expected a value or a section, found "${line}"`);
  }
  return open.length === 1 ? ok(root) : fail(`the section "${open.at(-1)?.name ?? ''}" is never closed`);
}

/** The inputs that are not in `corosync.conf` and come from the machine or from Pacemaker. */
export interface Surroundings {
  /** This machine's IP addresses, optionally with a prefix length: 10.0.0.1/24. */
  readonly own: readonly string[];
  /** Resolves a host name that appears in the file. */
  readonly resolve: (host: string) => string | undefined;
  /** Pacemaker's node names by node ID. */
  readonly names: ReadonlyMap<string, string>;
  /** The port for the new cluster. Corosync's port is still in use. */
  readonly port: number;
}

interface NodeSettings {
  readonly cluster: string;
  readonly node: string;
  readonly nodes: readonly string[];
  readonly links: readonly {
    readonly id: number;
    readonly address: string;
    readonly peers: readonly string[];
    readonly port: number;
    readonly priority?: number;
  }[];
  readonly timing?: { readonly profile: 'wan' };
  readonly quorum?: Readonly<Record<string, unknown>>;
}

export interface Translated {
  readonly settings: NodeSettings;
  /** Notes on settings that have no equivalent, with advice. */
  readonly notes: readonly string[];
}

const isYes = (text: string | undefined): boolean => text === '1' || text === 'yes';
const all = (section: Section | undefined, name: string): readonly Section[] =>
  section?.sections.filter((one) => one.name === name) ?? [];

/** A token timeout this long indicates a slow network. */
const slowTokenMs = 10_000;

/** Returns the node IDs in the order of the file. */
export const nodeIdsOf = (conf: Section): readonly string[] =>
  all(all(conf, 'nodelist')[0], 'node').map(({ values }) => values.get('nodeid') ?? '');

export function translate(conf: Section, around: Surroundings): Result<Translated, string> {
  const [totem] = all(conf, 'totem');
  const [quorum] = all(conf, 'quorum');
  const nodes = all(all(conf, 'nodelist')[0], 'node').map((section) => readNode(section, around));
  if (nodes.length === 0)
    return fail('it has no nodelist (as with Corosync 1 and multicast); use systole cluster init and join instead');
  const own = new Set(around.own.map((address) => address.replace(/\/.*$/, '')));
  const self = nodes.find(({ addresses }) => [...addresses.values()].some((address) => own.has(address)));
  if (self === undefined)
    return fail(
      `none of its nodes has an address of this machine (${[...own].join(', ')}); check that the file belongs to this machine`,
    );
  const nameless = nodes.find(({ name }) => name === undefined);
  if (nameless !== undefined)
    return fail(`node ${nameless.id} has no name; start Pacemaker, which knows the name, or add name: to the file`);
  const others = nodes.filter((node) => node !== self);
  const links = [...self.addresses].map(([number, address]) => {
    const priority = all(totem, 'interface')
      .find(({ values }) => (values.get('linknumber') ?? values.get('ringnumber')) === number)
      ?.values.get('knet_link_priority');
    return {
      id: Number(number),
      address,
      peers: others.flatMap(({ addresses }) => addresses.get(number) ?? []),
      port: around.port,
      ...(priority === undefined ? {} : { priority: Number(priority) }),
    };
  });
  const votes = votesOf(quorum, nodes);
  const settings: NodeSettings = {
    cluster: totem?.values.get('cluster_name') ?? 'cluster',
    node: self.name ?? '',
    nodes: nodes.map(({ name = '' }) => name),
    links,
    ...(Number(totem?.values.get('token') ?? 0) >= slowTokenMs ? { timing: { profile: 'wan' } } : {}),
    ...(Object.keys(votes).length === 0 ? {} : { quorum: votes }),
  };
  return ok({ settings, notes: notesOn(quorum) });
}

interface CorosyncNode {
  readonly id: string;
  readonly name: string | undefined;
  readonly votes: string | undefined;
  /** The node's address on each link, by link number. */
  readonly addresses: ReadonlyMap<string, string>;
}

function readNode({ values }: Section, { resolve, names }: Surroundings): CorosyncNode {
  const addresses = [...values].flatMap(([name, value]): readonly (readonly [string, string])[] => {
    const number = /^ring(\d+)_addr$/.exec(name)?.[1];
    return number === undefined ? [] : [[number, resolve(value) ?? value]];
  });
  const id = values.get('nodeid') ?? '';
  // Prefer Pacemaker's name: without `name:`, it uses the ring address if that is a host name.
  const name = names.get(id) ?? values.get('name');
  return { id, name, votes: values.get('quorum_votes'), addresses: new Map(addresses) };
}

function votesOf(quorum: Section | undefined, nodes: readonly CorosyncNode[]): Readonly<Record<string, unknown>> {
  const quorumValues = quorum?.values ?? new Map<string, string>();
  const flags = ['two_node', 'wait_for_all', 'last_man_standing', 'allow_downscale'].flatMap((name) =>
    quorumValues.has(name) ? [[name, isYes(quorumValues.get(name))] as const] : [],
  );
  const window = quorumValues.get('last_man_standing_window');
  const tie = quorumValues.get('auto_tie_breaker_node') ?? 'lowest';
  const tieNodes = tie.split(/\s+/).map((id) => nodes.find((node) => node.id === id)?.name ?? id);
  const uneven = nodes.filter(({ votes = '1' }) => votes !== '1');
  return {
    ...Object.fromEntries(flags),
    ...(window === undefined ? {} : { last_man_standing_window: Number(window) }),
    ...(isYes(quorumValues.get('auto_tie_breaker'))
      ? { auto_tie_breaker: tie === 'lowest' || tie === 'highest' ? tie : tieNodes }
      : {}),
    ...(uneven.length === 0
      ? {}
      : { votes: Object.fromEntries(uneven.map(({ name = '', votes }) => [name, Number(votes)])) }),
  };
}

const notesOn = (quorum: Section | undefined): readonly string[] =>
  all(quorum, 'device').length === 0
    ? []
    : [
        'the quorum device (corosync-qdevice) is not carried over, so the new cluster is missing its vote; run systole-arbiter on that host, and set quorum.device in /etc/systole/systole.yaml on each node',
      ];
