/** Corrects the policy engine's status rows where they rest on assumptions instead of observations. */
import { ticketRisks } from '@systole/diagnostics/findings/ticket-risks';
import type { StatusReport } from '@systole/api';
import { isFenceDevice } from '@systole/api/resource-rows';
import type { Cib } from '@systole/cib';
import { absenceCause } from '@systole/crm';
import { defined, describeOutcome } from '@systole/kernel';
import { type ClusterState, evidenceMissingFor, observedRows } from '@systole/pe';
import { serviceNameOf, servicesOf } from '@systole/pe/services';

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
  resources: resourceRows(clusterState),
});

function resourceRows(state: ClusterState): StatusReport['resources'] {
  const resources = observedRows(state);
  const services = servicesOf({ resources, modes: state.options.stopsAll ? ['stop-all'] : [] });
  const probes = Map.groupBy(
    state.failedOperations.filter(({ record }) => record.operation === 'monitor' && record.intervalMs === 0),
    ({ instance }) => instance.configId,
  );
  return resources.map((row) => {
    const name = serviceNameOf(row);
    const serviceState = services.get(name)?.state ?? 'unknown';
    const failedProbes = probes
      .get(name)
      ?.map(({ node, record }) => ({ node: node.name, reason: describeOutcome(record) }));
    const unverified = isFenceDevice(row) ? undefined : evidenceMissingFor(state, row);
    return {
      ...row,
      serviceState,
      ...defined({ unverified }),
      ...(serviceState !== 'up' && failedProbes && { failedProbes }),
    };
  });
}
