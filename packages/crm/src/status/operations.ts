/**
 * The operation history in the status section: results, pending operations and fail counts.
 *
 * An operation that may activate a resource (start, promote, or either half of a migration) is recorded as pending when
 * the DC's command is delivered. That happens on all members before it can start anywhere, so the next DC knows that it
 * may be in progress. The pending record has its own id, so the last known result remains alongside it. Stops and
 * demotions are recorded the same way, so that the next DC holds back whatever depends on them.
 */
import {
  type AgentName,
  type Cib,
  clusterOption,
  failCountName,
  formatScore,
  healingNotes,
  INFINITY,
  isReloadRecord,
  lastFailureName,
  operationDigest,
  type OperationRecord,
  type OperationResult,
  parseScore,
  type ResourceHistory,
  resourceIdOf,
} from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import { agentName, historyName } from '../contract/transition-action.ts';
import { editNodeState, nodeState, transientAttributes, withAttributes } from './node-state.ts';

const makesActive = new Set(['start', 'promote', 'migrate_to', 'migrate_from']);

export const lastFailureId = (resource: string): string => `${resource}_last_failure_0`;
const pendingId = (resource: string): string => `${resource}_pending_0`;

export interface PendingOperation {
  readonly node: string;
  readonly resource: string;
  readonly agent: AgentName;
  readonly operation: string;
  readonly key: string;
  readonly transitionKey: string;
  readonly migrateSource?: string;
  readonly migrateTarget?: string;
  /**
   * For a start: the digest of its parameters, which identifies the service if the resource is renamed before the
   * result arrives.
   */
  readonly digest?: string;
  /** The DC that requested the operation. */
  readonly orderedBy?: string;
}

/** Undefined for an action that no agent executes. */
export function pendingOperationOf(
  action: TransitionAction,
  node: string,
  transitionKey: string,
): PendingOperation | undefined {
  const { kind, operation, key, source, target, parameters } = action;
  const agent = agentName(action);
  if (kind !== 'rsc' || agent === undefined) return undefined;
  return {
    node,
    resource: historyName(action),
    agent,
    operation,
    key,
    transitionKey,
    ...(source === undefined ? {} : { migrateSource: source }),
    ...(target === undefined ? {} : { migrateTarget: target }),
    ...(operation === 'start' ? { digest: operationDigest(parameters) } : {}),
  };
}

/** Whether the resource may be active during or after the operation. */
export const mayActivate = (operation: string): boolean => makesActive.has(operation);

/** Whether the operation changes whether, where or in which role a resource runs. */
export const changesState = (operation: string): boolean =>
  mayActivate(operation) || operation === 'stop' || operation === 'demote';

export const withPending = (cib: Cib, pending: PendingOperation): Cib =>
  changesState(pending.operation) ? withPendingRecord(cib, pending) : cib;

export function withPendingRecord(cib: Cib, pending: PendingOperation): Cib {
  const { node, resource, agent, operation, key, transitionKey, migrateSource, migrateTarget, orderedBy } = pending;
  const record: OperationRecord = {
    id: pendingId(resource),
    key,
    operation,
    intervalMs: 0,
    callId: -1,
    exitCode: 193,
    status: -1,
    transitionKey,
    transitionMagic: `-1:193;${transitionKey}`,
    onNode: node,
    ...(migrateSource === undefined ? {} : { migrateSource }),
    ...(migrateTarget === undefined ? {} : { migrateTarget }),
    ...(pending.digest === undefined ? {} : { digest: pending.digest }),
    ...(orderedBy === undefined ? {} : { reportedBy: orderedBy }),
  };
  return editHistory(cib, node, { id: resource, agent }, (records) => withRecord(records, record));
}

/** A result, and the node that it is from. */
export interface ResultOnNode extends Omit<OperationResult, 'operationId'> {
  readonly node: string;
}

/** Operations that say nothing about the resource's state. */
const unkept = new Set(['notify']);
const cancelledStatus = 1;

export const affectsState = ({ operation, status }: OperationRecord): boolean =>
  !unkept.has(operation) && status !== cancelledStatus;

/**
 * Records a result, and counts it if it is a failure. The result ends any pending operation, unless it comes from a
 * recurring monitor, which may report after the next command.
 */
export function withResult(cib: Cib, result: ResultOnNode): Cib {
  const { node, resource, agent, record, alsoChanged, removed, hasSucceeded } = result;
  const isKept = affectsState(record);
  const after = editHistory(cib, node, { id: resource, agent }, (records) => {
    const gone = new Set(record.intervalMs > 0 ? removed : [...removed, pendingId(resource)]);
    const left = records.filter(({ id }) => !gone.has(id));
    return isKept ? [record, ...alsoChanged].reduce(withRecord, left) : alsoChanged.reduce(withRecord, left);
  });
  return hasSucceeded || !isKept ? after : withFailure(after, result);
}

/** Removes records of a resource, or (without `records`) all of its history on the node. */
export function withoutRecords(cib: Cib, node: string, resource: string, records?: readonly string[]): Cib {
  const state = nodeState(cib, node);
  if (state === undefined || !state.history.some(({ id }) => id === resource)) return cib;
  return editNodeState(cib, node, (before) => ({
    ...before,
    history:
      records === undefined
        ? before.history.filter(({ id }) => id !== resource)
        : before.history.map((entry) =>
            entry.id === resource
              ? { ...entry, operations: entry.operations.filter(({ id }) => !records.includes(id)) }
              : entry,
          ),
  }));
}

/** Removes the pending record of an operation that was requested but never started. */
export const withoutPending = (cib: Cib, node: string, resource: string): Cib =>
  withoutRecords(cib, node, resource, [pendingId(resource)]);

/**
 * Drops a resource's last failure record if a successful stop or start followed it. While the record remains, the
 * policy engine would clear the failures of a reconfigured resource on every run.
 */
export function withoutOldFailure(cib: Cib, node: string, resource: string): Cib {
  const records = nodeState(cib, node)?.history.find(({ id }) => id === resource)?.operations ?? [];
  const failure = records.find(({ id }) => id === lastFailureId(resource));
  const last = records.find(({ id }) => id === `${resource}_last_0`);
  const isOld =
    last !== undefined && last.exitCode === 0 && last.callId > (failure?.callId ?? Number.POSITIVE_INFINITY);
  return failure === undefined || !isOld ? cib : withoutRecords(cib, node, resource, [failure.id]);
}

function editHistory(
  cib: Cib,
  node: string,
  resource: Pick<ResourceHistory, 'id' | 'agent'>,
  edit: (records: readonly OperationRecord[]) => readonly OperationRecord[],
): Cib {
  return editNodeState(cib, node, (state) => {
    const index = state.history.findIndex(({ id }) => id === resource.id);
    const before = state.history[index];
    const operations = edit(before?.operations ?? []);
    const entry: ResourceHistory = { ...before, id: resource.id, agent: resource.agent, operations };
    return { ...state, history: index < 0 ? [...state.history, entry] : state.history.with(index, entry) };
  });
}

/** Replaces the record with the same id in place, or appends it. */
function withRecord(records: readonly OperationRecord[], record: OperationRecord): readonly OperationRecord[] {
  const index = records.findIndex(({ id }) => id === record.id);
  return index < 0 ? [...records, record] : records.with(index, record);
}

/** Whether the record is that of a real start, and not of a reload. */
export const isStart = (record: OperationRecord): boolean => record.operation === 'start' && !isReloadRecord(record);

/**
 * Counts a failure in the node's attributes. A failed stop counts INFINITY, and so does a failed start with
 * `start-failure-is-fatal`. Recurring monitors, promote, demote, reloads, migrations and `markFailed` count 1. Probes do not
 * count.
 */
function withFailure(cib: Cib, { node, resource, record }: ResultOnNode): Cib {
  const { operation, intervalMs } = record;
  const isFatal =
    operation === 'stop' || (isStart(record) && clusterOption(cib.configuration, 'start-failure-is-fatal'));
  const isMigration = operation === 'migrate_to' || operation === 'migrate_from';
  const counts =
    isFatal || isMigration || intervalMs > 0 || ['start', 'promote', 'demote', 'asyncmon'].includes(operation);
  if (!counts) return cib;
  const valueOf = (name: string): number => parseScore(transientAttributes(nodeState(cib, node)).get(name) ?? '0') ?? 0;
  const before = valueOf(failCountName(resource, operation, intervalMs));
  const retries = lastFailureName(resource, healingNotes.retries, 0);
  const isRetry = isStart(record) && before >= INFINITY;
  const count = isFatal ? INFINITY : Math.min(INFINITY, before + 1);
  return withAttributes(cib, node, {
    [failCountName(resource, operation, intervalMs)]: formatScore(count),
    ...(isRetry && { [retries]: String(valueOf(retries) + 1) }),
    ...(record.lastChange === undefined
      ? {}
      : { [lastFailureName(resource, operation, intervalMs)]: String(record.lastChange) }),
  });
}

export interface FailureSelection {
  readonly resource?: string;
  readonly operation?: string;
  readonly intervalMs?: number;
}

/** The names of a node's fail-count and last-failure attributes that match the selection. */
export function failureAttributes(cib: Cib, node: string, selection: FailureSelection): readonly string[] {
  const { resource, operation, intervalMs } = selection;
  return [...transientAttributes(nodeState(cib, node)).keys()].filter((name) => {
    const match = /^(?:fail-count|last-failure)-(.*?)(?:#(.*)_(\d+))?$/.exec(name);
    if (match === null) return false;
    const [, of = '', kind, interval] = match;
    return (
      (resource === undefined || of === resource || resourceIdOf(of) === resource) &&
      (operation === undefined || kind === operation) &&
      (intervalMs === undefined || Number(interval) === intervalMs)
    );
  });
}
