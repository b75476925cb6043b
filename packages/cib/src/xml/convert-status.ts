/**
 * Converts between Pacemaker's status section and Systole's, where they record the same situation differently. The
 * policy engine reads only Systole's form, so it plans for an imported CIB exactly as it does for a running cluster.
 */
import { followsDeparture } from '../model/record-order.ts';
import type { NodeState, OperationRecord, Status } from '../model/status.ts';

/** Exported on a `migrate_to` record only if the other records would suggest the wrong value of `isClosed`. */
const closedAttribute = 'systole-closed';

export function fromXmlStatus(status: Status): Status {
  const nodes = status.nodes.map((node) =>
    lacksMembership(node) ? { ...node, inCluster: String(isConnected(status, node)) } : node,
  );
  return mapDepartures({ ...status, nodes }, ({ other, ...departure }, hasTargetReported) => {
    const { [closedAttribute]: stated, ...rest } = other ?? {};
    const isClosed = stated === undefined ? hasTargetReported : stated === 'true';
    return { ...departure, ...(Object.keys(rest).length > 0 && { other: rest }), ...(isClosed && { isClosed }) };
  });
}

export const toXmlStatus = (status: Status): Status =>
  mapDepartures(status, (departure, hasTargetReported) => {
    const isClosed = departure.isClosed === true;
    return isClosed === hasTargetReported
      ? departure
      : { ...departure, other: { ...departure.other, [closedAttribute]: String(isClosed) } };
  });

/**
 * Older Pacemaker releases record no membership for a remote or guest node that they know. In Systole, that means that
 * the node has never been seen, and needs startup fencing. Only Pacemaker writes `crm-debug-origin` on a node's entry.
 */
const lacksMembership = ({ isRemote, inCluster, other }: NodeState): boolean =>
  isRemote === true && inCluster === undefined && other?.['crm-debug-origin'] !== undefined;

/** A connection resource has the name of its node. */
const isConnected = ({ nodes }: Status, { id, name = id }: NodeState): boolean =>
  nodes.some((host) => {
    const latest = resultsOf(host, name)
      .toSorted((a, b) => a.callId - b.callId)
      .at(-1);
    return latest?.exitCode === 0 && latest.operation !== 'stop';
  });

/** The finished, non-recurring operations of a resource on a node. */
const resultsOf = (node: NodeState | undefined, resource: string): readonly OperationRecord[] =>
  node?.history
    .find(({ id }) => id === resource)
    ?.operations.filter(({ callId, intervalMs }) => callId >= 0 && intervalMs === 0) ?? [];

const isDeparture = ({ operation }: OperationRecord): boolean => operation === 'migrate_to';

/** Systole closes a migration when the target's next result is delivered. In XML, only the records' ages show that. */
function mapDepartures(
  status: Status,
  convert: (departure: OperationRecord, hasTargetReported: boolean) => OperationRecord,
): Status {
  const converted = (resource: string, record: OperationRecord): OperationRecord => {
    if (!isDeparture(record)) return record;
    const target = status.nodes.find(({ id, name = id }) => name === record.migrateTarget);
    const results = record.callId < 0 ? [] : resultsOf(target, resource);
    return convert(
      record,
      results.some((result) => followsDeparture(result, record)),
    );
  };
  const nodes = status.nodes.map((node) => ({
    ...node,
    history: node.history.map((entry) =>
      entry.operations.some(isDeparture)
        ? { ...entry, operations: entry.operations.map((record) => converted(entry.id, record)) }
        : entry,
    ),
  }));
  return { ...status, nodes };
}
