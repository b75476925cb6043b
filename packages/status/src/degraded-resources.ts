/** Finds the resources whose monitor currently reports that they work, but are degraded. That is not a failure. */
import type { ResourceRow, StatusReport } from '@systole/api';
import { type Cib, resourceIdOf } from '@systole/cib';

/** OCF_DEGRADED and OCF_DEGRADED_PROMOTED. */
const degradedCodes: ReadonlySet<number> = new Set([190, 191]);

export function degradedResources(cib: Cib, rows: readonly ResourceRow[]): Pick<StatusReport, 'degraded'> {
  const degraded = cib.status.nodes.flatMap(({ id: uuid, name: node = uuid, history }) =>
    history.flatMap(({ id, operations }) => {
      const record = operations.find(
        (one) => one.intervalMs > 0 && degradedCodes.has(one.exitCode) && !one.id.endsWith('_last_failure_0'),
      );
      if (record === undefined) return [];
      const row = rows.find((one) => resourceIdOf(one.id) === resourceIdOf(id) && one.nodes.includes(node));
      if (row === undefined) return [];
      const reason = (record.exitReason ?? '') === '' ? 'its agent gives no reason' : (record.exitReason ?? '');
      return [{ resource: row.id, node, reason }];
    }),
  );
  return degraded.length === 0 ? {} : { degraded };
}
