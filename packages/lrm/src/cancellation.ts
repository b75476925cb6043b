/** Cancels operations: recurring ones, those that have not begun, and the one in flight where its result is not needed. */
import type { LrmContext } from './lrm-context.ts';
import type { Cancel } from './contract.ts';
import { cancelled, withoutRun } from './run-outcome.ts';
import { operationKey } from './record.ts';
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
  /** Ends an operation in flight that has no process to wait for. */
  readonly #endNow: (state: ResourceState, current: Current) => void;

  constructor(context: LrmContext, endNow: (state: ResourceState, current: Current) => void) {
    this.#context = context;
    this.#endNow = endNow;
  }

  /** As asked from outside; always answered. */
  cancel(input: Cancel): void {
    const { operationId, resource, operation, intervalMs } = input;
    const state = this.#context.resources.get(resource);
    const wasKnown = state !== undefined && this.#one(state, operation, intervalMs);
    const removed = state !== undefined && wasKnown ? dropRecord(state, operation, intervalMs) : [];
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

  /** Everything that recurs on a resource; each is told. */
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

  /** False if there is no such recurring operation, and no such one-time operation that has not begun. */
  #one(state: ResourceState, operation: string, intervalMs: number): boolean {
    const matches = ({ request }: Queued): boolean =>
      request.operation === operation && request.intervalMs === intervalMs;
    const { current } = state;
    const wasQueued = this.queued(state, matches);
    if (intervalMs === 0) {
      const isWaiting =
        current !== undefined && matches(current) && ['delaying', 'blocked'].includes(current.phase.type);
      if (isWaiting) this.inFlight(state, current);
      return wasQueued || isWaiting;
    }
    const key = recurringKey(operation, intervalMs);
    this.answerWaiting(state.recurring.get(key));
    const wasRecurring = state.recurring.delete(key);
    this.#context.emit({ type: 'stopTimer', id: intervalTimer(state, key) });
    if (current !== undefined && matches(current)) this.inFlight(state, current);
    return wasRecurring || wasQueued;
  }

  /** The first result of a recurring operation is waited for, and will not come: its cancellation is told instead. */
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

  /** Operations that have not begun; the one-time ones among them are reported as cancelled. True if there were any. */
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

  /** Makes the operation in flight end without a result, as soon as its process is gone. */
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

/** A recurring operation that is no more has no place in the status either. */
function dropRecord(state: ResourceState, operation: string, intervalMs: number): readonly string[] {
  const id = operationKey(state.name, operation, intervalMs);
  const wasPending = state.pending.delete(id);
  return state.records.delete(id) || wasPending ? [id] : [];
}
