/** Compares the recurring operations that are running with those that should be. */
import type { OperationRecord } from '@systole/cib';
import type { ConfiguredOperation } from '../configuration/definition.ts';
import type { InstanceRole, Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import { findOperation, type OperationName } from './attributes.ts';
import { type ChangeContext, changeOf, isFailureRecord, isInService } from './changes.ts';

export interface MonitorChange extends OperationName {
  readonly task: 'monitor' | 'cancel';
  readonly node: Node;
  readonly reason: string;
  /** For a monitor to start: the role that it expects. */
  readonly role?: InstanceRole;
  /** For an obsolete monitor: the run to cancel. */
  readonly callId?: number;
}

/** What becomes of an instance in the transition. */
export interface Destiny {
  readonly node: Node | undefined;
  readonly role: InstanceRole;
  /** An operation in the transition ends the monitors on that node, or invalidates their results. */
  readonly isRenewed: boolean;
}

const cancelledStatus = 1;

const oneOffs: ReadonlySet<string> = new Set([
  'start',
  'stop',
  'promote',
  'demote',
  'reload-agent',
  'migrate_to',
  'migrate_from',
]);

/** Results are recorded by name and interval, so two operations that share both could not be told apart. */
const recurringOf = ({ operations }: PrimitiveInstance): readonly ConfiguredOperation[] =>
  operations.filter(
    (one) =>
      one.intervalMs > 0 &&
      one.isEnabled &&
      !oneOffs.has(one.name) &&
      !operations.some((other) => other !== one && other.name === one.name && other.intervalMs === one.intervalMs),
  );

function covers({ source }: ConfiguredOperation, role: InstanceRole): boolean {
  return source.role === undefined ? role !== 'Promoted' && role !== 'Stopped' : source.role === role;
}

const isRunning = ({ intervalMs, status }: OperationRecord): boolean => intervalMs > 0 && status !== cancelledStatus;

function runningRecord(
  { histories }: PrimitiveInstance,
  node: Node,
  operation: ConfiguredOperation,
): OperationRecord | undefined {
  const history = histories.find((one) => one.node === node);
  const records =
    operation.source.role === 'Stopped' && history?.current.length === 0 ? history.source.operations : history?.current;
  return records?.findLast(
    (one) => isRunning(one) && one.operation === operation.name && one.intervalMs === operation.intervalMs,
  );
}

export function monitorChanges(
  context: ChangeContext,
  instance: PrimitiveInstance,
  destiny: Destiny,
): readonly MonitorChange[] {
  const changes = obsoleteMonitors(context, instance);
  if (instance.isMaintenance || instance.isBlocked) return changes;
  for (const operation of recurringOf(instance)) {
    const watchesStopped = operation.source.role === 'Stopped' && instance.isUnique;
    for (const node of watchesStopped ? context.state.nodes : [destiny.node]) {
      if (node === undefined || node.isMaintenance) continue;
      const local: Destiny =
        node === destiny.node ? destiny : { node, role: 'Stopped', isRenewed: instance.activeNodes.includes(node) };
      const change = changeOn(context, instance, operation, node, local);
      if (change !== undefined) changes.push(change);
    }
  }
  return changes;
}

function changeOn(
  context: ChangeContext,
  instance: PrimitiveInstance,
  operation: ConfiguredOperation,
  node: Node,
  { role, isRenewed }: Destiny,
): MonitorChange | undefined {
  const { name, intervalMs } = operation;
  const record = runningRecord(instance, node, operation);
  if (!covers(operation, role))
    return record && { task: 'cancel', name, intervalMs, node, reason: 'it monitors another role' };
  const start = (reason: string): MonitorChange => ({ task: 'monitor', name, intervalMs, node, role, reason });
  if (record === undefined || isRenewed || record.callId < 0) return start(purposes[role] ?? 'it will run there');
  return isInService(node) && changeOf(context, instance, node, record) !== undefined
    ? start('its definition has changed')
    : undefined;
}

const purposes: Readonly<Partial<Record<InstanceRole, string>>> = {
  Promoted: 'it will be promoted there',
  Stopped: 'it must not run there',
};

function obsoleteMonitors({ state }: ChangeContext, instance: PrimitiveInstance): MonitorChange[] {
  const found: MonitorChange[] = [];
  for (const { node, current } of instance.histories)
    for (const record of current) {
      if (!isRunning(record) || isFailureRecord(record)) continue;
      const { operation: name, intervalMs, callId } = record;
      const cancel = (reason: string): number => found.push({ task: 'cancel', name, intervalMs, node, callId, reason });
      if (instance.isMaintenance || node.isMaintenance) cancel('it is in maintenance mode');
      else if (
        state.options.cancelsRemoved &&
        isInService(node) &&
        !instance.isRemoved &&
        findOperation(instance.definition, { name, intervalMs }) === undefined
      )
        cancel('the operation is no longer configured');
    }
  return found;
}
