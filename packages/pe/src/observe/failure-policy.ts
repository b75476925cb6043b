/** What a failure leads to: the response, how long it lasts, and where the resource may no longer run. */
import { type OperationRecord, recordsRefusedStop, whyNotFenced } from '@systole/cib';
import { executionStatus, exitCode as exit } from '@systole/kernel';
import { resolveOperation } from '../configuration/operations.ts';
import type { Cause } from './cause.ts';
import type { Ban, Failure, Node, RecordedFailure, Response } from './cluster-state.ts';
import { failCountsOf } from './fail-counts.ts';
import type { Observer } from './observer.ts';
import { isProbe, isSameOperation, startCallsOf, verdictOf } from './records.ts';
import type { ObservedResource } from './observed-resources.ts';

/** From mildest to most severe. A lasting response stays in effect after recovery, until cleanup or expiry. */
const responses: Readonly<Record<Response, { readonly severity: number; readonly isLasting: boolean }>> = {
  ignore: { severity: 0, isLasting: false },
  resume: { severity: 0, isLasting: false },
  demote: { severity: 1, isLasting: false },
  restart: { severity: 2, isLasting: false },
  reconnect: { severity: 3, isLasting: false },
  'restart-container': { severity: 4, isLasting: false },
  migrate: { severity: 5, isLasting: true },
  block: { severity: 6, isLasting: false },
  stop: { severity: 7, isLasting: true },
  standby: { severity: 8, isLasting: true },
  fence: { severity: 9, isLasting: true },
};

export const isLasting = (response: Response): boolean => responses[response].isLasting;

export const moreSevere = <Kind extends Failure>(a: Kind | undefined, b: Kind): Kind =>
  a !== undefined && responses[a.response].severity > responses[b.response].severity ? a : b;

/** A refusal by a program that had failed before has a fail count, like any other failed stop. */
export function refusalByWorkingProgram(
  { name, definition }: ObservedResource,
  node: Node,
  record: OperationRecord,
): RecordedFailure | undefined {
  if (!recordsRefusedStop(record)) return undefined;
  const counts = failCountsOf(node, name, definition.settings.isUnique);
  if (counts.some(({ operation, count }) => operation === 'stop' && count > 0)) return undefined;
  return { response: 'resume', record, reason: { type: 'stopRefusedBy', resource: name } };
}

export function judgeFailure(
  observer: Observer,
  observed: ObservedResource,
  node: Node,
  record: OperationRecord,
): RecordedFailure {
  const reason: Cause = {
    type: 'operationFailed',
    resource: observed.name,
    operation: isProbe(record) ? 'probe' : record.operation,
  };
  const response = responseTo(observer, observed, node, record);
  if (response === 'fence' && recordsRefusedStop(record))
    return { response: 'block', record, reason, whyNotFenced: 'it would destroy the unsaved data' };
  if (response !== 'fence' || node.isUnclean || node.kind === 'guest') return { response, record, reason };
  const why = whyNotFenced(observer.fencingFailures, observed.name, node.name);
  return why === undefined ? { response, record, reason } : { response: 'block', record, reason, whyNotFenced: why };
}

/** Whatever an expired failure may have left running gets an ordinary stop. */
export const expiredFailure = ({ name }: ObservedResource, record: OperationRecord): RecordedFailure => ({
  response: 'restart',
  record,
  reason: { type: 'failedEarlier', resource: name, operation: record.operation },
});

function responseTo(
  observer: Observer,
  { definition }: ObservedResource,
  node: Node,
  record: OperationRecord,
): Response {
  const { operation: name, intervalMs } = record;
  const { isFencingEnabled } = observer.options;
  const { onFail } = resolveOperation(observer, definition, { name, intervalMs }, node);
  // Repeating such a stop would only fail again.
  if (name === 'stop' && onFail !== 'ignore' && isHopelessHere(record) && !node.isFenceable) return 'block';
  // Without its agent, nobody would notice any further failure of the resource.
  if (onFail === 'ignore' && record.status === executionStatus.notInstalled) return 'restart';
  if (onFail === 'fence' && !isFencingEnabled) return 'stop';
  if (onFail !== undefined && onFail !== 'restart-container') return onFail;
  if (definition.launcherId !== undefined) return 'restart-container';
  // A connection that was never established has left nothing running unobserved.
  const wasEstablished = definition.isConnection && name !== 'start' && !isProbe(record);
  if (wasEstablished) return definition.settings.isManaged ? 'reconnect' : 'restart';
  if (name !== 'stop') return 'restart';
  return isFencingEnabled ? 'fence' : 'block';
}

/** Whether a later successful operation shows that the response has been executed, or is no longer needed. */
export function isResolvedBy(
  { definition }: ObservedResource,
  failure: RecordedFailure,
  success: OperationRecord,
): boolean {
  const { response, record } = failure;
  if (success.operation === 'monitor' && success.exitCode === exit.notRunning) return true;
  if (isLasting(response) || (response === 'reconnect' && definition.reconnectIntervalMs > 0)) return false;
  if (success.operation === 'monitor') return isSameOperation(record, success);
  if (success.operation !== 'demote' || response === 'demote') return true;
  // A demotion may be only the first step of the recovery. It also replaces the record of a start that has completed the recovery.
  return (startCallsOf(success)?.began ?? -1) > record.callId;
}

const localExitCodes: ReadonlySet<number | undefined> = new Set([exit.arguments, exit.permission, exit.installed]);
const localStatuses: ReadonlySet<number> = new Set([
  executionStatus.errorHard,
  executionStatus.notInstalled,
  executionStatus.noFenceDevice,
  executionStatus.noSecrets,
]);

/** The error is caused by the node's setup, which a restart does not change. */
const isHopelessHere = (record: OperationRecord): boolean =>
  localStatuses.has(record.status) ||
  localExitCodes.has(verdictOf(record)) ||
  (verdictOf(record) === exit.unimplemented && record.intervalMs === 0);

/** The ban that a failure causes for as long as its record exists. */
export function banAfter(failure: RecordedFailure, node: Node): Ban | undefined {
  const { response, record } = failure;
  if (isExcused(failure) || response === 'resume') return undefined;
  if (response === 'stop') return { node: undefined, reason: { type: 'stoppedByFailure' } };
  if (verdictOf(record) === exit.configured || record.status === executionStatus.errorFatal)
    return { node: undefined, reason: { type: 'fatalFailure' } };
  if (record.status === executionStatus.notInstalled) return { node, reason: { type: 'agentMissing' } };
  if (isHopelessHere(record)) return { node, reason: { type: 'localFailure' } };
  if (response === 'migrate') return { node, reason: { type: 'bannedByFailure' } };
  return record.operation === 'stop' ? { node, reason: { type: 'failedStop' } } : undefined;
}

/** The highest role that the resource may have while the failure is outstanding. */
export function roleLimitAfter(
  { definition }: ObservedResource,
  { response, record }: Failure,
): 'Stopped' | 'Unpromoted' | undefined {
  if (response === 'stop' || (response === 'reconnect' && definition.reconnectIntervalMs > 0)) return 'Stopped';
  return record?.operation === 'promote' && response !== 'demote' ? 'Unpromoted' : undefined;
}

/** The operation counts as successful: the operator said so, or stopping the container will complete it. */
export const isExcused = ({ response, record }: RecordedFailure): boolean =>
  response === 'ignore' || (response === 'restart-container' && record.operation === 'stop');
