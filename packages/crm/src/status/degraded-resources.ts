/** Finds the resources whose monitor currently reports that they work, but are degraded. That is not a failure. */
import { type Cib, type Health, healthOf, type OperationRecord, reasonCodeOf, resourceIdOf } from '@systole/cib';
import { defined, unavailableCause } from '@systole/kernel';
import type { InstanceRow } from '@systole/pe/services';
import { lastFailureId } from './operations.ts';

/** OCF_DEGRADED and OCF_DEGRADED_PROMOTED. */
const degradedCodes: ReadonlySet<number> = new Set([190, 191]);

/** Maintenance mode removes the monitors' records, which must not make an old start count again. */
const startCheckValidMs = 60_000;

export interface DegradedResource {
  readonly resource: string;
  readonly node: string;
  readonly reason: string;
  readonly healthCheck?: Health;
  readonly reasonCode?: string;
  readonly since?: number;
}

export function degradedResources(cib: Cib, rows: readonly InstanceRow[], now: number): readonly DegradedResource[] {
  return cib.status.nodes.flatMap(({ id: uuid, name: node = uuid, history }) =>
    history.flatMap(({ id, operations }) => {
      const failure = operations.find((one) => one.id === lastFailureId(id));
      // Until its first monitor, an unhealthy resource has only the records of its start.
      const record =
        operations.find((one) => one.intervalMs > 0 && degradedCodes.has(one.exitCode) && one !== failure) ??
        operations.find((one) => healthOf(one) === 'unhealthy') ??
        unavailableStart(operations, now);
      if (record === undefined) return [];
      const row = rows.find((one) => describes(one, resourceIdOf(id), node));
      const healthCheck = healthOf(record);
      if (row === undefined || (healthCheck !== undefined && (row.failed || row.role === 'Stopping'))) return [];
      const telling = record.intervalMs === 0 && healthCheck === 'unhealthy' ? failure : record;
      const reason = telling?.exitReason || 'its agent gives no reason';
      const since = healthCheck === 'failing' && record.lastChange !== undefined ? record.lastChange * 1000 : undefined;
      const host = row.inside === undefined ? node : (row.nodes[0] ?? node);
      return [
        {
          resource: row.id,
          node: host,
          reason,
          ...defined({ healthCheck, since, reasonCode: telling && reasonCodeOf(telling) }),
        },
      ];
    }),
  );
}

/** The primitive in a bundle runs on a guest node, which is named after the replica's row. */
const describes = ({ id, inside, nodes }: InstanceRow, resource: string, node: string): boolean =>
  (inside === resource && id === node) || (resourceIdOf(id) === resource && nodes.includes(node));

/** A start or promotion whose check found the service unavailable, until a monitor has a newer result. */
function unavailableStart(operations: readonly OperationRecord[], now: number): OperationRecord | undefined {
  return operations.find(
    ({ intervalMs, exitCode, exitReason = '', callId, lastChange = 0, execMs = 0 }) =>
      intervalMs === 0 &&
      exitCode === 0 &&
      unavailableCause(exitReason) !== undefined &&
      now - (lastChange * 1000 + execMs) < startCheckValidMs &&
      operations.every((other) => other.callId <= callId),
  );
}
