/** `systole service list`, and the summary of one service. */
import process from 'node:process';
import type { ServiceRow, StatusReport } from '@systole/api';
import { describeAddresses } from '@systole/api/service-rows';
import type { ServiceParts } from '@systole/cib';
import { defined, printableValues } from '@systole/kernel';
import { type ServiceSummary, summaryOf, summaryOfRow } from '@systole/services/state/summary';
import { describeInstances } from '../../render/services.ts';
import { table } from '../../render/table.ts';
import { defaultColumns } from '../../render/wrap.ts';
import type { Context } from '../../shell/context.ts';

export const serviceRow = (parts: ServiceParts, report: StatusReport): ServiceSummary =>
  summaryOf(parts, report, Date.now());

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
      ...summaryOfRow(row),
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
