/** Cancels operations: recurring ones, queued ones, and the one in progress if its result is no longer needed. */
import { cancelledName } from '@systole/cib';
import type { LrmContext } from './lrm-context.ts';
import type { Cancel } from './contract.ts';
import { cancelled, withoutRun } from './run-outcome.ts';
import { lastFailureId, operationKey } from './record.ts';
import { report } from './reporting.ts';
import {
  type Current,
  delayTimer,
  hintTimer,
  intervalTimer,
  type Queued,
  type Recurring,
  recurringKey,
  type ResourceState,
} from './resource.ts';

export class Cancellation {
  readonly #context: LrmContext;
  /** Completes an operation in progress that has no process to wait for. */
  readonly #endNow: (state: ResourceState, current: Current) => void;

  constructor(context: LrmContext, endNow: (state: ResourceState, current: Current) => void) {
    this.#context = context;
    this.#endNow = endNow;
  }

  /** Handles a `cancel` input. Always emits a reply. */
  cancel(input: Cancel): void {
    const { operationId, resource, operation, intervalMs } = input;
    const state = this.#context.resources.get(resource);
    const wasKnown = state !== undefined && this.#one(state, operation, intervalMs);
    const removed = state !== undefined && wasKnown ? dropRecord(state, operation, intervalMs) : [];
    if (state !== undefined && this.#markFailureRecord(state, input, removed)) return;
    if (removed.length > 0 && state !== undefined) this.#context.save(state);
    this.#context.emit({
      type: 'operationCancelled',
      ...(operationId === undefined ? {} : { operationId }),
      resource,
      operation,
      intervalMs,
      wasKnown,
      removed,
    });
  }

  /**
   * A failure record outlives its recurring operation, so it has to show that the operation no longer runs. Returns true if
   * there is one. The reply is then a cancelled result, because only a result can change a record.
   */
  #markFailureRecord(state: ResourceState, input: Cancel, removed: readonly string[]): boolean {
    const { operationId, resource, operation, intervalMs } = input;
    const failure = state.records.get(lastFailureId(resource));
    if (operationId === undefined || intervalMs === 0) return false;
    if (failure?.operation !== operation || failure.intervalMs !== intervalMs) return false;
    const marked = { ...failure, other: { ...failure.other, [cancelledName]: 'true' } };
    state.records.set(marked.id, marked);
    this.#context.save(state);
    this.#context.emit({
      type: 'operationEnded',
      operationId,
      resource,
      agent: state.agent,
      record: {
        id: operationKey(resource, operation, intervalMs),
        operation,
        intervalMs,
        callId: failure.callId,
        status: cancelled.status,
        exitCode: cancelled.exitCode,
      },
      alsoChanged: [marked],
      removed,
      output: '',
      hasSucceeded: true,
      isRecurring: true,
      expectedExitCode: cancelled.exitCode,
    });
    return true;
  }

  /** Cancels all recurring operations of a resource, and reports each one. */
  recurring(state: ResourceState): void {
    if (state.hint !== undefined) this.#context.emit({ type: 'stopTimer', id: hintTimer(state) });
    state.hint = undefined;
    for (const { request } of state.recurring.values()) {
      const { operation, intervalMs } = request;
      this.#one(state, operation, intervalMs);
      const removed = dropRecord(state, operation, intervalMs);
      this.#context.emit({
        type: 'operationCancelled',
        resource: state.name,
        operation,
        intervalMs,
        wasKnown: true,
        removed,
      });
    }
  }

  /**
   * Returns false if there is neither a matching recurring operation nor a matching one-time operation that has not
   * started.
   */
  #one(state: ResourceState, operation: string, intervalMs: number): boolean {
    const matches = ({ request }: Queued): boolean =>
      request.operation === operation && request.intervalMs === intervalMs;
    const { current } = state;
    const wasQueued = this.queued(state, matches);
    if (intervalMs === 0) {
      const isWaiting =
        current !== undefined && matches(current) && ['delaying', 'blocked'].includes(current.phase.type);
      if (isWaiting) this.inFlight(state, current);
      else if (current !== undefined && matches(current)) this.#skipCheck(state, current);
      return wasQueued || isWaiting;
    }
    const key = recurringKey(operation, intervalMs);
    this.answerWaiting(state.recurring.get(key));
    const wasRecurring = state.recurring.delete(key);
    this.#context.emit({ type: 'stopTimer', id: intervalTimer(state, key) });
    if (current !== undefined && matches(current)) this.inFlight(state, current);
    return wasRecurring || wasQueued;
  }

  /** The agent is never interrupted, because its result is needed. The health check changes nothing, so it can be. */
  #skipCheck(state: ResourceState, current: Current): void {
    state.current = { ...current, skipsCheck: true };
    if (current.phase.type === 'running' && current.phase.checks !== undefined)
      this.#context.emit({ type: 'killProcess', id: current.phase.processId, signal: 'SIGKILL' });
  }

  /**
   * Reports the cancellation of a recurring operation whose first result is still awaited and will now never arrive.
   */
  answerWaiting(recurring: Recurring | undefined): void {
    if (recurring?.mustReport !== true) return;
    const { operationId, resource, operation, intervalMs } = recurring.request;
    const wasKnown = true;
    this.#context.emit({
      type: 'operationCancelled',
      operationId,
      resource,
      operation,
      intervalMs,
      wasKnown,
      removed: [],
    });
  }

  /** Removes matching queued operations, and reports the one-time ones as cancelled. Returns true if there were any. */
  queued(state: ResourceState, matches: (queued: Queued) => boolean): boolean {
    const taken = state.queue.filter((queued) => matches(queued) && !queued.isAdoption);
    state.queue = state.queue.filter((queued) => !taken.includes(queued));
    for (const queued of taken) {
      if (queued.request.intervalMs > 0) continue;
      const callId = this.#context.nextCallId();
      const phase = { type: 'delaying' } as const;
      const current: Current = { ...queued, run: queued.request, callId, phase, isCancelled: true };
      report(this.#context, { state, current, outcome: withoutRun(cancelled), description: undefined });
    }
    return taken.length > 0;
  }

  /** Cancels the operation in progress. It completes without a result once its process has exited. */
  inFlight(state: ResourceState, current: Current): void {
    const cancelledRun = { ...current, isCancelled: true };
    switch (current.phase.type) {
      case 'running':
        state.current = cancelledRun;
        this.#context.emit({ type: 'killProcess', id: current.phase.processId, signal: 'SIGKILL' });
        break;
      case 'delaying':
      case 'blocked':
        this.#context.emit({ type: 'stopTimer', id: delayTimer(state) });
        this.#endNow(state, cancelledRun);
        break;
      case 'readingSecrets':
      case 'askingDevice':
      case 'awaitingDescription':
        state.current = cancelledRun;
        break;
    }
  }
}

/**
 * Removes the history record of a cancelled recurring operation, and returns the ids to delete from the status section.
 */
function dropRecord(state: ResourceState, operation: string, intervalMs: number): readonly string[] {
  const id = operationKey(state.name, operation, intervalMs);
  const wasPending = state.pending.delete(id);
  return state.records.delete(id) || wasPending ? [id] : [];
}
