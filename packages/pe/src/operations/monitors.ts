/** Compares the recurring operations that are running with those that should be. */
import { cancelledName, type OperationRecord } from '@systole/cib';
import { executionStatus } from '@systole/kernel';
import type { ConfiguredOperation } from '../configuration/definition.ts';
import type { History, InstanceRole, Node, Observation, PrimitiveInstance } from '../observe/cluster-state.ts';
import { isFailureRecord, isSameOperation } from '../observe/records.ts';
import { findOperation, type OperationName } from '../configuration/operations.ts';
import { isInService } from '../observe/node-conditions.ts';
import { type ChangeContext, changeOf, historyOn } from './changes.ts';

export interface MonitorChange extends OperationName {
  readonly task: 'monitor' | 'cancel';
  readonly node: Node;
  readonly reason: string;
  /** For a monitor to start: the role that it expects. */
  readonly role?: InstanceRole;
  /** For an obsolete monitor: the run to cancel. */
  readonly callId?: number;
  /** A running monitor is replaced or cancelled because the configuration has changed. */
  readonly isRedefined?: true;
}

/** What becomes of an instance in the transition. */
export interface Destiny {
  readonly node: Node | undefined;
  readonly role: InstanceRole;
  /** An operation in the transition ends the monitors on that node, or invalidates their results. */
  readonly isRenewed: boolean;
}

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

const isRunning = ({ intervalMs, status, other }: OperationRecord): boolean =>
  intervalMs > 0 && status !== executionStatus.cancelled && other?.[cancelledName] === undefined;

/** A failure record outlives its operation, so a cancellation based on it would be repeated in every transition. */
const isCancellable = (record: OperationRecord): boolean => isRunning(record) && !isFailureRecord(record);

/** A node cancels a resource's recurring operations when it changes its role. Their records may remain. */
export function runningRecords({ current }: Observation): readonly OperationRecord[] {
  const roleChange = current.findLastIndex(
    ({ operation, callId }) =>
      (operation === 'promote' || operation === 'demote' || operation === 'stop') && callId >= 0,
  );
  return current.filter((record, index) => index > roleChange && isRunning(record));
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
        node === destiny.node
          ? destiny
          : { node, role: 'Stopped', isRenewed: instance.isManaged && instance.activeNodes.includes(node) };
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
  const observation = historyOn(instance, node)?.observation;
  const records =
    observation && runningRecords(observation).filter((one) => one.operation === name && one.intervalMs === intervalMs);
  // A monitor that has failed from its first run has no other record.
  const record = records?.findLast(isCancellable) ?? records?.at(-1);
  if (!covers(operation, role))
    return record !== undefined && isCancellable(record)
      ? { task: 'cancel', name, intervalMs, node, reason: 'it monitors another role' }
      : undefined;
  const start = (reason: string): MonitorChange => ({ task: 'monitor', name, intervalMs, node, role, reason });
  if (record === undefined || isRenewed || record.callId < 0) return start(purposes[role] ?? 'it will run there');

  // A monitor reports only changes, so it must run again to show whether the failure persists.
  if (observation?.expired.some((one) => isSameOperation(one, record) && one.callId >= record.callId) === true)
    return start('its failure has expired');
  return isInService(node) && changeOf(context, instance, node, records?.at(-1) ?? record) !== undefined
    ? { ...start('its definition has changed'), isRedefined: true }
    : undefined;
}

const purposes: Readonly<Partial<Record<InstanceRole, string>>> = {
  Promoted: 'it will be promoted there',
  Stopped: 'it must not run there',
};

/** A monitor that has failed from its first run has only a failure record, which represents it until it expires or is cancelled. */
const standsForMonitor = (record: OperationRecord, { role, current, expired }: Observation): boolean =>
  !isFailureRecord(record) ||
  (role !== 'Stopped' &&
    !expired.includes(record) &&
    !current.some((other) => other !== record && isSameOperation(other, record)));

const hasRun = ({ observation }: History): boolean => observation.current.length > 0;

function obsoleteMonitors({ state, targetOf }: ChangeContext, instance: PrimitiveInstance): MonitorChange[] {
  const found: MonitorChange[] = [];
  if (instance.isRemoved) return found;
  for (const { node, observation } of instance.histories.filter(hasRun))
    for (const record of runningRecords(observation)) {
      // A node that shuts down ends its monitors itself, but maintenance takes effect immediately.
      if ((node.isShutdown && !node.isMaintenance) || !standsForMonitor(record, observation)) continue;
      const { operation: name, intervalMs, callId } = record;
      const cancel = { task: 'cancel', name, intervalMs, node, callId } as const;
      if (instance.isMaintenance || node.isMaintenance) found.push({ ...cancel, reason: 'it is in maintenance mode' });
      else if (
        state.options.cancelsRemoved &&
        isInService(node) &&
        // A final stop ends the monitor anyway.
        (targetOf(instance) !== undefined || !instance.activeNodes.includes(node)) &&
        findOperation(instance.definition, { name, intervalMs }) === undefined
      )
        found.push({ ...cancel, reason: 'the operation is no longer configured', isRedefined: true });
    }
  return found;
}
