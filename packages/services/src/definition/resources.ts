/** The one translation of a definition into resources and constraints. `service add` applies it, and `service set` merges it. */
import {
  type AgentName,
  type AttributeSet,
  type Clone,
  type Colocation,
  type Constraint,
  type Group,
  type Operation,
  type Order,
  type Primitive,
  serviceMetaName,
  serviceRoleMetaName,
  unconditionalValues,
  withPurpose,
} from '@systole/cib';
import type { Program } from '@systole/diagnostics/findings/programs';
import { defined, invariant } from '@systole/kernel';
import { databaseKinds, type DatabaseName } from '../databases/kinds.ts';
import { nodesOf } from './database-layout.ts';
import {
  addressConstraints,
  cloneMeta,
  type DatabaseFacts,
  nodesConstraint,
  readAddressConstraints,
  serverDefaults,
  serverOperations,
  serverParameters,
} from './database-resources.ts';
import type { Defaults } from './defaults.ts';
import { withNamedMounts } from './named-mounts.ts';
import { type Part, type Values, valuesOf } from './effects.ts';
import { type Layout, metaOf } from './layout.ts';
import type { Definition } from './options.ts';
import { programsOf } from './programs.ts';
import type { CalendarTimer } from './timers.ts';

export interface Server {
  readonly id: string;
  readonly defaults: Defaults;
  /** The value of `data-mounts`. */
  readonly mounts?: string | undefined;
  /** Present if the program is a timer that the cluster runs as a job. */
  readonly timer?: CalendarTimer;
}

export interface Dependency {
  /** That of its order. */
  readonly id: string;
  readonly service: string;
  readonly awaited: Pick<Order, 'first' | 'firstAction' | 'thenAction'>;
}

/** What the resources depend on besides the definition: their IDs, and what was found in the cluster. */
export interface Facts {
  readonly name: string;
  /** One for each program. A service without programs may have one server with another agent. */
  readonly servers: readonly Server[];
  /** The ID of the server that has the checks. */
  readonly checked: string | undefined;
  /** One ID for each address. */
  readonly addresses: readonly string[];
  readonly needs: readonly Dependency[];
  /** The constraints of `--with`. */
  readonly companion: readonly Constraint[];
  readonly database?: DatabaseFacts | undefined;
}

export interface ServiceResources extends Layout {
  readonly top: Group | Clone;
  /** Keeps several addresses of a clone on one node. */
  readonly addressGroup: Group | undefined;
  /** Makes the addresses of a clone follow its health check, or its primary. */
  readonly colocation: Colocation | undefined;
  /** Those between a primary and its addresses. */
  readonly orders?: readonly Order[];
  readonly readAddress?: Primitive | undefined;
  /** The constraints of `--needs` and `--with`, and those of a database's nodes and read address. */
  readonly dependencies: readonly Constraint[];
  /** By ID. */
  readonly parts: ReadonlyMap<string, Part>;
}

/** It outweighs the stickiness of an address. Without a healthy instance, the address stays where it is. */
const followerScore = 1000;
const addressTimeoutMs = 20_000;

const ourAgent = (type: string): AgentName => ({ class: 'ocf', provider: 'systole', type });

function setsOf(...all: readonly Values['meta'][]): readonly AttributeSet[] {
  const pairs = all
    .flatMap((one) => Object.entries(one ?? {}))
    .flatMap(([name, value]) => (value ? { name, value } : []));
  return pairs.length === 0 ? [] : [{ pairs }];
}

const operation = (name: string, timeoutMs: number, interval = '0s'): Operation => ({
  name,
  interval,
  timeout: `${timeoutMs / 1000}s`,
  parameters: [],
  meta: [],
});

function primitive(
  id: string,
  agent: AgentName | undefined,
  operations: readonly Operation[],
  ...values: readonly Values[]
): Primitive {
  const timeouts = values.flatMap((one) => Object.entries(one.timeouts ?? {}));
  return {
    kind: 'primitive',
    id,
    ...defined({ agent }),
    parameters: setsOf(...values.map((one) => one.parameters)),
    meta: setsOf(...values.map((one) => one.meta)),
    operations: { list: [...timeouts.map(([name, ms]) => operation(name, ms)), ...operations] },
    utilization: [],
  };
}

function agentOf({ kind, value }: Program, isJob: boolean): AgentName {
  if (isJob) return ourAgent('job');
  return kind === 'unit' ? { class: 'systemd', type: value.replace(/\.service$/, '') } : ourAgent(kind);
}

function serverOf(definition: Definition, { id, mounts, timer }: Server, part: Part): Primitive {
  const [{ kind, program }, { stateless }] = [part, definition];
  const monitor = stateless
    ? operation('monitor', 100_000, '2s')
    : operation('monitor', kind === 'compose' ? 60_000 : 100_000, '5s');
  const isJob = definition.schedule !== undefined || timer !== undefined;
  const own = {
    parameters: {
      ...(kind === 'unit' && isJob && { unit: program?.value }),
      ...(timer && { unit: timer.service, schedule: timer.schedule, timer: program?.value }),
      ...(kind === 'command' && { command: program?.value }),
      ...(kind === 'compose' && { directory: program?.value }),
    },
    meta: {
      ...(kind === 'unit' && !stateless && !isJob && { 'prevent-external-start': 'true' }),
      'data-mounts': withNamedMounts(mounts, definition),
    },
  };
  return primitive(id, program && agentOf(program, isJob), [monitor], own, valuesOf(definition, part));
}

type Database = readonly [DatabaseName, DatabaseFacts];

const databaseServerOf = (definition: Definition, id: string, part: Part, [kind, facts]: Database): Primitive =>
  primitive(
    id,
    ourAgent(databaseKinds[kind].agent),
    serverOperations(kind),
    { parameters: serverParameters(kind, definition, facts) },
    valuesOf(definition, part),
  );

function addressOf(definition: Definition, id: string, address: string): Primitive {
  const [ip = '', prefix] = address.split('/');
  const own = {
    // An IPv6 floating address would otherwise become the source of its node's own connections.
    parameters: { ip, cidr_netmask: prefix, ...(ip.includes(':') && { preferred_lft: '0' }) },
    meta: {
      ...(definition.stateless && { 'allow-duplicates': 'true', 'resource-stickiness': '100' }),
      // Two copies of the address of a database would split its writes.
      ...(definition.database && { 'allow-duplicates': 'false' }),
    },
    ...(definition.database === undefined && { timeouts: { start: addressTimeoutMs, stop: addressTimeoutMs } }),
  };
  const monitor = operation('monitor', addressTimeoutMs, '10s');
  return primitive(id, ourAgent('vip'), [monitor], own, valuesOf(definition, { kind: 'address' }));
}

/** A stop that fails must not get the node fenced, because that may have the primary. */
function readAddressOf(definition: Definition, id: string, ip: string): Primitive {
  const { operations, meta, ...address } = addressOf(definition, id, ip);
  const own = { 'read-address': 'true', 'resource-stickiness': '100' };
  return {
    ...address,
    meta: setsOf(Object.fromEntries(unconditionalValues(meta)), own),
    operations: { list: [...operations.list, { ...operation('stop', addressTimeoutMs), onFail: 'block' }] },
  };
}

const group = (id: string, members: readonly Primitive[], ...meta: readonly Values['meta'][]): Group => ({
  kind: 'group',
  id,
  members,
  meta: setsOf(...meta),
  parameters: [],
});

/** The mark lets a later change dissolve the group. */
export const addressGroupOf = (id: string, name: string, members: readonly Primitive[]): Group =>
  group(id, members, {
    'allow-duplicates': metaOf(members[0], 'allow-duplicates'),
    [serviceMetaName]: name,
    [serviceRoleMetaName]: 'address',
  });

/**
 * An order that is not symmetrical delays only starts. Instances that are running keep running, and keep their address, while the other
 * service fails over.
 */
export function orderOf(name: string, { id, awaited }: Omit<Dependency, 'service'>): Order {
  // oxlint-disable-next-line no-thenable -- the name of a field of an order constraint
  const order: Order = { kind: 'order', id, orderKind: 'Mandatory', ...awaited, then: name, symmetrical: false };
  return withPurpose(order, 'needs');
}

type Structure = Pick<ServiceResources, 'top' | 'addressGroup' | 'colocation' | 'orders'>;
type Members = Pick<Layout, 'own' | 'addresses'>;

/** The addresses start before the programs, which may bind to them. */
const onOneNode = (name: string, { own, addresses }: Members, meta: Values['meta']): Structure => ({
  top: group(name, [...addresses, ...own], { 'resource-stickiness': '100', 'allow-duplicates': 'false' }, meta),
  addressGroup: undefined,
  colocation: undefined,
});

function hotStandby(
  name: string,
  { own, addresses }: Members,
  meta: Values['meta'],
  freeId: (base: string) => string,
): Structure {
  const [[server, second], [address]] = [own, addresses];
  const addressGroup = addresses.length > 1 ? addressGroupOf(freeId(`${name}-ips`), name, addresses) : undefined;
  const colocation: Colocation | undefined = address && {
    kind: 'colocation',
    id: freeId(`${address.id}-with-${name}`),
    score: followerScore,
    dependent: (addressGroup ?? address).id,
    primary: name,
  };
  const top: Clone = {
    kind: 'clone',
    id: name,
    member: server !== undefined && second === undefined ? server : group(freeId(`${name}-servers`), own),
    meta: setsOf({ 'hot-standby': 'true', 'allow-duplicates': 'true', interleave: 'true' }, meta),
    parameters: [],
  };
  return { top, addressGroup, colocation: colocation && withPurpose(colocation, 'address') };
}

function primaryWithStandbys(
  [name, kind]: readonly [string, DatabaseName],
  { own: [server], addresses }: Members,
  meta: Values['meta'],
  freeId: (base: string) => string,
): Structure {
  invariant(server !== undefined, 'a database has a server');
  const addressGroup = addresses.length > 1 ? addressGroupOf(freeId(`${name}-ips`), name, addresses) : undefined;
  const follower = addressGroup ?? addresses[0];
  return {
    top: { kind: 'clone', id: name, member: server, meta: setsOf(meta), parameters: [] },
    addressGroup,
    colocation: undefined,
    ...(follower && addressConstraints(kind, [name, follower.id], freeId)),
  };
}

/** @param freeId Chooses the ID of a group or a colocation. */
export function resourcesOf(
  definition: Definition,
  facts: Facts,
  freeId = (base: string): string => base,
): ServiceResources {
  const { name, checked } = facts;
  const programs = programsOf(definition);
  const database: Database | undefined = definition.database && facts.database && [definition.database, facts.database];
  const servers = facts.servers.map((server, index) => {
    const [program, { id }] = [programs[index], server];
    const defaults = database === undefined ? server.defaults : serverDefaults(...database);
    const part: Part = { kind: program?.kind ?? 'server', program, isChecked: id === checked, defaults };
    const resource = database ? databaseServerOf(definition, id, part, database) : serverOf(definition, server, part);
    return { part, resource };
  });
  const own = servers.map(({ resource }) => resource);
  const addresses = facts.addresses.map((id, index) => addressOf(definition, id, definition.ip?.[index] ?? ''));
  const { meta } = valuesOf(definition, { kind: 'service' });
  const structure = database
    ? primaryWithStandbys(
        [name, database[0]],
        { own, addresses },
        { ...cloneMeta(database[0], definition, database[1]), ...meta },
        freeId,
      )
    : (definition.stateless ? hotStandby : onOneNode)(name, { own, addresses }, meta, freeId);
  const main = own.find(({ id }) => id === checked);
  const readIp = definition['read-ip'];
  const readAddress =
    database && readIp !== undefined ? readAddressOf(definition, database[1].readId, readIp) : undefined;
  return {
    ...structure,
    readAddress,
    own,
    main,
    addresses,
    containers: [structure.top],
    check: metaOf(main, 'health-check'),
    dependencies: [
      ...facts.needs.map((one) => orderOf(name, one)),
      ...facts.companion,
      ...(database ? [nodesConstraint(database[1].nodesId, name, nodesOf(definition))] : []),
      ...(readAddress ? readAddressConstraints(name, checked ?? '', readAddress.id) : []),
    ],
    parts: new Map([
      ...servers.map(({ resource, part }) => [resource.id, part] as const),
      ...addresses.map(({ id }) => [id, { kind: 'address' }] as const),
    ]),
  };
}
