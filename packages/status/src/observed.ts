/** Corrects the policy engine's status rows where they rest on assumptions instead of observations. */
import { ticketRisks } from '@systole/diagnostics/findings/ticket-risks';
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { absenceCause, observedRows } from '@systole/crm';
import type { ClusterState, ResourceStatusRow } from '@systole/pe';

interface Reading {
  readonly clusterState: ClusterState;
  readonly cib: Cib;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
}

export const ticketMessages = ({ clusterState, cib, at }: Reading): StatusReport['messages'] =>
  ticketRisks(cib, clusterState, at / 1000).map(({ level, text }) => ({ level, text }));

export const asObserved = (
  { clusterState, cib, at }: Reading,
  rows: { readonly nodes: StatusReport['nodes']; readonly resources: readonly ResourceStatusRow[] },
): Pick<StatusReport, 'nodes' | 'resources'> => ({
  nodes: rows.nodes.map((row) =>
    row.unclean === true && row.state !== 'online' ? { ...row, uncleanReason: absenceCause(cib, row.name) } : row,
  ),
  resources: observedRows(rows.resources, { clusterState, cib, now: at / 1000 }),
});
