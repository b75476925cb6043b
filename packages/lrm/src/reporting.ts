/** Records operation results in the history, and reports them to the node. */
import {
  asUnhealthyStart,
  type Health,
  healthName,
  healthOf,
  type OperationRecord,
  withCrashCount,
} from '@systole/cib';
import { type AgentResult, defined, type Epoch } from '@systole/kernel';
import { type AgentDescription, executionStatus, exitCode } from '@systole/ra';
import type { LrmContext } from './lrm-context.ts';
import type { Execute } from './contract.ts';
import { failureContext } from './failure-context.ts';
import { checkTarget } from './health-check.ts';
import { type RunOutcome, succeeded } from './run-outcome.ts';
import { hasSucceeded, isRecorded, lastFailureId, lastId, pendingRecord, recordsOf, type Run } from './record.ts';
import { recordsPending } from './request.ts';
import type { Current, ResourceState } from './resource.ts';
import { isStart, noteResult } from './started-with.ts';

/**
 * Reports an accepted operation as pending. A recurring operation that already has a result keeps it until the next
 * one.
 */
export function announcePending(context: LrmContext, state: ResourceState, request: Execute): void {
  const { operationId, resource, agent } = request;
  if (!isRecorded(request.operation) || !recordsPending(request)) return;
  const record = pendingRecord(request, context.options.node);
  if (request.intervalMs > 0 && state.records.has(record.id)) return;
  state.pending.set(record.id, record);
  context.emit({ type: 'operationPending', operationId, resource, agent, record });
}

export interface Report {
  readonly state: ResourceState;
  readonly current: Current;
  readonly outcome: RunOutcome;
  readonly description: AgentDescription | undefined;
  /** When a recurring operation's exit code last changed. */
  readonly changedAt?: Epoch;
  /** The result is that of a failed health check within its tolerance. */
  readonly isTolerated?: boolean;
  readonly checkFailures?: readonly Epoch[];
}

/** The state of the resource's health check, for the record of a successful operation. */
export const healthAfter = (
  { startedWith }: ResourceState,
  { operation }: Execute,
  isTolerated = false,
): Health | undefined =>
  isTolerated ? 'failing' : startedWith?.isUnhealthy === true && operation !== 'stop' ? 'unhealthy' : undefined;

/** Records a result in the history and reports it. */
export function report(context: LrmContext, details: Report): void {
  const { state, current, outcome, description, changedAt, isTolerated } = details;
  // Record a recurring operation as it was requested, or the policy engine would keep requesting it.
  const request = current.request.intervalMs > 0 ? current.request : current.run;
  const isCancelled = outcome.result.status === executionStatus.cancelled;
  // A notification is informational, so its result cannot fail the transition.
  const result = request.operation === 'notify' && !isCancelled ? succeeded : outcome.result;
  const startCalls = callsOfStart(context, state, current, current.check === 'unhealthy' ? succeeded : result);
  const failure = failureContext(current, state.startedWith, state.records.get(lastFailureId(state.name)));
  const run: Run = {
    request,
    result,
    isPromoted: state.records.get(lastId(state.name))?.operation === 'promote',
    ...(startCalls === undefined ? {} : { startCalls }),
    ...(failure === undefined ? {} : { failureContext: failure }),
    callId: current.callId,
    node: context.options.node,
    ...timesOf(outcome),
    ...(changedAt === undefined ? {} : { changedAt }),
    queueMs: Math.max(0, (current.begunAt ?? context.now) - current.queuedAt),
    ...(description === undefined ? {} : { description }),
    ...defined({
      health: healthAfter(state, request, isTolerated),
      checkFailures: details.checkFailures,
      usualStartMs: checkTarget(request) === undefined ? undefined : state.usualStartMs,
    }),
  };
  const [plain, ...others] = current.check === 'unhealthy' ? recordsOfUnhealthyStart(context, run) : recordsOf(run);
  const alsoKept = request.intervalMs > 0 ? [...others, ...recoveredStart(state)] : others;
  const latest = {
    operation: state.records.get(lastId(state.name)),
    failure: state.records.get(lastFailureId(state.name)),
  };
  const record =
    plain.id === latest.failure?.id && current.check !== 'unhealthy' ? withCrashCount(plain, latest) : plain;
  const isKept = isRecorded(request.operation) && !isCancelled;
  const settled = isKept ? settledFailure(state, request, result) : undefined;
  const uncovered = uncover(
    state,
    pendingRecord(request, context.options.node).id,
    isKept ? [record, ...alsoKept] : [],
  );
  if (isKept) {
    if (settled !== undefined) state.records.delete(settled);
    for (const kept of [record, ...alsoKept]) state.records.set(kept.id, kept);
    noteResult(state, current, result);
    if (state.startedWith !== undefined && startCalls !== undefined)
      state.startedWith = { ...state.startedWith, calls: startCalls };
    context.save(state);
  }
  reportResult(context, { ...request, agent: current.run.agent }, result, {
    record,
    alsoChanged: [...(isKept ? alsoKept : []), ...uncovered.changed],
    removed: settled === undefined ? uncovered.removed : [...uncovered.removed, settled],
    output: outcome.output,
  });
}

/**
 * The start counts as a failure, but the service is running. A successful record therefore follows the failure, and the
 * policy engine decides whether the service moves or stays.
 */
function recordsOfUnhealthyStart(context: LrmContext, run: Run): readonly [OperationRecord, OperationRecord] {
  const [failure] = recordsOf(run);
  const [running] = recordsOf({ ...run, result: succeeded, callId: context.nextCallId() });
  return [{ ...asUnhealthyStart(failure), id: lastFailureId(run.request.resource) }, running];
}

/** The record of an unhealthy start, corrected once the check has passed. */
function recoveredStart({ name, records, startedWith }: ResourceState): readonly OperationRecord[] {
  const record = records.get(lastId(name));
  if (record === undefined || healthOf(record) === undefined || startedWith?.isUnhealthy === true) return [];
  const { [healthName]: _before, ...other } = record.other ?? {};
  return [{ ...record, other }];
}

const callsOfStart = (
  { callId }: LrmContext,
  { startedWith }: ResourceState,
  current: Current,
  result: AgentResult,
): string | undefined =>
  isStart(current.run) && result.status === executionStatus.done && result.exitCode === exitCode.ok
    ? `${current.callId}-${callId}`
    : startedWith?.calls;

/** Reports an operation that was not accepted, without recording it. */
export function refuse(context: LrmContext, request: Execute, result: AgentResult): void {
  const [record] = recordsOf({ request, result, callId: context.nextCallId(), node: context.options.node });
  reportResult(context, request, result, { record, alsoChanged: [], removed: [], output: '' });
}

function reportResult(
  context: LrmContext,
  request: Execute,
  result: AgentResult,
  details: {
    readonly record: OperationRecord;
    readonly alsoChanged: readonly OperationRecord[];
    readonly removed: readonly string[];
    readonly output: string;
  },
): void {
  const { operationId, resource, agent, intervalMs, expectedExitCode } = request;
  context.emit({
    type: 'operationEnded',
    operationId,
    resource,
    agent,
    ...details,
    hasSucceeded: hasSucceeded(result, expectedExitCode),
    isRecurring: intervalMs > 0,
    expectedExitCode,
  });
}

/** Removes a pending record. Unless the result replaces it, the record that it was hiding becomes visible again. */
function uncover(
  state: ResourceState,
  pendingId: string,
  written: readonly OperationRecord[],
): { readonly changed: readonly OperationRecord[]; readonly removed: readonly string[] } {
  if (!state.pending.delete(pendingId) || written.some(({ id }) => id === pendingId))
    return { changed: [], removed: [] };
  const before = state.records.get(pendingId);
  return before === undefined ? { changed: [], removed: [pendingId] } : { changed: [before], removed: [] };
}

/**
 * Returns the id of a failure that this success clears: an earlier failure of the same recurring operation, provided
 * that the operation was requested again since and the resource was not recovered. The policy engine reschedules the
 * operation when its failure expires, and would keep doing so while the failure record remained.
 */
function settledFailure(state: ResourceState, request: Execute, result: AgentResult): string | undefined {
  if (request.intervalMs === 0 || !hasSucceeded(result, request.expectedExitCode)) return undefined;
  const id = lastFailureId(state.name);
  const failure = state.records.get(id);
  if (failure?.operation !== request.operation || failure.intervalMs !== request.intervalMs) return undefined;
  const isNewCommand = failure.transitionKey !== request.transitionKey;
  const isRecovered = (state.records.get(lastId(state.name))?.callId ?? -1) > failure.callId;
  return isNewCommand && !isRecovered ? id : undefined;
}

/** Builds the record of a recovery probe, which replaces the resource's history. */
export function seenRecord(
  context: LrmContext,
  { startedWith }: ResourceState,
  current: Current,
  outcome: RunOutcome,
): OperationRecord {
  const [record] = recordsOf({
    // The probe expected nothing, so whatever it found counts as success.
    request: { ...current.run, expectedExitCode: outcome.result.exitCode },
    result: outcome.result,
    callId: current.callId,
    node: context.options.node,
    ...(startedWith?.calls === undefined ? {} : { startCalls: startedWith.calls }),
    ...timesOf(outcome),
  });
  return record;
}

const timesOf = ({ startedAt, execMs }: RunOutcome): { readonly startedAt?: Epoch; readonly execMs?: number } => ({
  ...(startedAt === undefined ? {} : { startedAt }),
  ...(execMs === undefined ? {} : { execMs }),
});
