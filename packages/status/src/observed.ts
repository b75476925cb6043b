/** Corrects the policy engine's status rows where they rest on assumptions instead of observations. */
import { ticketRisks } from '@systole/diagnostics/findings/ticket-risks';
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { absenceCause } from '@systole/crm';
import { type ClusterState, observedRows } from '@systole/pe';

interface Reading {
  readonly clusterState: ClusterState;
  readonly cib: Cib;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
}

export const ticketMessages = ({ clusterState, cib, at }: Reading): StatusReport['messages'] =>
  ticketRisks(cib, clusterState, at / 1000).map(({ level, text }) => ({ level, text }));

export const asObserved = (
  { clusterState, cib }: Reading,
  nodes: StatusReport['nodes'],
): Pick<StatusReport, 'nodes' | 'resources'> => ({
  nodes: nodes.map((row) =>
    row.unclean === true && row.state !== 'online' ? { ...row, uncleanReason: absenceCause(cib, row.name) } : row,
  ),
  resources: observedRows(clusterState),
});
