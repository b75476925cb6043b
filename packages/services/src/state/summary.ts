/** The state of one service, as the `service` commands report it. */
import type { ServiceRow, StatusReport } from '@systole/api';
import { isRunning } from '@systole/api/service-rows';
import type { ServiceParts } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import { serviceRows } from './service-rows.ts';

/** The JSON output of the `service` commands. */
export interface ServiceSummary extends Pick<ServiceRow, 'isCloned' | 'state' | 'reason' | 'instances'> {
  readonly service: string;
  readonly addresses: readonly string[];
  /** The node that has its address or, if it has none, runs its only copy. */
  readonly activeNode?: string;
  readonly nodes: readonly string[];
  /** The nodes on which it is running, but fails its health check. */
  readonly failingNodes: readonly string[];
}

export function summaryOfRow({ name, isCloned, addresses, instances, state, reason }: ServiceRow): ServiceSummary {
  const nodes = instances.filter(isRunning).map(({ node }) => node);
  const activeNode = addresses[0] === undefined ? (isCloned ? undefined : nodes[0]) : addresses[0].node;
  return {
    service: name,
    isCloned,
    addresses: addresses.map(({ ip }) => ip),
    ...defined({ activeNode }),
    nodes,
    failingNodes: instances.filter((one) => one.state === 'unhealthy').map(({ node }) => node),
    state,
    ...defined({ reason }),
    instances,
  };
}

export function summaryOf(parts: ServiceParts, report: StatusReport, now: number): ServiceSummary {
  const [row] = serviceRows([parts], report, now);
  if (row === undefined) throw new SystoleError('invalid', `${parts.name} is a fence device, not a service`);
  return summaryOfRow(row);
}

export function describeService({ service, isCloned, addresses, activeNode, nodes }: ServiceSummary): string {
  const where = `${service} is running on ${nodes.join(', ')}`;
  if (addresses.length === 0) return `${where}.`;
  return isCloned
    ? `${where}, and ${addresses.join(', ')} ${addresses.length === 1 ? 'is' : 'are'} on ${activeNode}.`
    : `${where}, at ${addresses.join(', ')}.`;
}
