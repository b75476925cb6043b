/** The node and failure rows of the status, from the policy engine's evaluation of a CIB. */
import type { FailureRow, NodeRow, StatusReport } from '@systole/api';
import { type Cib, reasonCodeOf, resourceIdOf } from '@systole/cib';
import { lastFailureId } from '@systole/crm';
import { defined, describeOutcome } from '@systole/kernel';
import { type ClusterState, isPrimitive, nextAttempt, type Node, reportStatus } from '@systole/pe';

export const nodeRows = (
  clusterState: ClusterState,
  dc: string | undefined,
  problems: (
    node: string,
  ) => Pick<NodeRow, 'diskProblem' | 'disk' | 'dnsProblem' | 'pendingRestart' | 'watchdogProblem'> = () => ({}),
): StatusReport['nodes'] =>
  reportStatus(clusterState, { isComplete: true }).nodes.map((row) => {
    const node = clusterState.nodeByName.get(row.name);
    const machine = node?.connection?.launcher?.id;
    return {
      ...row,
      ...defined({ machine }),
      ...(row.standby === true && node?.isStandbyByFailure === true ? { standbyByFailure: true } : {}),
      ...(node?.statelessOnly === 'no-watchdog' && { isWatchdogMissing: true as const }),
      ...problems(row.name),
      isDc: row.name === dc,
    };
  });

export const failureRows = (clusterState: ClusterState, { status }: Cib): StatusReport['failures'] =>
  clusterState.nodes.flatMap((node) =>
    [...node.failures].flatMap(([resource, records]) =>
      records
        .filter(({ count }) => count > 0)
        .map(({ operation, intervalMs, count, lastFailure }) => ({
          resource,
          node: node.name,
          operation,
          intervalMs,
          count,
          last: lastFailure,
          ...reasonOf(status, { node: node.name, resource, operation, intervalMs }),
          ...healingOf(clusterState, resource, node),
        })),
    ),
  );

function healingOf(
  state: ClusterState,
  resource: string,
  node: Node,
): Pick<FailureRow, 'isSelfHealing' | 'nextAttempt'> {
  const instances = (state.instancesByConfigId.get(resourceIdOf(resource)) ?? []).filter(isPrimitive);
  const healing = instances.find(({ backoffs, isManaged }) => isManaged && backoffs.has(node));
  if (healing === undefined) return {};
  const isStopped = instances.every(({ copies }) => copies.length === 0);
  return { isSelfHealing: true, ...(isStopped && defined({ nextAttempt: nextAttempt(state, healing) })) };
}

/** The result of a resource's last failure on a node, unless that was a different operation from the one counted. */
function reasonOf(
  { nodes }: Cib['status'],
  failed: { readonly node: string; readonly resource: string; readonly operation: string; readonly intervalMs: number },
): Pick<FailureRow, 'reason' | 'result'> {
  const history = nodes.find(({ name }) => name === failed.node)?.history.find(({ id }) => id === failed.resource);
  // A migration has a single record, whatever its result.
  const id = failed.operation.startsWith('migrate_')
    ? `${failed.resource}_${failed.operation}_0`
    : lastFailureId(failed.resource);
  const record = history?.operations.find((one) => one.id === id);
  if (record?.operation !== failed.operation || record.intervalMs !== failed.intervalMs) return {};
  const { exitCode, status, exitReason } = record;
  return {
    reason: describeOutcome(record),
    result: { exitCode, status, ...defined({ exitReason, reasonCode: reasonCodeOf(record) }) },
  };
}
