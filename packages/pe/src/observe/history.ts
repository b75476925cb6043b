/** Reduces one node's history of one resource to an observation. No other history is consulted. */
import type { OperationRecord, ResourceHistory } from '@systole/cib';
import { exitCode as exit } from '@systole/kernel';
import {
  type InstanceRole,
  isActiveRole,
  type Node,
  none,
  type Observation,
  type RecordedFailure,
} from './cluster-state.ts';
import { type Expiry, expiryOf } from './expiry.ts';
import {
  expiredFailure,
  isExcused,
  isResolvedBy,
  judgeFailure,
  moreSevere,
  refusalByWorkingProgram,
} from './failure-policy.ts';
import type { Observer } from './observer.ts';
import {
  chronological,
  describesState,
  expectedExitCode,
  findsNothingInstalled,
  hasSucceeded,
  isFailureRecord,
  isPending,
  isProbe,
  roleAfter,
  verdictOf,
} from './records.ts';
import type { ObservedResource } from './observed-resources.ts';

export const unknown: Observation = {
  role: 'Unknown',
  isKnown: false,
  failure: undefined,
  failures: none,
  warnings: none,
  expired: none,
  current: none,
  pending: none,
  clearReason: undefined,
};

export const stopped: Observation = { ...unknown, role: 'Stopped', isKnown: true };

/** What a record means. */
type Event =
  | { readonly type: 'pending' | 'succeeded' | 'expired'; readonly record: OperationRecord }
  | { readonly type: 'failed'; readonly record: OperationRecord; readonly failure: RecordedFailure };

export function observeHistory(
  observer: Observer,
  observed: ObservedResource,
  node: Node,
  history: ResourceHistory,
): Observation {
  const { operations } = history;
  // Nearly all histories in a large cluster are a single probe that found nothing.
  const isBlank = operations.length === 1 && operations.every(findsStopped);
  if (isBlank && node.failures.size === 0) return stopped;
  const expiry = expiryOf(observer, observed, node, operations);
  if (isBlank && expiry.clearReason === undefined) return stopped;

  const records = chronological(operations);
  const events = records.filter(describesState).map((record) => interpret(observer, observed, node, record, expiry));
  const recordsOf = (test: (event: Event) => boolean): readonly OperationRecord[] =>
    events.some(test) ? events.filter(test).map(({ record }) => record) : none;
  const failures = events.filter((event) => event.type === 'failed').map(({ failure }) => failure);
  const current = currentRun(records);
  const isInFlight = (record: OperationRecord): boolean =>
    isPending(record) && (record.intervalMs === 0 || current.includes(record));
  const role = events.reduce(nextRole, 'Unknown');
  return {
    role,
    isKnown: isActiveRole(role) || events.some(({ type }) => type === 'succeeded' || type === 'failed'),
    failure: failures.length === 0 ? undefined : outstanding(observed, events),
    failures:
      failures.length === 0
        ? none
        : failures.filter(({ response, record }) => response === 'resume' || !expiry.hasExpired(record)),
    warnings: recordsOf(isWarning),
    expired: recordsOf(({ type }) => type === 'expired'),
    current,
    pending: records.some(isPending) ? records.filter(isInFlight) : none,
    clearReason: expiry.clearReason,
  };
}

const findsStopped = (record: OperationRecord): boolean =>
  isProbe(record) && verdictOf(record) === exit.notRunning && !isFailureRecord(record);

const activates = ({ operation }: OperationRecord): boolean => operation === 'start' || operation === 'promote';

const isWarning = ({ type, record }: Event): boolean =>
  type === 'succeeded' && (record.exitCode !== verdictOf(record) || findsNothingInstalled(record));

function interpret(
  observer: Observer,
  observed: ObservedResource,
  node: Node,
  record: OperationRecord,
  expiry: Expiry,
): Event {
  if (isPending(record)) return { type: 'pending', record };
  // An operator may stop an unmanaged resource at any time.
  const isStoppedByHand = !observed.definition.settings.isManaged && verdictOf(record) === exit.notRunning;
  if (hasSucceeded(record) || isStoppedByHand) return { type: 'succeeded', record };
  const refusal = refusalByWorkingProgram(observed, node, record);
  if (refusal !== undefined) return { type: 'failed', record, failure: refusal };
  const hasExpired = expiry.hasExpired(record);
  if (hasExpired && willBeChecked(observer, observed, node, record)) return { type: 'expired', record };
  if (hasExpired && record.intervalMs === 0)
    return { type: 'failed', record, failure: expiredFailure(observed, record) };
  if (findsNothingInstalled(record)) return { type: 'succeeded', record };
  return { type: 'failed', record, failure: judgeFailure(observer, observed, node, record) };
}

/** A failure may have left the resource running. Forgetting it is safe only if a monitor or probe will find out. */
function willBeChecked(observer: Observer, observed: ObservedResource, node: Node, record: OperationRecord): boolean {
  const { operation, intervalMs, isClosed } = record;
  const isReachable = node.isOnline && !node.isUnclean;
  if (intervalMs > 0) return isReachable;
  if (operation === 'migrate_to') return isClosed === true;
  if (operation !== 'start' && operation !== 'stop' && operation !== 'migrate_from') return true;
  const isProbed = !observed.isRemoved && observed.definition.launcherId === undefined && !observer.restrictsProbes;
  return isProbed && isReachable && node.allowsProbes && !node.isShutdown && node.kind !== 'guest';
}

/** Where the outcome is uncertain, the higher role is assumed, because only that rules out a second copy. */
function nextRole(role: InstanceRole, event: Event): InstanceRole {
  const { record } = event;
  switch (event.type) {
    case 'expired':
      return role;
    case 'pending':
      return activates(record) ? roleOnSuccess(role, record, exit.ok) : role;
    case 'succeeded':
      return findsNothingInstalled(record) ? 'Stopped' : roleOnSuccess(role, record, record.exitCode);
    case 'failed':
      return isExcused(event.failure)
        ? roleOnSuccess(role, record, expectedExitCode(record))
        : roleOnFailure(role, event.failure);
  }
}

function roleOnSuccess(role: InstanceRole, record: OperationRecord, exitCode: number): InstanceRole {
  if (exitCode === exit.notRunning) return 'Stopped';
  if (exitCode === exit.promoted || exitCode === exit.degradedPromoted) return 'Promoted';
  return roleAfter.get(record.operation) ?? (isActiveRole(role) ? role : 'Started');
}

function roleOnFailure(role: InstanceRole, { record, response }: RecordedFailure): InstanceRole {
  const verdict = verdictOf(record);
  // The stop has replaced the record of the demotion that preceded it.
  if (response === 'resume') return 'Started';
  // Repeating a demote would fail again, so recovery continues with the stop.
  if (record.operation === 'demote') return response === 'block' ? 'Promoted' : 'Unpromoted';
  if (record.operation === 'promote' || verdict === exit.promoted || verdict === exit.failedPromoted) return 'Promoted';
  return isActiveRole(role) ? role : 'Started';
}

function outstanding(observed: ObservedResource, events: readonly Event[]): RecordedFailure | undefined {
  let open: RecordedFailure | undefined;
  for (const event of events) {
    if (event.type === 'failed' && event.failure.response === 'resume') continue;
    if (event.type === 'failed' && event.failure.response !== 'ignore') open = moreSevere(open, event.failure);
    else if (event.type === 'expired' || event.type === 'pending') continue;
    else if (open !== undefined && isResolvedBy(observed, open, event.record)) open = undefined;
  }
  return open;
}

/** A start or a completed stop ends all recurring operations, and makes everything before it obsolete. */
function currentRun(records: readonly OperationRecord[]): readonly OperationRecord[] {
  const first = records.findLastIndex(
    (record) =>
      record.operation === 'start' ||
      record.operation === 'migrate_from' ||
      (record.operation === 'stop' && hasSucceeded(record)),
  );
  return first <= 0 ? records : records.slice(first);
}
