/** Builds the CIB configuration for a run's settings. The simulated operator loads it once the cluster has formed. */
import {
  type Alert,
  type Configuration,
  declaredSoleCopy,
  defaultGraceMs,
  emptyConfiguration,
  nodeFacts,
  type Primitive,
  type Resource,
  soleCopyConstraint,
  volumesOf,
  withDefaultSelfHealing,
} from '@systole/cib';
import { withVolume } from '@systole/services/volume/definition';
import { databaseIds, databaseMonitorMs } from '../plan/databases.ts';
import { remoteMachines } from '../plan/machine-numbers.ts';
import { creatorOf } from '../plan/services.ts';
import type { ClusterSettings, FenceDelay, ResourceSettings } from '../plan/settings.ts';
import { WATCHDOG_MS } from '../world/machines/machine-control.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { firstNameOf } from '../world/services/services.ts';
import { respelled } from './option-spellings.ts';
import { withService } from './service-configuration.ts';
import { firstVolume } from './volume-configuration.ts';

/** One attribute set with these values, or none if there are no values. Pair ids are derived from the set's id. */
export const attributeSets = (id: string, values: Readonly<Record<string, string>>): Configuration['options'] => {
  const pairs = Object.entries(values).map(([name, value]) => ({ id: `${id}-${name}`, name, value }));
  return pairs.length === 0 ? [] : [{ id, pairs }];
};

/** A service address that is unique to a resource and survives renaming. */
export const addressOf = (id: string, number: number): string => `${firstNameOf(id)}/${number}`;

/** The operations of a simulated resource. A promotable resource has one monitor per role. */
export function operationsOf(id: string, isPromotable: boolean, migrates = false): Primitive['operations'] {
  const operation = (name: string, interval: string, timeout: string, role?: 'Promoted' | 'Unpromoted') => ({
    id: `${id}-${name}-${interval}`,
    name,
    interval,
    timeout,
    ...(role === undefined ? {} : { role }),
    parameters: [],
    meta: [],
  });
  const monitors = isPromotable
    ? [operation('monitor', '5s', '3s', 'Promoted'), operation('monitor', '6s', '3s', 'Unpromoted')]
    : [operation('monitor', '5s', '3s')];
  const migrations = migrates ? [operation('migrate_to', '0', '15s'), operation('migrate_from', '0', '4s')] : [];
  return { list: [operation('start', '0', '4s'), operation('stop', '0', '4s'), ...migrations, ...monitors] };
}

const primitive = (
  id: string,
  meta: Readonly<Record<string, string>>,
  isPromotable: boolean,
  migrates = false,
): Primitive => ({
  kind: 'primitive',
  id,
  agent: { class: 'ocf', provider: 'sim', type: 'service' },
  meta: attributeSets(`${id}-meta`, meta),
  parameters: attributeSets(`${id}-parameters`, { address: addressOf(id, 0), value: '0' }),
  operations: operationsOf(id, isPromotable, migrates),
  utilization: [],
});

function resource(
  {
    id,
    kind,
    members,
    stickiness,
    migrationThreshold,
    migrates,
    allowsDuplicates,
    guest,
    replicas,
    warmUpMs,
  }: ResourceSettings,
  priority: number,
  isSelfHealing = false,
): Resource {
  const meta = {
    ...(priority === 0 ? {} : { priority: String(priority) }),
    'resource-stickiness': String(stickiness),
    ...(migrationThreshold === 0 ? {} : { 'migration-threshold': String(migrationThreshold) }),
    ...(isSelfHealing ? { 'self-healing': 'true' } : { 'failure-timeout': '20s' }),
    ...(allowsDuplicates === true && kind === 'clone' && { 'allow-duplicates': 'true', 'hot-standby': 'true' }),
    ...(warmUpMs === undefined ? {} : { 'health-check': checkFor(warmUpMs), 'health-check-timeout': '2s' }),
  };
  const common = { id, meta: attributeSets(`${id}-meta`, meta), parameters: [] };
  if (replicas !== undefined) {
    const isPromotable = kind === 'promotable';
    const container = { image: addressOf(id, 0), replicas: String(replicas), 'promoted-max': isPromotable ? '1' : '0' };
    const inside = primitive(`${id}-p`, {}, isPromotable);
    return { ...common, kind: 'bundle', containerType: 'podman', container, ports: [], storage: [], primitive: inside };
  }
  switch (kind) {
    case 'primitive':
      return primitive(
        id,
        {
          ...meta,
          ...(migrates === true ? { 'allow-migrate': 'true' } : {}),
          ...(allowsDuplicates === true ? { 'allow-duplicates': 'true' } : {}),
          ...(guest === undefined ? {} : { 'remote-node': machineName(guest), 'remote-connect-timeout': '30s' }),
        },
        false,
        migrates,
      );
    case 'group':
      return { ...common, kind: 'group', members: members.map((member) => primitive(member, {}, false)) };
    case 'clone':
      return { ...common, kind: 'clone', member: primitive(`${id}-p`, {}, false) };
    case 'promotable':
      return {
        ...common,
        kind: 'clone',
        meta: attributeSets(`${id}-meta`, { ...meta, promotable: 'true' }),
        member: primitive(`${id}-p`, {}, true),
      };
  }
}

export function withPrimitives(resource: Resource, change: (primitive: Primitive) => Primitive): Resource {
  if (resource.kind === 'primitive') return change(resource);
  if (resource.kind === 'group') return { ...resource, members: resource.members.map(change) };
  if (resource.kind === 'bundle' && resource.primitive !== undefined)
    return { ...resource, primitive: change(resource.primitive) };
  if (resource.kind !== 'clone' || resource.member.kind !== 'primitive') return resource;
  return { ...resource, member: change(resource.member) };
}

/** Gives the resource's address an agent and a parameter by which the production code recognizes it. */
function withAddress(whole: Resource, { id, members, ip }: ResourceSettings): Resource {
  if (ip === undefined) return whole;
  return withPrimitives(whole, (one) =>
    one.id === (members[0] ?? id)
      ? {
          ...one,
          agent: { class: 'ocf', provider: 'sim', type: 'IPaddr2' },
          parameters: [...one.parameters, ...attributeSets(`${one.id}-ip`, { ip })],
        }
      : one,
  );
}

/** Gives the database the agent, notifications and operations of the Redis recipe, whichever server is modelled. */
function asDatabase(whole: Resource, { database }: ClusterSettings): Resource {
  if (database === undefined || whole.id !== databaseIds.clone) return whole;
  const notified = { ...whole, meta: [...whole.meta, ...attributeSets(`${whole.id}-notified`, { notify: 'true' })] };
  return withPrimitives(notified, (one) => {
    const operation = (name: string, interval = '0') => ({
      id: `${one.id}-${name}-${interval}`,
      name,
      interval,
      timeout: '30s',
      parameters: [],
      meta: [],
    });
    const list = [
      ...['start', 'stop', 'promote', 'demote', 'notify'].map((name) => operation(name)),
      operation('monitor', '3s'),
      { ...operation('monitor', `${databaseMonitorMs}ms`), role: 'Promoted' as const },
    ];
    return { ...one, agent: { class: 'ocf', provider: 'systole', type: 'redis' }, operations: { list } };
  });
}

/** Sets the timeout of all operations that change the state of the resource. */
function withTimeout(whole: Resource, timeoutMs: number | undefined): Resource {
  if (timeoutMs === undefined) return whole;
  const names = ['start', 'stop', 'promote', 'demote', 'migrate_to'];
  const common = { interval: '0', timeout: `${timeoutMs}ms`, parameters: [], meta: [] };
  return withPrimitives(whole, (one) => {
    const timed = names.map((name) => ({ id: `${one.id}-${name}-0`, name, ...common }));
    const others = one.operations.list.filter(({ name }) => !names.includes(name));
    return { ...one, operations: { list: [...timed, ...others] } };
  });
}

const delayParameters: Readonly<Record<FenceDelay, Readonly<Record<string, string>>>> = {
  alike: { pcmk_delay_base: '3s' },
  first: { pcmk_delay_base: `${machineName(1)}:3s` },
  chance: { pcmk_delay_max: '4s' },
  priority: {},
};

const fenceDevice = (id: string, delay?: FenceDelay): Primitive => ({
  kind: 'primitive',
  id,
  agent: { class: 'stonith', type: 'fence_sim' },
  meta: [],
  parameters: attributeSets(`${id}-parameters`, {
    device: id,
    pcmk_host_check: 'none',
    pcmk_cuts_power: 'true',
    ...(delay === undefined ? {} : delayParameters[delay]),
  }),
  operations: { list: [] },
  utilization: [],
});

/** The connection resource that defines a remote node. */
const remoteNode = (id: string): Primitive => ({
  ...fenceDevice(id),
  agent: { class: 'ocf', provider: 'pacemaker', type: 'remote' },
  parameters: attributeSets(`${id}-parameters`, { server: id }),
  operations: {
    list: [{ id: `${id}-monitor`, name: 'monitor', interval: '10s', timeout: '5s', parameters: [], meta: [] }],
  },
});

export const diskName = (disk: number): string => `disk${disk}`;

/** The shared disks used for fencing, if any. */
export const fenceDisksFor = ({ fencing, fenceDisks }: ClusterSettings): readonly string[] =>
  Array.from({ length: fencing ? (fenceDisks ?? 0) : 0 }, (_, index) => diskName(index + 1));

/** The id of the fence device that uses those disks. */
export const byDisks = 'disks';

const disksDevice = (disks: readonly string[]): Primitive => ({
  ...fenceDevice(byDisks),
  agent: { class: 'stonith', type: 'fence_disk' },
  parameters: attributeSets(`${byDisks}-parameters`, { devices: disks.join(','), pcmk_host_check: 'none' }),
});

/** Remote nodes do not watch the fencing disks, so they need a power switch. */
const remotesDevice = (remotes: readonly string[]): Primitive => ({
  ...fenceDevice('fence1'),
  parameters: attributeSets('fence1-parameters', {
    device: 'fence1',
    pcmk_cuts_power: 'true',
    pcmk_host_list: remotes.join(' '),
  }),
});

const levelDevices = { fallback: [['fence1'], ['fence2']], twoSupplies: [['fence1', 'fence2']] };

const levelsFor = ({ fenceLevels }: ClusterSettings): Configuration['fencingLevels'] =>
  (fenceLevels === undefined ? [] : levelDevices[fenceLevels]).map((devices, index) => ({
    id: `level${index + 1}`,
    index: index + 1,
    devices,
    target: { type: 'pattern', pattern: '.*' },
  }));

const people: Alert = {
  id: 'people',
  path: 'systole:webhook',
  meta: [],
  parameters: [],
  recipients: [{ id: 'people-1', value: 'http://people/', meta: [], parameters: [] }],
};

function preferenceOf({ id, prefers }: ResourceSettings): Configuration['constraints'] {
  if (prefers === undefined) return [];
  return [{ kind: 'location', id: `${id}-prefers`, resource: id, node: machineName(prefers), score: 50, rules: [] }];
}

/** What the policy engine does by itself for the real address agent. */
const needsLink = (id: string): Configuration['constraints'][number] => ({
  kind: 'location',
  id: `${id}-needs-link`,
  resource: id,
  rules: [
    {
      id: `${id}-needs-link-rule`,
      score: -1_000_000,
      expressions: [
        { type: 'attribute', id: `${id}-no-link`, attribute: nodeFacts.linkProblem.name + id, operation: 'defined' },
      ],
    },
  ],
});

function dependencyOf({ id, with: primary, follows }: ResourceSettings): Configuration['constraints'] {
  if (follows !== undefined)
    return [{ kind: 'colocation', id: `${id}-follows`, score: 1000, dependent: id, primary: follows }, needsLink(id)];
  if (primary === undefined) return [];
  return [
    { kind: 'colocation', id: `${id}-with-${primary}`, score: 1_000_000, dependent: id, primary },
    { kind: 'order', id: `${id}-after-${primary}`, first: primary, then: id },
  ];
}

function tieOf({ id, tie }: ResourceSettings): Configuration['constraints'] {
  if (tie === undefined) return [];
  const { kind, other } = tie;
  if (kind === 'avoids') return [{ kind: 'colocation', id: `${id}-tie`, score: -10, dependent: id, primary: other }];
  if (kind === 'withPromoted')
    return [
      { kind: 'colocation', id: `${id}-tie`, score: 1_000_000, dependent: id, primary: other, primaryRole: 'Promoted' },
      { kind: 'order', id: `${id}-tie-order`, first: other, firstAction: 'promote', then: id, thenAction: 'start' },
    ];
  const [first, then] = kind === 'prefersBefore' ? [id, other] : [other, id];
  return [
    { kind: 'order', id: `${id}-tie`, first, then, orderKind: kind === 'startsAfter' ? 'Mandatory' : 'Optional' },
  ];
}

/** The configuration that the operator loads once the cluster has formed. */
export function configurationFor(settings: ClusterSettings, before: Configuration): Configuration {
  const { resources, remotes = 0, fencing, watchdog = false, fenceDevices = 2, fenceDelay, noQuorumPolicy } = settings;
  const disks = fenceDisksFor(settings);
  const remoteNames = remoteMachines(remotes).map(machineName);
  const byMessages = [disksDevice(disks), ...(remotes === 0 ? [] : [remotesDevice(remoteNames)])];
  const devices = ['fence1', 'fence2'].slice(0, fenceDevices).map((id) => fenceDevice(id, fenceDelay));
  const options = {
    'stonith-enabled': String(fencing),
    'no-quorum-policy': noQuorumPolicy,
    'stonith-timeout': disks.length > 0 ? '15s' : '10s',
    'cluster-recheck-interval': settings.selfHealing === true ? '15min' : '15s',
    ...(fenceDelay === 'priority' ? { 'priority-fencing-delay': '5' } : {}),
    ...(settings.graceMs === defaultGraceMs ? {} : { 'fencing-grace': `${settings.graceMs ?? 0}ms` }),
    ...(remotes === 0 ? {} : { 'systole-remote-nodes': 'true' }),
    ...(resources.every(({ guest }) => guest === undefined) ? {} : { 'systole-guest-nodes': 'true' }),
    ...(fencing && watchdog ? { 'stonith-watchdog-timeout': `${2 * WATCHDOG_MS}ms` } : {}),
  };
  const handWritten = resources.filter((one) => creatorOf(resources, one) === undefined);
  const created = resources.filter((one) => !handWritten.includes(one));
  const configuration: Configuration = {
    ...emptyConfiguration,
    ...before,
    options: respelled(attributeSets('cluster-options', options), settings.spellingSeed),
    resources: [
      ...remoteNames.map(remoteNode),
      ...handWritten.map((one, index) =>
        withTimeout(
          withAddress(
            asDatabase(
              resource(one, fenceDelay === 'priority' && index === 0 ? 10 : 0, settings.selfHealing),
              settings,
            ),
            one,
          ),
          one.timeoutMs,
        ),
      ),
      ...(disks.length > 0 ? byMessages : fencing && !watchdog ? devices : []),
    ],
    resourceDefaults: attributeSets(
      'defaults',
      settings.duplicatesByDefault === true ? { 'allow-duplicates': 'true' } : {},
    ),
    fencingLevels: levelsFor(settings),
    alerts: settings.alerts === true ? [people] : [],
    constraints: handWritten.flatMap((one) => [...preferenceOf(one), ...dependencyOf(one), ...tieOf(one)]),
  };
  if (created.length === 0 && settings.volume === undefined) return configuration;
  // The order is that of `resources`, so a service can need one that already has its volume.
  const complete = resources.reduce((all, one) => {
    const added = one.service === undefined ? all : withService(all, settings, one);
    const hasVolume = settings.volume === 'replicated' && one.id === firstVolume.name;
    const volume = { ...firstVolume, ...(settings.strictVolume === true && { strict: true }) };
    return hasVolume ? withVolume(added, volume) : added;
  }, withDefaultSelfHealing(configuration));
  const manual = created.flatMap((one) => [...preferenceOf(one), ...tieOf(one)]);
  // A new cluster has its records in the configuration, until it has converted them.
  const source = declaredSoleCopy(machineName(1), 'created');
  const records = volumesOf(complete).map(({ name, clone }) => soleCopyConstraint(name, clone, source));
  return { ...complete, constraints: [...complete.constraints, ...records, ...manual] };
}

/** The value of `health-check` for a service with this warm-up time, which `world/health-checks.ts` reads. */
function checkFor(warmUpMs: number): string {
  return `warm-up ${warmUpMs}`;
}
