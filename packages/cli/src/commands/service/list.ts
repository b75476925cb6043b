/** `systole service list`, and the summary of one service. */
import process from 'node:process';
import type { ServiceRow, StatusReport } from '@systole/api';
import { describeAddresses, isRunning } from '@systole/api/service-rows';
import type { ServiceParts } from '@systole/cib';
import { defined, printableValues, SystoleError } from '@systole/kernel';
import { serviceRows } from '@systole/services/state/service-rows';
import { describeInstances } from '../../render/services.ts';
import { table } from '../../render/table.ts';
import { defaultColumns } from '../../render/wrap.ts';
import type { Context } from '../../shell/context.ts';

/** The JSON output of the `service` commands. */
interface ServiceSummary extends Pick<ServiceRow, 'isCloned' | 'state' | 'reason' | 'instances'> {
  readonly service: string;
  readonly addresses: readonly string[];
  /** The node that has its address or, if it has none, runs its only copy. */
  readonly activeNode?: string;
  readonly nodes: readonly string[];
  /** The nodes on which it is running, but fails its health check. */
  readonly failingNodes: readonly string[];
}

function summaryOf({ name, isCloned, addresses, instances, state, reason }: ServiceRow): ServiceSummary {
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

export function serviceRow(parts: ServiceParts, report: StatusReport): ServiceSummary {
  const [row] = serviceRows([parts], report, Date.now());
  if (row === undefined) throw new SystoleError('invalid', `${parts.name} is a fence device, not a service`);
  return summaryOf(row);
}

export function describeService({ service, isCloned, addresses, activeNode, nodes }: ServiceSummary): string {
  const where = `${service} is running on ${nodes.join(', ')}`;
  if (addresses.length === 0) return `${where}.`;
  return isCloned
    ? `${where}, and ${addresses.join(', ')} ${addresses.length === 1 ? 'is' : 'are'} on ${activeNode}.`
    : `${where}, at ${addresses.join(', ')}.`;
}

/** `service show` has the reason. */
function failoverWord({ failover }: ServiceRow): string {
  if (failover === undefined) return '-';
  if (failover.obstacle !== undefined) return 'unavailable';
  if (failover.isFast === true) return 'fast';
  return failover.waitsFor === undefined ? 'immediate' : failover.needsFencing === true ? 'fencing' : 'quorum';
}

export async function list(context: Context): Promise<void> {
  const report = await context.client.status();
  const { services: rows = [] } = report;
  const hasData = rows.some(({ data }) => data !== undefined && data.storage !== 'unknown');
  const lines = printableValues(rows).map((row) => [
    row.name,
    row.state,
    describeAddresses(row) || '-',
    describeInstances(row) || 'not running',
    failoverWord(row),
    ...(hasData ? [row.data?.storage ?? '-'] : []),
  ]);
  context.answer(
    rows.map((row) => ({
      ...summaryOf(row),
      ...defined({ clients: row.clients, failover: row.failover, data: row.data }),
    })),
    rows.length === 0
      ? 'no services; add one with: systole service add'
      : table(
          [['Service', 'State', 'Address', 'Nodes', 'Failover', ...(hasData ? ['Data'] : [])], ...lines],
          '',
          context.terminal.isTerminal ? process.stdout.columns : defaultColumns,
        ),
  );
}
