/** The resources and constraints of a Redis or MariaDB database: how to create them, and how to find them in a configuration. */
import {
  type Configuration,
  INFINITY,
  parseBoolean,
  unconditionalValues,
  volumeNodesOf,
  withPurpose,
} from '@systole/cib';
import { byCodeUnit } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { readValue, readValues } from '@systole/language/model/values';
import { quote } from '@systole/language/text/quote';
import type { DatabaseKind, DatabaseServer } from '@systole/procedures/database-task';
import { refused } from '@systole/procedures/run';
import { parseRecord, recordProperty } from '@systole/ra/replication/record';
import { assign, edited } from '../definition/draft-edits.ts';
import { withMarks } from '../definition/marks.ts';
import { serviceNamed } from '../parts.ts';
import { withRecipe } from '../recipes/explicit-settings.ts';
import { fitted } from '../recipes/fitted.ts';
import { databaseKinds } from './kinds.ts';

export interface Address {
  readonly id: string;
  /** With its prefix length, if that is set. */
  readonly ip: string;
  readonly nic?: string | undefined;
}

export interface Database extends DatabaseServer {
  /** The service, which is also the ID of the clone. */
  readonly name: string;
  /** The nodes that may run it, sorted by name. */
  readonly nodes: readonly string[];
  readonly address: Address | undefined;
}

export const idsOf = (name: string): { readonly resource: string; readonly address: string } => ({
  resource: `${name}-server`,
  address: `${name}-ip`,
});

export const isOn = ({ parameters }: DatabaseServer, name: 'tls' | 'strict'): boolean =>
  parseBoolean(parameters[name] ?? '') === true;

export const clusterMembers = ({ nodes }: Configuration): readonly string[] =>
  nodes
    .filter(({ type = 'member' }) => type === 'member')
    .map(({ name }) => name)
    .toSorted(byCodeUnit);

/** The last primary, and then its standbys that were in sync. The record outlasts the resource. */
export const recordedMembers = ({ options }: Configuration, resource: string): readonly string[] =>
  parseRecord(unconditionalValues(options).get(recordProperty(resource)) ?? '').members;

/** A clone that the setup has not created runs wherever the operator has not banned it. */
function nodesOf(configuration: Configuration, clone: string): readonly string[] {
  const [rule] = volumeNodesOf(configuration, { clone })?.rules ?? [];
  if (rule !== undefined)
    return rule.expressions.flatMap((one) => (one.type === 'attribute' ? (one.value ?? []) : [])).toSorted(byCodeUnit);
  const banned = configuration.constraints.flatMap((one) =>
    one.kind === 'location' &&
    one.resource === clone &&
    one.role === undefined &&
    one.score === -INFINITY &&
    !one.id.startsWith('cli-')
      ? (one.node ?? [])
      : [],
  );
  return clusterMembers(configuration).filter((node) => !banned.includes(node));
}

function addressOf(configuration: Configuration, draft: Draft, name: string): Address | undefined {
  const [{ id } = { id: undefined }] = serviceNamed(configuration, name).addresses;
  if (id === undefined) return undefined;
  const [ip = '', prefix, nic] = ['ip', 'cidr_netmask', 'nic'].map((key) =>
    readValue(draft.need(id), 'parameters', key),
  );
  return { id, ip: prefix === undefined ? ip : `${ip}/${prefix}`, nic };
}

export function databasesIn(configuration: Configuration, kind: DatabaseKind): readonly Database[] {
  const draft = new Draft(configuration);
  return draft.items.flatMap((item): readonly Database[] => {
    const agent = item.kind === 'primitive' ? item.value.agent : undefined;
    const name = agent?.provider === 'systole' && agent.type === kind ? draft.containerOf(item.id) : undefined;
    if (name?.kind !== 'clone') return [];
    const parameters = Object.fromEntries(readValues(item, 'parameters'));
    const [nodes, address] = [nodesOf(configuration, name.id), addressOf(configuration, draft, name.id)];
    return [{ kind, name: name.id, resource: item.id, parameters, nodes, address }];
  });
}

/** @throws SystoleError `refused` if another database has the same server on one of the nodes. */
export function refuseSharedServer(configuration: Configuration, { kind, name, nodes, parameters }: Database): void {
  const { title, settingsOf } = databaseKinds[kind];
  for (const other of databasesIn(configuration, kind)) {
    const node = other.nodes.find((one) => nodes.includes(one));
    if (other.name !== name && node !== undefined && settingsOf(other.parameters) === settingsOf(parameters))
      throw refused(`the ${title} server on ${node} belongs to ${other.name}; choose other nodes`);
  }
}

/** Keeps the clone on these nodes, also when others join the cluster. The constraint keeps its position. */
export function withNodes(configuration: Configuration, clone: string, nodes: readonly string[]): Configuration {
  const id = volumeNodesOf(configuration, { clone })?.id ?? `${clone}-nodes`;
  const index = configuration.constraints.findIndex((one) => one.id === id);
  const others = configuration.constraints.filter((one) => one.id !== id);
  const rule = nodes.map((node) => `#uname ne ${quote(node)}`).join(' and ');
  const statement = `location ${id} ${clone} resource-discovery=never rule -inf: ${rule}`;
  const added = fitted({ ...configuration, constraints: others }, clone, statement);
  const own = added.constraints.filter((one) => one.id === id).map((one) => withPurpose(one, 'volume-nodes'));
  const constraints = others.toSpliced(index < 0 ? others.length : index, 0, ...own);
  return edited({ ...added, constraints }, (draft) => assign(draft, clone, 'meta', 'clone-max', String(nodes.length)));
}

export const withParameters = (
  configuration: Configuration,
  resource: string,
  parameters: Readonly<Record<string, string>>,
): Configuration =>
  edited(configuration, (draft) => {
    for (const [name, value] of Object.entries(parameters)) assign(draft, resource, 'parameters', name, value);
  });

const assignments = (values: Readonly<Record<string, string | undefined>>): string =>
  Object.entries(values)
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${quote(value)}`))
    .join(' ');

/** Two copies of the address would split the writes, so it does not inherit `allow-duplicates`. */
export function withDatabase(configuration: Configuration, database: Database & { address: Address }): Configuration {
  const { kind, name, resource, parameters, nodes, address } = database;
  const [ip = '', prefix] = address.ip.split('/');
  const vip = assignments({
    ip,
    cidr_netmask: prefix,
    nic: address.nic,
    preferred_lft: ip.includes(':') ? '0' : undefined,
  });
  const { timeouts, settingsOf, awaitsPromotion } = databaseKinds[kind];
  const operations =
    (['start', 'stop', 'promote', 'demote', 'notify'] as const)
      .map((one) => `op ${one} timeout=${timeouts[one]}s `)
      .join('') +
    `op monitor interval=3s timeout=${timeouts.monitor}s op monitor interval=2s role=Promoted timeout=${timeouts.monitorPromoted}s`;
  const text = [
    `primitive ${resource} ocf:systole:${kind} params ${assignments(parameters)} meta standby-files=${quote(settingsOf(parameters))} ${operations}`,
    `clone ${name} ${resource} meta promotable=true notify=true promoted-max=1 interleave=true priority=10 allow-duplicates=false`,
    `primitive ${address.id} ocf:systole:vip params ${vip} op monitor interval=10s timeout=20s meta allow-duplicates=false`,
    `colocation ${address.id}-with-primary inf: ${address.id} ${name}:Promoted`,
    `order demote-then-${address.id}-stop Optional: ${name}:demote ${address.id}:stop symmetrical=false`,
    ...(awaitsPromotion
      ? [`order promote-then-${address.id} Mandatory: ${name}:promote ${address.id}:start symmetrical=false`]
      : []),
    'property priority-fencing-delay=5s',
  ].join('\n');
  return withMarks(withNodes(withRecipe(configuration, kind, text), name, nodes), name);
}
