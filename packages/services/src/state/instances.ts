/** The instances of a service: the state of its resources on each node. */
import type { FailureRow, ResourceRow, ServiceInstance, StatusReport } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import { replicationLabel } from '@systole/api/resource-rows';
import { byCodeUnit, defined, listed } from '@systole/kernel';
import { isKnownToRun, type Service } from '@systole/pe/services';

/** What the status reports about the primitives of one service, other than its addresses. */
export interface Servers {
  readonly primitives: readonly Service<ResourceRow>[];
  readonly failures: readonly FailureRow[];
  readonly degraded: NonNullable<StatusReport['degraded']>;
  /** The cluster has nothing left to do, apart from retrying failed resources. */
  readonly isSteady: boolean;
  readonly names: ResourceNames;
  /** Unix time in milliseconds. */
  readonly now: number;
}

export function activeInstances(servers: Servers): readonly ServiceInstance[] {
  const placed = servers.primitives.flatMap(({ rows }) =>
    rows.flatMap((row) => row.nodes.map((node) => ({ node, row }))),
  );
  return [...Map.groupBy(placed, ({ node }) => node)].map(([node, own]) => {
    const rows = own.map(({ row }) => row);
    return { node, ...defined({ role: roleOf(rows) }), ...stateOn(node, rows, servers) };
  });
}

/** The status has no row for a stopped instance of a clone, so only its failure shows that it is missing. */
export function stoppedInstance(servers: Servers, node: string): ServiceInstance | undefined {
  const detail = lastFailureOn(node, servers);
  return detail === undefined ? undefined : { node, state: 'failed', detail };
}

export const notMonitored = 'not monitored during maintenance';

export const byNode = (a: ServiceInstance, b: ServiceInstance): number => byCodeUnit(a.node, b.node);

function roleOf(rows: readonly ResourceRow[]): ServiceInstance['role'] {
  if (rows.some(({ role }) => role === 'Promoted')) return 'primary';
  return rows.some(({ role }) => role === 'Unpromoted') ? 'replica' : undefined;
}

function stateOn(node: string, rows: readonly ResourceRow[], servers: Servers): Omit<ServiceInstance, 'node'> {
  const has = (flag: string): boolean => rows.some(({ flags }) => flags.includes(flag));
  const failure = lastFailureOn(node, servers);
  if (has('unclean')) return { state: 'unknown', detail: `${node} cannot be reached` };
  if (has('crash-loop')) return { state: 'failed', detail: `crash loop${failure === undefined ? '' : `; ${failure}`}` };
  if (rows.some(({ failed }) => failed)) return { state: 'failed', ...defined({ detail: failure }) };
  const pending = rows.find((row) => !isKnownToRun(row));
  const missing = servers.primitives.find(
    ({ state, rows: all }) => state !== 'unwanted' && !all.some(({ nodes }) => nodes.includes(node)),
  );
  const incomplete = pending
    ? `${servers.names.withinService(pending.id)} is ${pending.role.toLowerCase()}`
    : missing && `${servers.names.withinService(missing.name)} is stopped`;
  if (incomplete !== undefined) {
    // An instance that is being recovered has not proved that it works again.
    if (failure !== undefined) return { state: 'failed', detail: `${failure}; ${incomplete}` };
    return { state: pending === undefined && servers.isSteady ? 'failed' : 'changing', detail: incomplete };
  }
  const reports = servers.degraded.filter((one) => one.node === node);
  const report = reports.find(({ healthCheck }) => healthCheck !== undefined) ?? reports[0];
  if (report !== undefined)
    return { state: report.healthCheck === undefined ? 'degraded' : 'unhealthy', detail: report.reason };
  const [replication] = rows.flatMap((row) => row.replication ?? []);
  const doubt = rows.map((row) => doubtAbout(row, servers)).find(Boolean);
  if (replication === undefined) return doubt ?? { state: 'healthy' };
  const detail = replicationLabel(replication);
  if (replication.state === 'unknown') return { state: 'unknown', isUnmonitored: true, detail };
  const isWaiting =
    replication.state === 'broken' &&
    replication.volume === undefined &&
    servers.primitives.some(({ state }) => state === 'no-primary');
  // The report says only that it cannot take over. Its data may be intact.
  if (isWaiting) return { state: 'degraded', detail: 'waiting for a primary' };
  const isBroken = replication.state === 'broken' || replication.state === 'invalid';
  return isBroken ? { state: 'degraded', detail } : (doubt ?? { state: 'healthy', detail });
}

type Doubt = Pick<ServiceInstance, 'isUnmonitored'> & { readonly state: 'unknown'; readonly detail: string };

/** Why a running resource cannot be called healthy. Undefined only if there is current evidence that it works. */
export function doubtAbout({ id, flags, nodes, unverified }: ResourceRow, { names, now }: Servers): Doubt | undefined {
  if (flags.includes('maintenance')) return { state: 'unknown', isUnmonitored: true, detail: notMonitored };
  if (unverified === undefined || now < unverified.since) return undefined;
  return unverified.cause === 'disconnected'
    ? { state: 'unknown', detail: `${listed(nodes)} cannot be reached` }
    : { state: 'unknown', isUnmonitored: true, detail: `${names.withinService(id)} is not monitored` };
}

function lastFailureOn(node: string, { failures, names }: Servers): string | undefined {
  const [last] = failures.filter((one) => one.node === node).toSorted((a, b) => b.last - a.last);
  if (last === undefined) return undefined;
  const { resource, operation, reason } = last;
  const what =
    names.partOf(resource) === undefined
      ? `${operation} failed`
      : `${names.withinService(resource)} failed${operation === 'start' || operation === 'stop' ? ` to ${operation}` : ''}`;
  return reason === undefined ? what : `${what}: ${reason}`;
}
