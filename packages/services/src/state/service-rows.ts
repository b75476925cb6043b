/** The state of each service. The status, `service list`, the metrics and the console all show these rows. */
import type {
  FailoverRequirements,
  ImpairedStandby,
  ReachabilityRow,
  ResourceRow,
  ServiceData,
  ServiceInstance,
  ServiceRow,
  StatusReport,
} from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { replicationLabel } from '@systole/api/resource-rows';
import { isRunning } from '@systole/api/service-rows';
import {
  type Configuration,
  isRollingBackChange,
  type Lease,
  metaAttribute,
  resourceIdOf,
  serviceFlags,
  type ServiceParts,
  servicesOfConfiguration,
  traitsOf,
  unconditionalValues,
} from '@systole/cib';
import { damagedDatabases } from '@systole/diagnostics/findings/postgresql';
import { isOutOfSync } from '@systole/diagnostics/findings/replicas';
import { isSteady } from '@systole/diagnostics/findings/running';
import { defined, listed } from '@systole/kernel';
import {
  isMeantToRun,
  isUnavailable,
  keepsFailingCheck,
  type Service,
  servicesOf,
  type ServiceState,
} from '@systole/pe/services';
import { clientsInMaintenance, clientsOf, unprobedClients, withReachability } from './clients.ts';
import { describeFailover, observedFailover } from './failover.ts';
import { activeInstances, byNode, doubtAbout, notMonitored, type Servers, stoppedInstance } from './instances.ts';

/** What the configuration specifies about a service. */
export interface ServiceDefinition extends ServiceParts {
  readonly failover?: FailoverRequirements;
  readonly instancesMax?: number;
  readonly areProbesOff?: boolean;
  /** Also depends on what the nodes have found. */
  readonly data?: ServiceData;
  /** What the node that runs it has published for a fast failover. */
  readonly lease?: Lease;
}

type Report = Pick<
  StatusReport,
  | 'quorate'
  | 'nodes'
  | 'resources'
  | 'failures'
  | 'degraded'
  | 'modes'
  | 'transition'
  | 'impairedStandbys'
  | 'reachability'
  | 'jobs'
  | 'versions'
  | 'procedure'
  | 'concurrent'
  | 'troubles'
>;
type Primitive = Service<ResourceRow>;
type Verdict = Pick<ServiceRow, 'state' | 'reason' | 'isUnmonitored'>;

const definitions = new WeakMap<Configuration, readonly ServiceDefinition[]>();

export function serviceDefinitions(configuration: Configuration): readonly ServiceDefinition[] {
  const known = definitions.get(configuration);
  if (known !== undefined) return known;
  const limits = new Map(
    configuration.resources
      .filter(({ kind }) => kind === 'clone')
      .map(({ id, meta }) => [id, metaAttribute(unconditionalValues(meta), 'clone-max')]),
  );
  const found = servicesOfConfiguration(configuration).map((parts) => ({
    ...parts,
    failover: describeFailover(configuration, parts.tops),
    areProbesOff: serviceFlags(configuration, parts, 'client-probes').includes(false),
    ...defined({ instancesMax: limits.get(parts.name) }),
  }));
  definitions.set(configuration, found);
  return found;
}

/** `now` is Unix time in milliseconds. `wasInService` tells whether a primitive was up before, and has not been stopped on purpose. */
export function serviceRows(
  services: readonly ServiceDefinition[],
  report: Report,
  now: number,
  wasInService: (primitive: string) => boolean = () => false,
): readonly ServiceRow[] {
  const primitives = servicesOf(report);
  const failures = Map.groupBy(report.failures, ({ resource }) => resourceIdOf(resource));
  const degraded = Map.groupBy(report.degraded ?? [], ({ resource }) => resourceIdOf(resource));
  const reachability = Map.groupBy(report.reachability ?? [], ({ service }) => service);
  const damaged = damagedDatabases(report);
  const available = report.nodes
    .filter(({ state, standby }) => state === 'online' && standby !== true)
    .map(({ name }) => name);
  const about = (own: readonly Primitive[]): Servers => {
    // The rows of a bundle are named after its replicas.
    const ids = [...new Set(own.flatMap(({ name, rows }) => [name, ...rows.map(({ id }) => resourceIdOf(id))]))];
    return {
      primitives: own,
      failures: ids.flatMap((id) => failures.get(id) ?? []),
      degraded: ids.flatMap((id) => degraded.get(id) ?? []),
      isSteady: isSteady(report),
      names: namesIn(report),
      now,
    };
  };
  return services.flatMap((service): readonly ServiceRow[] => {
    const { readAddress } = service;
    const own = service.ids.flatMap((id) => (id === readAddress?.id ? [] : (primitives.get(id) ?? [])));
    // A group of fence devices, or one that is defined by a template.
    if (own.length > 0 && own.every(({ isFenceDevice }) => isFenceDevice)) return [];
    const volume = own.find(({ name }) => name === service.volume?.primitive);
    const programs = own.filter((one) => one !== volume && !service.addresses.some(({ id }) => id === one.name));
    const servers = about(programs.length > 0 ? programs : own);
    const isStopped = servers.primitives.every(({ state }) => state === 'unwanted');
    const verdicts = reachability.get(service.name) ?? [];
    const active = activeInstances(servers).map((one) => withReachability(one, verdicts));
    const vacant = available.filter((node) => !active.some((one) => one.node === node));
    const isShort = service.isCloned && !isStopped && active.length < (service.instancesMax ?? Infinity);
    const impaired = report.impairedStandbys?.find(({ resource }) => resource === service.name);
    const stopped = vacant.flatMap((node) => stoppedInstance(servers, node) ?? []);
    const missingCopies = lostRedundancy(service, volume);
    const failover = service.failover && {
      ...observedFailover(service.failover, service.lease, missingCopies.length === 0 || hasCurrentSurvivor(volume)),
      ...defined({ obstacle: failoverObstacle(volume) }),
    };
    const holders = programs.length > 0 ? service.addresses.flatMap(({ id }) => primitives.get(id)?.servers ?? []) : [];
    const rows = own.flatMap((one) => one.rows);
    const clients =
      clientsOf(verdicts) ??
      clientsInMaintenance(rows, holders) ??
      (service.areProbesOff === true && holders.length > 0 ? unprobedClients : undefined);
    const row = {
      name: service.name,
      isCloned: service.isCloned,
      resources: service.ids,
      addresses: service.addresses.map(({ id, ip }) => ({
        resource: id,
        ip,
        ...defined({ node: primitives.get(id)?.servers[0] }),
      })),
      ...(readAddress && {
        readAddress: { ip: readAddress.ip, ...defined({ node: primitives.get(readAddress.id)?.servers[0] }) },
      }),
      instances: [...active, ...(isShort ? stopped : [])].toSorted(byNode),
      ...defined({ clients, failover, data: service.data }),
    };
    const expectsReplica = Math.min(service.instancesMax ?? Infinity, report.nodes.length) > 1;
    const whileStopped: Verdict =
      isStopped && isRollingBackChange(report, service.name)
        ? { state: 'changing', reason: 'a change is being rolled back' }
        : { state: 'stopped' };
    const verdict: Verdict = isStopped
      ? whileStopped
      : (outage([...new Set([...(volume ? [volume] : []), ...servers.primitives, ...own])], report) ??
        failingCheck(servers, now) ??
        lostClients(verdicts) ??
        impairment(row, about(own), missingOn(row.instances, impaired, report), [
          ...missingCopies,
          ...damaged.flatMap(({ resource, node }) =>
            service.ids.includes(resource) ? `data files are missing on ${node}` : [],
          ),
          ...unfitInstances(service.name, active, report),
          ...(report.jobs ?? []).flatMap((job) => (job.service === service.name ? (job.problem?.text ?? []) : [])),
          ...(expectsReplica && programs.some(isLonePrimary) ? ['no redundancy (no replica is running)'] : []),
          ...about(volume ? [volume] : []).degraded.map(({ reason }) => reason),
        ]));
    const isInterrupted = !isStopped && own.some((one) => isUnavailable(one) && wasInService(one.name));
    return [{ ...row, ...verdict, ...(isInterrupted && { isInterrupted }) }];
  });
}

/** The states in which a primitive is unavailable. The first that any primitive has decides the state of its service. */
const outages: readonly (readonly [ServiceState, ServiceRow['state'], string])[] = [
  ['crash-loop', 'down', 'is in a crash loop'],
  ['unknown', 'unknown', 'may still be running'],
  ['changing', 'changing', 'is starting, stopping or changing its role'],
  ['no-primary', 'down', 'has no primary'],
  ['down', 'down', 'is not running'],
];

function outage(primitives: readonly Primitive[], report: Report): Verdict | undefined {
  const names = namesIn(report);
  for (const [cause, state, text] of outages) {
    const affected = primitives.find((one) => one.state === cause);
    if (affected === undefined) continue;
    if (state === 'down' && !report.quorate)
      return { state: 'unknown', reason: 'no quorum; it may be running elsewhere' };
    const isData = names.partOf(affected.name)?.kind === 'data';
    const what = cause === 'changing' ? progressOf(affected, isData) : undefined;
    // The state of the volume's agent says nothing to the operator of the service.
    if (isData && cause === 'unknown') return { state, reason: `it ${text}` };
    if (isData && what === undefined && cause !== 'crash-loop') return { state, reason: 'its data is not mounted' };
    return { state, reason: `${names.withinService(affected.name)} ${what ?? text}` };
  }
  return undefined;
}

const volumeSteps: Readonly<Record<string, string>> = { Promoting: 'being mounted', Demoting: 'being unmounted' };

/** `is starting on n1`. */
function progressOf({ rows }: Primitive, isData: boolean): string | undefined {
  const { role = '', nodes = [] } = rows.find((row) => row.role.endsWith('ing')) ?? {};
  const step = isData ? volumeSteps[role] : role.toLowerCase();
  return step === undefined || nodes.length === 0 ? undefined : `is ${step} on ${listed(nodes)}`;
}

function failingCheck({ primitives, degraded, names }: Servers, now: number): Verdict | undefined {
  const failing = primitives.find((one) => keepsFailingCheck(one, degraded, now));
  return failing && { state: 'down', reason: `${names.withinService(failing.name)} keeps failing its health check` };
}

function lostClients(verdicts: readonly ReachabilityRow[]): Verdict | undefined {
  const [cause] = verdicts.flatMap((one) => (one.state === 'unreachable' && one.isOutage === true ? one.cause : []));
  return cause === undefined ? undefined : { state: 'down', reason: `clients cannot connect: ${cause}` };
}

/** The nodes on which a hot standby has no instance, without a failure. A busy cluster may be about to start one. */
const missingOn = (
  instances: readonly ServiceInstance[],
  impaired: ImpairedStandby | undefined,
  report: Report,
): readonly string[] =>
  impaired !== undefined && (isSteady(report) || impaired.waitsFor.length > 0)
    ? impaired.missing.filter((node) => !instances.some((one) => one.node === node))
    : [];

/** A node whose update has failed runs the service as a last resort, with the version that it has. */
const unfitInstances = (
  name: string,
  active: readonly ServiceInstance[],
  { versions = [] }: Report,
): readonly string[] =>
  versions
    .filter(({ service, state, isChanging }) => service === name && state === 'failed' && isChanging !== true)
    .filter(({ node }) => active.some((one) => one.node === node))
    .map(({ node, kind }) => `running on ${node} without the current ${kind}`);

/** The copies of a service's volume that could not take over. */
const lostRedundancy = ({ volume }: ServiceParts, primitive: Primitive | undefined): readonly string[] =>
  (volume?.copies ?? []).flatMap(({ node }) => {
    const { replication } = primitive?.rows.find(({ nodes }) => nodes.includes(node)) ?? {};
    if (replication !== undefined && !isOutOfSync({ replication })) return [];
    const cause = replication === undefined ? 'not running' : (replication.cause ?? replicationLabel(replication));
    return `no redundancy (${node}: ${cause})`;
  });

/** A standby that has lost its primary is disconnected, but its copy is current unless the record names that primary. */
function hasCurrentSurvivor(volume: Primitive | undefined): boolean {
  const rows = volume?.rows ?? [];
  const survivor = rows.find(({ role, flags }) => role === 'Unpromoted' && !flags.includes('unclean'));
  const isPeerLost = rows.some(({ flags }) => flags.includes('unclean'));
  return isPeerLost && survivor !== undefined && survivor.replication?.volume?.soleCopy !== 'peer';
}

/** Without a current copy on another node, a failover does not happen, however long it waits. */
function failoverObstacle(volume: Primitive | undefined): string | undefined {
  const rows = volume?.rows ?? [];
  const isMounted = rows.some(({ role, flags }) => role === 'Promoted' && !flags.includes('unclean'));
  const hasSpare = rows.some((row) => row.role === 'Unpromoted' && !row.flags.includes('unclean') && !isOutOfSync(row));
  return isMounted && !hasSpare ? 'no other node has a current copy of its data' : undefined;
}

const isLonePrimary = ({ rows }: Primitive): boolean =>
  rows.some(({ role, agent }) => role === 'Promoted' && traitsOf(agent).database !== undefined) &&
  rows.every(({ role }) => role === 'Promoted' || role === 'Stopped');

/** For a service that is available. */
function impairment(
  { instances, addresses, readAddress }: Pick<ServiceRow, 'instances' | 'addresses' | 'readAddress'>,
  parts: Servers,
  missing: readonly string[],
  storage: readonly string[],
): Verdict {
  const { primitives, degraded, names } = parts;
  const doubt = unprovenPart(parts, addresses);
  if (doubt !== undefined && doubt.isUnmonitored !== true) return doubt;
  const isFaulty = ({ state, isUnmonitored }: ServiceInstance): boolean =>
    state !== 'healthy' && state !== 'changing' && isUnmonitored !== true;
  const reasons = [
    ...[...Map.groupBy(instances.filter(isFaulty), ({ state }) => state)].map(
      ([state, own]) => `${state} on ${listed(own.map(({ node }) => node))}`,
    ),
    ...(missing.length === 0 ? [] : [`not running on ${listed(missing)}`]),
    ...storage,
    ...(readAddress && readAddress.node === undefined ? [`the read address ${readAddress.ip} is on no node`] : []),
    // Each replica of a bundle can have an address of its own.
    ...primitives
      .flatMap(({ rows }) => rows)
      .filter((row) => row.parts !== undefined && row.role === 'Stopped' && isMeantToRun(row))
      .map(({ id }) => `${id} is not running`),
    ...primitives
      .filter(({ state, rows }) => state === 'unwanted' && rows.some(({ flags }) => flags.includes('disabled')))
      .map(({ name }) => `${names.withinService(name)} is disabled`),
    ...primitives
      .filter(({ state, rows }) => state === 'unwanted' && rows.some(isLeftStopped))
      .map(({ name }) => `${names.withinService(name)} is stopped and not managed`),
    ...addresses.flatMap(({ resource, ip, node }) => {
      if (node !== undefined && !instances.some((one) => one.node === node && isRunning(one)))
        return `${ip} is on a node without a running instance`;
      return degraded.some((one) => one.resource === resource) ? `${names.withinService(resource)} is degraded` : [];
    }),
  ];
  if (reasons.length > 0) return { state: 'degraded', reason: reasons.join('; ') };
  if (primitives.some(({ rows }) => rows.some(({ replication }) => replication?.state === 'unknown')))
    return { state: 'unknown', reason: `replication is ${notMonitored}`, isUnmonitored: true };
  return doubt ?? { state: 'healthy' };
}

const isLeftStopped = ({ flags }: ResourceRow): boolean =>
  flags.includes('left-stopped') && !flags.includes('disabled');

/** A service is healthy only if each of its parts has evidence for an instance that serves clients. */
function unprovenPart(parts: Servers, addresses: ServiceRow['addresses']): Verdict | undefined {
  const holders = addresses.flatMap(({ node }) => node ?? []);
  const doubts = parts.primitives.flatMap(({ rows, servers }) => {
    const active = servers.some((node) => holders.includes(node)) ? holders : servers;
    const serving = rows.filter(({ nodes }) => nodes.some((node) => active.includes(node)));
    const own = serving.flatMap((row) => doubtAbout(row, parts) ?? []);
    return own.length === serving.length ? own : [];
  });
  const worst = doubts.find(({ isUnmonitored }) => isUnmonitored !== true) ?? doubts[0];
  return worst && { state: worst.state, reason: worst.detail, ...defined({ isUnmonitored: worst.isUnmonitored }) };
}
