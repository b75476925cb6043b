/** Resources that are blocked because fencing their node would only spread a configuration error. */
import type { StatusReport } from '@systole/api';
import type { ClusterState } from '@systole/pe';

export function withheldFencing({ instances }: ClusterState): Pick<StatusReport, 'withheldFencing'> {
  const rows = instances.flatMap((instance) =>
    instance.kind === 'primitive'
      ? (instance.withheldFencing ?? []).map(({ node, reason }) => ({ resource: instance.id, node: node.name, reason }))
      : [],
  );
  return rows.length === 0 ? {} : { withheldFencing: rows };
}
