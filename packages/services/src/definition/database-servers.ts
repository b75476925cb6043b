/** The servers of a database in the status report. */
import type { ResourceRow, StatusReport } from '@systole/api';
import { replicationLabel } from '@systole/api/resource-rows';
import type { Definition } from './options.ts';
import { ipsOf } from './programs.ts';
import { nodesOf } from './database-layout.ts';

type Rows = Pick<StatusReport, 'resources'>;

export const serverRow = ({ resources }: Rows, resource: string, node: string): ResourceRow | undefined =>
  resources.find(({ id, nodes }) => id === resource && nodes.includes(node));

/** Whether the standby replicates, and has caught up. */
export const isWorking = (status: Rows, resource: string, node: string): boolean =>
  ['in-sync', 'asynchronous'].includes(serverRow(status, resource, node)?.replication?.state ?? '');

export const primaryOf = ({ resources }: Rows, resource: string): string | undefined =>
  resources.find(({ id, role, failed }) => id === resource && role === 'Promoted' && !failed)?.nodes[0];

/** One line for each node, starting with the primary. */
export function describeServers(status: Rows, resource: string, definition: Definition): string {
  const [primary, [ip]] = [primaryOf(status, resource), ipsOf(definition)];
  const standbys = nodesOf(definition).flatMap((node) => {
    if (node === primary) return [];
    const { replication } = serverRow(status, resource, node) ?? {};
    if (replication === undefined) return `${node} is a standby, and is not running; see "systole status".`;
    return `${node} is a standby: ${replicationLabel(replication)}${replication.cause === undefined ? '' : ` (${replication.cause})`}.`;
  });
  const first = primary && `${primary} is the primary${ip === undefined ? '' : `, at ${ip}`}.`;
  return [first ?? 'There is no primary; see "systole status".', ...standbys].join('\n');
}
