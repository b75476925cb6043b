/** The services of a status report. It imports no code, so the console's page and the shell can load it cheaply. */
import type { RecoveryClass } from '@systole/cib';

/**
 * Most urgent first.
 *
 * - `down`: a part of it is stopped, has failed, has no primary, or keeps failing its health check; or clients can no longer connect.
 * - `unknown`: it may be running on a node that cannot be reached, or its stop has failed; or it is in maintenance.
 * - `degraded`: it is running, but an instance or address has a problem.
 * - `changing`: it is unavailable while it is being started, stopped, moved or promoted.
 * - `healthy`: it is running, and nothing is wrong with it.
 * - `stopped`: it is not meant to run.
 */
export const serviceStates = ['down', 'unknown', 'degraded', 'changing', 'healthy', 'stopped'] as const;

/**
 * An `unhealthy` instance fails its health check. An `unreachable` one passes it, but clients could not connect. A `degraded` one
 * works, but its agent reports a problem.
 */
export const instanceStates = [
  'failed',
  'unknown',
  'unhealthy',
  'unreachable',
  'degraded',
  'changing',
  'healthy',
] as const;

export interface ServiceRow {
  readonly name: string;
  readonly state: (typeof serviceStates)[number];
  /** Why it is not healthy: `failed on n2`, `db has no primary`. */
  readonly reason?: string;
  /** It is `unknown` only because no monitor runs, as during maintenance. */
  readonly isUnmonitored?: true;
  /** It is unavailable after it has been in service, as opposed to being new or starting after a deliberate stop. */
  readonly isInterrupted?: true;
  /** It runs on several nodes at the same time. */
  readonly isCloned: boolean;
  /** The IDs of its resources, including groups and clones. */
  readonly resources: readonly string[];
  /** `node` is absent while no node is known to have the address. */
  readonly addresses: readonly { readonly resource: string; readonly ip: string; readonly node?: string }[];
  /** The `read-ip` of a database. */
  readonly readAddress?: { readonly ip: string; readonly node?: string };
  /** Sorted by node. A cloned service also lists the nodes on which it is stopped because of a failure. */
  readonly instances: readonly ServiceInstance[];
  /** Absent unless it is running with a floating address. */
  readonly clients?: ServiceClients;
  /** Absent if the caller may read only part of the configuration. */
  readonly failover?: FailoverRequirements;
  /** Absent for a stateless service, and if the caller may read only part of the configuration. */
  readonly data?: ServiceData;
}

/**
 * - `replicated`: other nodes have a copy of its data.
 * - `shared`: other nodes can mount the storage that holds it.
 * - `none`: it has been declared to have no data or, with `isInferred`, none was found, which leaves it unknown.
 * - `local`: at least some of it is on one node's own disk, so a failover would leave it behind.
 * - `unknown`: no node has inspected it, because it has not run yet, runs on several nodes, or has no process of its own.
 */
export const dataStorages = ['replicated', 'shared', 'none', 'local', 'unknown'] as const;

/** Where a service keeps its data. */
export interface ServiceData {
  readonly storage: (typeof dataStorages)[number];
  /** The directories on that storage, as far as they are known. */
  readonly directories: readonly string[];
  /** One phrase, such as `local (/var/lib/wiki)` or `none (declared)`. */
  readonly description: string;
  /** The result comes from inspecting the running service, which can miss data. */
  readonly isInferred?: true;
  /** For `local`: how to make the data follow the service. */
  readonly fix?: string;
}

export const clientStates = ['reachable', 'unreachable', 'unverified'] as const;

/** Whether other nodes can connect to a service through its floating address. */
export interface ServiceClients {
  readonly state: (typeof clientStates)[number];
  /** Why it is unreachable or not verified, or which ports are verified. */
  readonly detail?: string;
  /** For `unverified`: the reason as a code, such as `never-reached`. */
  readonly reason?: string;
  /** For `reachable`: the ports that have answered, as `80/tcp`. */
  readonly verifiedPorts?: readonly string[];
  /** The other ports that clients may use. UDP is never tested. */
  readonly unverifiedPorts?: readonly string[];
}

/** The resources of a service on one node, without its addresses. */
export interface ServiceInstance {
  readonly node: string;
  readonly state: (typeof instanceStates)[number];
  /** It is `unknown` only because no monitor runs, as during maintenance. */
  readonly isUnmonitored?: true;
  /** For a promotable clone. */
  readonly role?: 'primary' | 'replica';
  /** The cause of its state, or the state of its replication. */
  readonly detail?: string;
}

export interface FailoverRequirements {
  readonly recoveryClass: RecoveryClass;
  /** `quorum`, `quorum and fencing` or `quorum and a lease of 2s`. Absent if the failover waits for nothing. */
  readonly waitsFor?: string;
  /** Fencing is enabled, and the service is not stateless. */
  readonly needsFencing?: true;
  readonly reason: string;
  /** For a service with `fast-failover`: whether its next failover would begin before its node is fenced. */
  readonly isFast?: boolean;
  /** Why its replicated volume cannot fail over at the moment. The other fields apply once that has ended. */
  readonly obstacle?: string;
}

export const isRunning = ({ state, isUnmonitored }: ServiceInstance): boolean =>
  isUnmonitored === true || ['healthy', 'degraded', 'unreachable', 'unhealthy'].includes(state);

/** The states that occur, most urgent first. */
export function countServices(services: readonly ServiceRow[]): readonly (readonly [ServiceRow['state'], number])[] {
  const groups = Map.groupBy(services, ({ state }) => state);
  return serviceStates.flatMap((state) =>
    groups.has(state) ? [[state, groups.get(state)?.length ?? 0] as const] : [],
  );
}

/** How many services are healthy, of those that are meant to run. */
export const healthyShare = (services: readonly ServiceRow[]): readonly [healthy: number, expected: number] => [
  services.filter(({ state }) => state === 'healthy').length,
  services.filter(({ state }) => state !== 'stopped').length,
];

/** `10.0.0.100, fd00::100 on n1`, with one such part for each node. */
export const describeAddresses = ({
  addresses,
  readAddress,
  state,
}: Pick<ServiceRow, 'addresses' | 'readAddress' | 'state'>): string =>
  [...Map.groupBy(addresses, ({ node }) => node ?? (state === 'unknown' ? 'an unknown node' : 'no node'))]
    .map(([node, own]) => `${own.map(({ ip }) => ip).join(', ')} on ${node}`)
    .concat(readAddress ? `reads at ${readAddress.ip} on ${readAddress.node ?? 'no node'}` : [])
    .join('; ');

/** While the cluster is starting, moving or probing a service, no finding may report yet that it is unavailable. */
export const unavailableServices = (services: readonly ServiceRow[] = []): readonly ServiceRow[] =>
  services.filter(
    ({ state, isUnmonitored }) => ['changing', 'down', 'unknown'].includes(state) && isUnmonitored !== true,
  );

/** What to say instead of "Cluster is healthy" if there is no finding, but a service is not healthy. */
export function describeUnhealthy(services: readonly ServiceRow[] = []): string | undefined {
  const named = ([first, ...others]: readonly ServiceRow[], title: string): string | undefined =>
    first && `${title} ${first.name}${others.length === 0 ? '' : ` and ${others.length} more`}`;
  return (
    named(unavailableServices(services), 'Waiting for') ??
    named(
      services.filter(({ state }) => state === 'degraded'),
      'Degraded:',
    ) ??
    named(
      services.filter(({ state }) => state === 'unknown'),
      'Not monitored:',
    ) ??
    named(
      services.filter(({ clients }) => clients?.reason === 'denied'),
      'Denying requests:',
    )
  );
}

/** Why it is not healthy, or that it is healthy only as far as its own nodes can tell. */
export function serviceRemark({ reason, clients }: Pick<ServiceRow, 'reason' | 'clients'>): string | undefined {
  if (reason !== undefined || clients === undefined) return reason;
  const { state, verifiedPorts = [], unverifiedPorts } = clients;
  if (state === 'unverified') return 'client access not verified';
  return unverifiedPorts === undefined ? undefined : `client access verified only on ${verifiedPorts.join(', ')}`;
}

/** Whether a procedure of this kind is a `service deploy`, with or without `--run`. */
export const isDeployKind = (kind: string): boolean => kind === 'deploy' || kind === 'service-release';
