/** Finds the fail counts and histories that no longer describe the resource. */
import type { OperationRecord } from '@systole/cib';

import { stopped } from '../observe/history.ts';
import { isInService } from '../observe/node-conditions.ts';
import { isFailureRecord, isSameOperation } from '../observe/records.ts';
import type { History, Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import { findOperation } from '../configuration/operations.ts';

import { inferredFormerMembers } from '../observe/former-members.ts';
import { failCount } from '../observe/fail-counts.ts';
import { type ChangeContext, changeOf, definitionChange, hasOtherAgent } from './changes.ts';

import { runningRecords } from './monitors.ts';

export interface Cleanup {
  /** `delete` makes the node forget the resource. */
  readonly task: 'clear_failcount' | 'delete';
  readonly instance: PrimitiveInstance;
  readonly node: Node;
  readonly reason: string;
  /** Leaves a note with this time, which prevents a failback. */
  readonly movedAt?: number;
}

interface CleanupContext extends ChangeContext {
  readonly manages: (instance: PrimitiveInstance) => boolean;
}

export function cleanups(context: CleanupContext): readonly Cleanup[] {
  const { state } = context;
  const found: Cleanup[] = [];
  const inferred = inferredFormerMembers(state);

  for (const instance of state.primitives) {
    const add = (task: Cleanup['task'], node: Node, reason: string | undefined): void => {
      if (reason !== undefined) found.push({ task, instance, node, reason });
    };
    const isGone = isUnconfigured(instance);
    // While the cluster may not act on a resource, its failures still describe what is running.
    const mayClear = context.manages(instance) && !instance.cannotStop;
    if (isGone && mayClear)
      for (const node of instance.failCounts.keys())
        if (node.isOnline && node.connection?.isRemoved !== true && hasOwnFailures(instance, node))
          add('clear_failcount', node, 'it is no longer configured');
    for (const history of instance.histories) {
      const { node, observation } = history;
      if (observation !== stopped && mayClear && !(isGone && hasOwnFailures(instance, node)))
        add('clear_failcount', node, whyClear(context, instance, history));
      // The stops on these nodes are the only evidence that the last copy belongs to a hot standby.
      if (inferred.get(instance.definition)?.some((other) => other !== node) !== true)
        add('delete', node, whyDelete(instance, history));
    }
  }
  return found;
}

/** A surplus instance of an anonymous clone shares its history with the instances that remain. */
const isUnconfigured = ({ isRemoved, isUnique }: PrimitiveInstance): boolean => isRemoved && isUnique;

/** The fail count of a virtual machine or container includes those of the resources in it, which are cleared separately. */
const hasOwnFailures = (instance: PrimitiveInstance, node: Node): boolean =>
  instance.failCounts.has(node) && failCount(instance, node).count > 0;

function whyClear(context: ChangeContext, instance: PrimitiveInstance, history: History): string | undefined {
  const {
    node,
    source,
    observation: { current, clearReason },
  } = history;
  // The address of a replica's connection depends on placement, so the observation stage could not compare it.
  if (
    (isUnconfigured(instance) || (instance.replica?.remote === instance && hasOwnFailures(instance, node))) &&
    node.isOnline &&
    source.operations.some((record) => isOutdatedFailure(context, instance, node, record))
  )
    return instance.isRemoved ? 'it is no longer configured' : 'its parameters have changed since it failed';
  if (hasOtherAgent(instance, history) && !instance.activeNodes.includes(node)) return clearReason;
  if (clearReason !== undefined || instance.isRemoved || !hasOwnFailures(instance, node) || !isInService(node))
    return clearReason;

  const hasMonitorChanged = (record: OperationRecord): boolean => {
    const configured = findOperation(
      instance.definition,
      { name: record.operation, intervalMs: record.intervalMs },
      true,
    );
    return configured?.isEnabled !== true || changeOf(context, instance, node, record) !== undefined;
  };
  const isLatest = (record: OperationRecord): boolean =>
    current.findLast((other) => isSameOperation(other, record)) === record;
  const hasChanged =
    definitionChange(context, instance, node) !== undefined ||
    runningRecords(history.observation).some((record) => isLatest(record) && hasMonitorChanged(record));
  return hasChanged ? 'its definition has changed' : undefined;
}

const isOutdatedFailure = (
  context: ChangeContext,
  instance: PrimitiveInstance,
  node: Node,
  record: OperationRecord,
): boolean =>
  isFailureRecord(record) &&
  (record.operation === 'start' || record.operation === 'monitor') &&
  record.digest !== undefined &&
  changeOf(context, instance, node, record) !== undefined;

function whyDelete(instance: PrimitiveInstance, history: History): string | undefined {
  if (!isUnconfigured(instance) && !hasOtherAgent(instance, history)) return undefined;
  // The history of a machine is the evidence that its guest is off.
  if (
    instance.copies.length === 0 &&
    instance.launched.some(({ connectedNode }) => connectedNode?.needsRecovery === true)
  )
    return undefined;
  const { node } = history;
  // Maintenance protects what is running, not the records of a resource that is stopped.
  const isInactive =
    node.isMaintenance && node.connection?.isMaintenance !== true && !instance.activeNodes.includes(node);
  if (!isInactive && !isInService(node)) return undefined;
  return instance.isRemoved ? 'it is no longer configured' : 'its agent has changed';
}
