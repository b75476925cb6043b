/** Decides which failures no longer count, because `failure-timeout` has passed or the parameters have changed. */
import type { OperationRecord } from '@systole/cib';
import { executionStatus, exitCode as exit } from '@systole/kernel';
import { containerHost } from '../configuration/bundles.ts';
import { secondsOf } from '../configuration/values.ts';
import { findOperation } from '../configuration/operations.ts';
import { changeSince } from '../configuration/digests.ts';
import { parametersOn } from '../configuration/parameters.ts';
import type { Node } from './cluster-state.ts';
import { failCountsOf, totalOf } from './fail-counts.ts';
import { wasFenced } from './node-conditions.ts';
import type { Observer } from './observer.ts';
import { hasSucceeded, isFailureRecord, isPending } from './records.ts';
import type { ObservedResource } from './observed-resources.ts';
import { precedesUpdate } from './standby-revisions.ts';

export interface Expiry {
  readonly hasExpired: (failure: OperationRecord) => boolean;
  /** The fail count no longer applies to `migration-threshold`. */
  readonly isCountVoid: boolean;
  /** Why the fail count is due to be cleared. */
  readonly clearReason: string | undefined;
}

const never: Expiry = { hasExpired: () => false, isCountVoid: false, clearReason: undefined };

export function expiryOf(
  observer: Observer,
  observed: ObservedResource,
  node: Node,
  records: readonly OperationRecord[],
): Expiry {
  const expiry = expiryByTime(observer, observed, node, records);
  const isWorthClearing = (record: OperationRecord): boolean =>
    isOutdated(observer, observed, node, record, records) && isClearable(observed, node, record, records);
  return expiry.clearReason === undefined && records.some(isWorthClearing)
    ? { ...expiry, isCountVoid: true, clearReason: 'its parameters have changed since it failed' }
    : expiry;
}

/**
 * Clearing removes the fail count, and the record only if a successful operation has followed it. If it would remove
 * neither, it would be repeated at every recheck.
 */
function isClearable(
  { name, definition, isBundled }: ObservedResource,
  node: Node,
  failure: OperationRecord,
  records: readonly OperationRecord[],
): boolean {
  if (failCountsOf(node, name, definition.settings.isUnique).length > 0) return true;
  const supersedes = ({ id, exitCode, callId }: OperationRecord): boolean =>
    id.endsWith('_last_0') && exitCode === exit.ok && callId > failure.callId;
  return !isBundled && records.some(supersedes);
}

function expiryByTime(
  observer: Observer,
  observed: ObservedResource,
  node: Node,
  records: readonly OperationRecord[],
): Expiry {
  const { name, definition } = observed;
  const timeout = secondsOf(definition.reconnectIntervalMs || definition.settings.failureTimeoutMs);
  if (timeout === 0) return never;
  const { count, lastFailure } = totalOf(failCountsOf(node, name, definition.settings.isUnique));
  if (count > 0) {
    if (lastFailure === 0 || records.some((record) => awaitsOperator(observed, record))) return never;
    observer.recheckAt(lastFailure + timeout + 1, `the failures of ${name} expire`);
    if (observer.now <= lastFailure + timeout) return never;
  }
  // After a clock correction, only the attribute is moved back.
  const isOld = ({ lastChange, status }: OperationRecord): boolean =>
    status !== executionStatus.notInstalled &&
    lastChange !== undefined &&
    observer.now >= Math.min(lastChange, lastFailure || Infinity) + timeout;
  const hasExpired = (record: OperationRecord): boolean =>
    isOld(record) && !awaitsFencing(observer, observed, record) && !isStillDown(record, records);
  // Clearing a lost connection also removes the record that delays its reconnection.
  const isDue =
    count > 0
      ? records.some(isOld)
      : definition.reconnectIntervalMs > 0 &&
        records.some((record) => isFailureRecord(record) && record.intervalMs > 0 && hasExpired(record));
  return { hasExpired, isCountVoid: true, clearReason: isDue ? 'its failures have expired' : undefined };
}

/** A service that a monitor found stopped is still down, however long ago that was, unless something has happened since. */
const isStillDown = (record: OperationRecord, records: readonly OperationRecord[]): boolean =>
  record.intervalMs > 0 &&
  record.exitCode === exit.notRunning &&
  records.every((other) => other.callId < record.callId || (other.callId === record.callId && !hasSucceeded(other)));

function awaitsOperator({ definition }: ObservedResource, record: OperationRecord): boolean {
  const { operation: name, intervalMs } = record;
  const onFail = findOperation(definition, { name, intervalMs })?.source.onFail;
  return onFail?.toLowerCase() === 'block' && !isPending(record) && !hasSucceeded(record);
}

/** The failure of a connection is the only evidence that its node must be fenced. */
function awaitsFencing(
  { options, nodeByName }: Observer,
  { name, definition }: ObservedResource,
  record: OperationRecord,
): boolean {
  const isLoss = definition.reconnectIntervalMs > 0 && record.intervalMs > 0;
  return isLoss && options.isFencingEnabled && !wasFenced(nodeByName.get(name)?.status);
}

/** New parameters may well be the fix, so they get a new chance on the node. */
function isOutdated(
  observer: Observer,
  observed: ObservedResource,
  node: Node,
  record: OperationRecord,
  records: readonly OperationRecord[],
): boolean {
  if (observed.isRemoved || !isFailureRecord(record) || record.digest === undefined) return false;
  if (record.operation !== 'start' && record.operation !== 'monitor') return false;
  const { definition } = observed;
  if (precedesUpdate(observed.clone, definition, node, record, records)) return true;
  const parameters = Object.fromEntries(parametersOn(observer, observed, node));
  // This address is only known after placement.
  if (definition.isConnection && parameters['addr'] === containerHost) return false;
  return (
    changeSince(observer, record, { definition, node, parameters, mayBeMasked: observer.mayBeMasked }) !== undefined
  );
}
