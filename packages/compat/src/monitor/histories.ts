/** The operation history and the failed actions, as `crm_mon` lists them in every format. */
import type { OperationRecord } from '@systole/cib';
import {
  type ClusterState,
  failCount,
  type FailedOperation,
  type Instance,
  type Node,
  type PrimitiveInstance,
  topOf,
} from '@systole/pe';
import type { Scope } from './facts.ts';

/** A pending operation has no call id yet, and sorts last. */
const callOrder = ({ callId }: OperationRecord): number => (callId === -1 ? Infinity : callId);

export interface HistoryOfResource {
  /** Undefined if the resource is no longer configured. */
  readonly instance: PrimitiveInstance | undefined;
  readonly id: string;
  /** The fail count over all operations, including expired failures. */
  readonly failures: number;
  /** Seconds since the Unix epoch; 0 if unknown. */
  readonly lastFailure: number;
  /** In order of completion, without notifications and without probes that found the resource stopped. */
  readonly operations: readonly OperationRecord[];
}

export interface HistoryOnNode {
  readonly node: Node;
  readonly resources: readonly HistoryOfResource[];
}

export const isProbe = ({ operation, intervalMs }: OperationRecord): boolean =>
  operation === 'monitor' && intervalMs === 0;

const isListed = (record: OperationRecord): boolean =>
  record.operation !== 'notify' && !(isProbe(record) && record.exitCode === 7);

/** The history of each online node. A resource may be listed without operations. */
export function histories(state: ClusterState, scope: Scope): readonly HistoryOnNode[] {
  const byHistoryId = new Map<string, PrimitiveInstance>();
  for (const instance of state.instances) {
    if (instance.kind !== 'primitive') continue;
    for (const id of [instance.historyId, instance.id]) {
      if (!byHistoryId.has(id)) byHistoryId.set(id, instance);
    }
  }
  return state.cib.status.nodes.flatMap(({ id, name = '', history }) => {
    const node = state.nodeById.get(id) ?? state.nodeByName.get(name);
    if (node?.isOnline !== true || !scope.isNode(node)) return [];
    const resources = history.flatMap((one): readonly HistoryOfResource[] => {
      const instance = byHistoryId.get(one.id);
      // The history of a clone or bundle is shown whole if any part of it is selected.
      const top = instance && topOf(instance, true);
      if (instance !== undefined && !scope.isResource(top?.kind === 'group' ? instance : (top ?? instance))) return [];
      const operations = one.operations.filter(isListed).toSorted((a, b) => callOrder(a) - callOrder(b));
      const { count, lastFailure } = instance === undefined ? { count: 0, lastFailure: 0 } : failCount(instance, node);
      return [{ instance, id: one.id, failures: count, lastFailure, operations }];
    });
    return [{ node, resources }];
  });
}

const notInstalled = 5;
const invalidParameter = 2;
const statusNotInstalled = 7;

/** A probe that fails because the software is not installed only shows that the resource is not running. */
const isExpectedOfProbe = (record: OperationRecord): boolean =>
  isProbe(record) &&
  (record.exitCode === notInstalled || record.exitCode === invalidParameter || record.status === statusNotInstalled);

/** Such a failed probe on the node, or on any node if `node` is undefined. */
export const failedProbe = (
  state: ClusterState,
  instance: Instance,
  node: Node | undefined,
): OperationRecord | undefined =>
  state.failedOperations.find((failed) => {
    const isSame =
      instance.kind === 'clone'
        ? topOf(failed.instance, false) === instance
        : failed.instance.configId === instance.configId;
    return isSame && (node === undefined || failed.node === node) && isExpectedOfProbe(failed.record);
  })?.record;

/** At most one record for each operation and node, in the order of the status section. */
export function failedRecords(state: ClusterState, scope: Scope): readonly FailedOperation[] {
  const found = new Map<string, FailedOperation>();
  for (const { instance, node, record } of state.failedOperations) {
    const key = `${record.key ?? record.id} ${node.name}`;
    if (found.has(key) || !scope.isNode(node) || !scope.isResource(instance) || isExpectedOfProbe(record)) continue;
    found.set(key, { instance, node, record });
  }
  return [...found.values()];
}
