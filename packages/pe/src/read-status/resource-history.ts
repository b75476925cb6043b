/**
 * Reads all history entries of one resource on one node, and applies the resulting state and failure handling.
 *
 * Semantics: Pacemaker's unpack_lrm_resource() and process_rsc_state().
 */
import {
  fencingFailures,
  INFINITY,
  type OperationRecord,
  type ResourceHistory,
  resourceIdOf,
  whyNotFenced,
} from '@systole/cib';
import { isProbe } from '../config/operations.ts';
import { secondsOf, wholeNumber } from '../config/values.ts';
import { addReadScore } from '../read-configuration/allowed-nodes.ts';
import {
  type DraftInstance,
  type DraftNode,
  type DraftPrimitive,
  findNode,
  isBundledDraft,
  isRemote,
  type Reader,
  topDraft,
} from '../read-configuration/reader.ts';
import { isActiveRole, type Node, type PrimitiveInstance, rank } from '../cluster-state/nodes-and-instances.ts';
import { targetRole } from '../read-configuration/resource-settings.ts';
import { addActive, block, demandStop, markFailed, withdrawStop } from './active-nodes.ts';
import { expectedExitCode } from '../cluster-state/fail-counts.ts';
import { fence, fenceIfLost } from './fencing.ts';
import { findInstance, removedResource } from './history-owner.ts';
import type { HistoryEntry, ResourceHistoryOnNode } from '../cluster-state/history.ts';
import { compareRecords } from './newer-record.ts';
import { type EntryContext, exit, status } from './entry-context.ts';
import { readResult } from './recorded-operation.ts';

/** Reads a resource's history on a node. Returns the instance that it belongs to, if any. */
export function readResourceHistory(
  reader: Reader,
  node: DraftNode,
  history: ResourceHistory,
): DraftPrimitive | undefined {
  const locks = reader.options.hasShutdownLock;
  if (history.operations.length === 0 && !locks) return undefined;
  const found = findInstance(reader, node, history);
  if (found === undefined && history.operations.length === 0) return undefined;
  const instance = found ?? removedResource(reader, history);
  if (locks) readLock(reader, instance, node, history);

  const before = instance.role;
  const context: EntryContext = { instance, node, onFail: 'ignore' };
  const parsed = isOnlyAbsent(context, history) ? readAbsent(instance) : readEntries(reader, context, history);
  instance.histories.push({ node, source: history, parsed });
  applyState(reader, context);
  applyTargetRole(instance);
  if (rank(before) > rank(instance.role)) instance.role = before;
  return instance;
}

/**
 * Detects the most common history: a single probe that found the resource stopped, with no failure that could expire.
 */
function isOnlyAbsent({ instance, node }: EntryContext, { operations }: ResourceHistory): boolean {
  const record = operations[0];
  return (
    operations.length === 1 &&
    record?.exitCode === exit.notRunning &&
    record.status === status.done &&
    isProbe(record.operation, record.intervalMs) &&
    !record.id.endsWith('_last_failure_0') &&
    (instance.failureTimeoutMs === 0 || !node.failures.has(resourceIdOf(instance.historyId ?? instance.id)))
  );
}

/** Fast path with the same effect that `readEntries` would have on such a history. */
function readAbsent(instance: DraftPrimitive): undefined {
  instance.role = 'Stopped';
  instance.wantedRole = 'Unknown';
}

function readEntries(reader: Reader, context: EntryContext, history: ResourceHistory): ResourceHistoryOnNode {
  const { instance, node } = context;
  instance.role = 'Unknown';
  const entries = entriesOf(history);
  let read = entries;
  for (const entry of entries) {
    if (readResult(reader, context, entry) !== 'reschedule') continue;
    if (wasCancelled(entry, entries)) read = read.filter((one) => one !== entry);
    else reader.rescheduled.add(entry.record);
  }
  const onNode = historyOf(history, read);
  if (context.lastFailure !== undefined) instance.lastFailures.set(node, context.lastFailure);
  noteRecurring(reader, instance, node, onNode);
  return onNode;
}

/** The first history that was read for the instance on the node. */
export function historyOn(instance: PrimitiveInstance, node: Node): ResourceHistoryOnNode | undefined {
  const read = instance.histories.find((history) => history.node === node);
  return read === undefined ? undefined : (read.parsed ?? parseHistory(read.source));
}

/**
 * Whether a last-failure entry belongs to a recurring operation that has been cancelled. The entry outlives the
 * operation's own record; treating it as still active would cancel the operation again in every transition.
 */
const wasCancelled = (failure: HistoryEntry, entries: readonly HistoryEntry[]): boolean =>
  failure.record.id.endsWith('_last_failure_0') && !entries.some((one) => one !== failure && one.key === failure.key);

/** Parses and sorts a history without applying it to any resource. */
export const parseHistory = (source: ResourceHistory): ResourceHistoryOnNode => historyOf(source, entriesOf(source));

function historyOf(source: ResourceHistory, entries: readonly HistoryEntry[]): ResourceHistoryOnNode {
  const { startIndex, stopIndex } = activeRange(entries);
  return { source, id: source.id, entries, startIndex, stopIndex };
}

/** The records, oldest first. Optimized for one or two records: a single probe, or a start and a monitor. */
function entriesOf({ operations }: ResourceHistory): readonly HistoryEntry[] {
  const [first, second] = operations;
  if (operations.length > 2) return operations.toReversed().toSorted(compareRecords).map(parseEntry);
  const isInOrder = first === undefined || second === undefined || compareRecords(first, second) < 0;
  return (isInOrder ? operations : [second, first]).map(parseEntry);
}

const parseEntry = (record: OperationRecord): HistoryEntry => ({
  record,
  operation: record.operation,
  intervalMs: record.intervalMs,
  key: record.key ?? record.id,
  callId: record.callId,
  status: record.status,
  exitCode: record.exitCode,
  expectedExitCode: expectedExitCode(record),
  lastChange: record.lastChange ?? 0,
});

/** Reads a shutdown lock, which makes the resource wait for its node unless the lock has expired. */
function readLock(reader: Reader, instance: DraftPrimitive, node: DraftNode, history: ResourceHistory): void {
  const since = wholeNumber(history.shutdownLock) ?? 0;
  if (since === 0) return;
  const limit = reader.options.shutdownLockLimitMs;
  if (limit > 0 && reader.now > since + secondsOf(limit)) {
    // A live cluster drops the lock from its status when the resource starts.
    if (!reader.options.isLive) reader.demands.push({ type: 'clearHistory', instance, node });
  } else {
    instance.lock = { node, since };
  }
}

type Range = Pick<ResourceHistoryOnNode, 'startIndex' | 'stopIndex'>;

/** Finds the latest start and stop. Without a recorded start, a role change or a successful monitor implies one. */
function activeRange(entries: readonly HistoryEntry[]): Range {
  let stopIndex = -1;
  let startIndex = -1;
  let impliedByMonitor = -1;
  let impliedByRole = -1;
  for (let index = 0; index < entries.length; index += 1) {
    const entry = entries[index] as HistoryEntry;
    switch (entry.operation) {
      case 'stop':
        if (entry.status === 0) stopIndex = index;
        break;
      case 'start':
      case 'migrate_from':
        startIndex = index;
        break;
      case 'promote':
      case 'demote':
        impliedByRole = index;
        break;
      case 'monitor':
        if (impliedByMonitor <= stopIndex && (entry.exitCode === 0 || entry.exitCode === 8)) impliedByMonitor = index;
        break;
      default:
        break;
    }
  }
  if (startIndex === -1) startIndex = impliedByRole === -1 ? impliedByMonitor : impliedByRole;
  return { startIndex, stopIndex };
}

function noteRecurring(
  reader: Reader,
  instance: DraftPrimitive,
  node: DraftNode,
  history: ResourceHistoryOnNode,
): void {
  if (!node.isOnline) return;
  const { entries, startIndex, stopIndex } = history;
  for (let index = 0; index < entries.length; index += 1) {
    const entry = entries[index] as HistoryEntry;
    if (entry.intervalMs === 0 || entry.status === -1) continue;
    if ((startIndex < stopIndex && index <= stopIndex) || index < startIndex) continue;
    reader.activeRecurring.push({ instance, node, operation: entry.operation, intervalMs: entry.intervalMs });
  }
}

function applyState(reader: Reader, context: EntryContext): void {
  const { instance, node } = context;
  const isActive = isActiveRole(instance.role);
  if (instance.role !== 'Unknown') noteProbed(instance, node);
  if (isActive) fenceIfLost(reader, instance, node);
  const failedWith = limitFencing(reader, context);
  const onFail = node.isUnclean ? 'ignore' : failedWith;
  applyFailure(reader, instance, node, onFail, isActive);
  if (instance.isFailed && instance.isConnection) {
    const remote = findNode(reader, instance.id);
    if (remote?.isUnclean === true) remote.isSeen = true;
  }
  if (isActive) {
    addActive(reader, instance, node, failedWith !== 'ignore');
    if (onFail === 'demote' || onFail === 'block') instance.isFailed = true;
    else if (onFail !== 'ignore') markFailed(instance);
  } else {
    noteInactive(reader, instance, node);
    return;
  }
}

/** Blocks the resource instead of fencing its node where that would spread a configuration error. */
function limitFencing(reader: Reader, { instance, node, onFail }: EntryContext): EntryContext['onFail'] {
  if (onFail !== 'fence' || node.isUnclean) return onFail;
  const reason = whyNotFenced(fencingFailures(reader.cib), instance.historyId ?? instance.id, node.name);
  if (reason === undefined) return onFail;
  instance.withheldFencing = [...(instance.withheldFencing ?? []), { node, reason }];
  return 'block';
}

function noteInactive(reader: Reader, instance: DraftPrimitive, node: DraftNode): void {
  if (instance.historyId?.includes(':') === true && instance.parent !== undefined) {
    // Very old histories number their anonymous instances. A stopped one must not be mistaken for a removed one.
    instance.historyId = undefined;
  } else {
    withdrawStop(reader, instance, node);
  }
  // A stop on a migration's source does not stop the resource on the target. Pacemaker overlooks this if the migration
  // failed.
  const isSource = reader.options.isLive || instance.partialMigration?.source === node;
  if (instance.role === 'Stopped' && instance.activeNodes.length > 0 && isSource) instance.role = 'Started';
}

function noteProbed(instance: DraftPrimitive, node: DraftNode): void {
  for (let at: DraftInstance | undefined = instance; at !== undefined; at = at.parent) {
    at.probedNodes.add(node);
    if (at.isUnique) break;
  }
}

function applyFailure(
  reader: Reader,
  instance: DraftPrimitive,
  node: DraftNode,
  onFail: EntryContext['onFail'],
  isActive: boolean,
): void {
  switch (onFail) {
    case 'ignore':
      return;
    case 'demote':
      instance.isFailed = true;
      reader.demands.push({ type: 'demote', instance, node });
      return;
    case 'fence':
      fence(reader, node, `${instance.id} failed there`);
      return;
    case 'standby':
      node.isStandby = true;
      node.isStandbyByFailure = true;
      return;
    case 'block':
      block(instance);
      return;
    case 'ban':
      addReadScore(reader, instance, node, -INFINITY, 'it failed here, and on-fail bans it from this node');
      return;
    case 'stop':
      instance.wantedRole = 'Stopped';
      return;
    case 'restart':
      if (!isActive) return;
      markFailed(instance);
      demandStop(reader, instance, node);
      return;
    case 'restart-container':
      markFailed(instance);
      if (instance.launcher !== undefined && isBundledDraft(instance))
        reader.containersToStop.unshift(instance.launcher);
      else if (instance.launcher !== undefined) demandStop(reader, instance.launcher, node);
      else if (isActive) demandStop(reader, instance, node);
      return;
    case 'reset-remote':
      resetRemote(reader, instance, node, isActive);
      return;
  }
}

function resetRemote(reader: Reader, instance: DraftPrimitive, node: DraftNode, isActive: boolean): void {
  markFailed(instance);
  const remote = reader.options.isFencingEnabled && instance.isConnection ? findNode(reader, instance.id) : undefined;
  if (remote !== undefined && remote.kind !== 'member' && isRemote(remote) && !remote.wasFenced) {
    fence(reader, remote, 'remote connection is unrecoverable');
  }
  if (isActive) demandStop(reader, instance, node);
  // Keep the connection stopped until the reconnect interval has passed and the failure is cleared.
  if (instance.reconnectMs > 0) instance.wantedRole = 'Stopped';
}

/** Applies `target-role`, which can only lower the desired role. */
function applyTargetRole(instance: DraftPrimitive): void {
  const { isPromotable } = topDraft(instance, false);
  const wanted = instance.isDisabled || isPromotable ? targetRole(instance.meta, isPromotable) : undefined;
  if (wanted === undefined) return;
  if (instance.wantedRole === 'Unknown' || rank(wanted) < rank(instance.wantedRole)) instance.wantedRole = wanted;
}
