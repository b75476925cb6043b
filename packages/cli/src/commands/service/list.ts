/** `systole service list`, and the summary of one service. */
import type { StatusReport } from '@systole/api';
import { resourceIdOf, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { describeFailover } from '@systole/diagnostics/text/recovery';
import { printableValues } from '@systole/kernel';
import { isKnownToRun } from '@systole/pe/services';
import { table } from '../../render/table.ts';
import type { Context } from '../../shell/context.ts';

interface ServiceRow {
  readonly service: string;
  /** It runs on several nodes at the same time. */
  readonly isCloned: boolean;
  readonly addresses: readonly string[];
  /** The node that has its address or, if it has none, runs its only copy. */
  readonly activeNode?: string;
  readonly nodes: readonly string[];
  /** The nodes on which it is running, but has failed or fails its health check. */
  readonly failingNodes: readonly string[];
}

export function serviceRow({ name, isCloned, servers, addresses }: ServiceParts, report: StatusReport): ServiceRow {
  const { resources, degraded = [] } = report;
  const placesOf = (id: string): readonly string[] =>
    resources.filter((row) => resourceIdOf(row.id) === id && isKnownToRun(row)).flatMap((row) => row.nodes);
  const [first = [], ...others] = (servers.length > 0 ? servers : addresses.map(({ id }) => id)).map(placesOf);
  const nodes = first.filter((node) => others.every((places) => places.includes(node))).toSorted();
  const isFailing = (node: string): boolean =>
    degraded.some(
      (one) => one.node === node && one.healthCheck !== undefined && servers.includes(resourceIdOf(one.resource)),
    );
  const [activeNode] = addresses[0] === undefined ? (isCloned ? [] : nodes) : placesOf(addresses[0].id);
  return {
    service: name,
    isCloned,
    addresses: addresses.map(({ ip }) => ip),
    ...(activeNode === undefined ? {} : { activeNode }),
    nodes,
    failingNodes: nodes.filter(isFailing),
  };
}

export function describeService({ service, isCloned, addresses, activeNode, nodes }: ServiceRow): string {
  const where = `${service} is running on ${nodes.join(', ')}`;
  if (addresses.length === 0) return `${where}.`;
  return isCloned
    ? `${where}, and ${addresses.join(', ')} is on ${activeNode}.`
    : `${where}, at ${addresses.join(', ')}.`;
}

export async function list(context: Context): Promise<void> {
  const [{ configuration }, report] = await Promise.all([context.client.cib(), context.client.status()]);
  const rows = servicesOfConfiguration(configuration).map((parts) => ({
    ...serviceRow(parts, report),
    failover: describeFailover(configuration, parts.tops),
  }));
  const lines = printableValues(rows).map(
    ({ service, addresses, activeNode = 'no node', nodes, failingNodes, failover }) => [
      service,
      addresses.length === 0 ? '-' : `${addresses.join(', ')} on ${activeNode}`,
      nodes.map((node) => (failingNodes.includes(node) ? `${node} (unhealthy)` : node)).join(', ') || 'not running',
      `${failover.waitsFor ?? 'nothing'} (${failover.reason})`,
    ],
  );
  context.answer(
    rows,
    rows.length === 0
      ? 'no services; add one with: systole service add'
      : table([['Service', 'Address', 'Running on', 'Failover waits for'], ...lines]),
  );
}
