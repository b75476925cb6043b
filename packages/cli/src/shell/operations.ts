/** Runs a restart, move or relocation. The cluster finishes it, so the shell only begins it and waits. */
import { type Cib, diff, formatVersion, pendingOperations, withMoveKept, withoutOperations } from '@systole/cib';
import { factsOf, type OperationFacts, type OperationStatus } from '@systole/language/edits/operation';
import { operationTimeoutMs } from '@systole/language/edits/restart';
import { liveCib } from './change.ts';
import type { Context } from './context.ts';
import { present } from '../host/time-zone.ts';
import { waitForResult } from './wait.ts';
import type { WantedState } from './wanted-state.ts';

export const operationFacts = (context: Context, status: OperationStatus): OperationFacts => ({
  ...factsOf(status, Date.now()),
  timeoutMs: context.options.waitMs,
  isCopy: context.copy !== undefined,
});

/** The context for the change that begins an operation; `untilFinished` does the waiting. */
export function withoutWaiting(context: Context): Context {
  const { waitMs: _waitMs, ...options } = context.options;
  return context.withOptions(options);
}

/** @throws SystoleError `timedOut`, or `failed` if the cluster does not reach the wanted state. */
export async function untilFinished(context: Context, wanted?: WantedState): Promise<void> {
  const { waitMs = operationTimeoutMs } = context.options;
  // An idle cluster has finished its operations, unless its daemon has not been restarted since an upgrade from 0.3.0.
  const isDone = async (): Promise<boolean> => {
    const cib = await liveCib(context);
    const [operation] = pendingOperations(cib.configuration);
    if (operation === undefined) return true;
    const { transition, cibVersion } = await context.client.status();
    if (transition.state !== 'idle' || cibVersion !== formatVersion(cib.version)) return false;
    const after: Cib = { ...cib, configuration: withoutOperations(cib.configuration, [operation]) };
    const { disturbances } = await import('@systole/diagnostics/decision/plan');
    const isKept = operation.kind === 'move' && disturbances(cib, after, present()).length > 0;
    const finished = isKept ? { ...cib, configuration: withMoveKept(cib.configuration, operation) } : after;
    await context.client.change(diff(cib, finished), { command: `resource ${operation.kind} (done)` });
    return false;
  };
  await waitForResult(context, waitMs, { wanted, isDone });
}
