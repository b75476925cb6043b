/** Runs a restart, move or relocation. The cluster finishes it, so the shell only begins it and waits. */
import { pendingOperations } from '@systole/cib';
import { factsOf, type OperationFacts, type OperationStatus } from '@systole/language/edits/operation';
import { operationTimeoutMs } from '@systole/language/edits/restart';
import { type Committed, liveCib } from './change.ts';
import type { Context } from './context.ts';
import { waitForResult } from './wait.ts';
import type { WantedState } from '@systole/diagnostics/outcome/wanted-state';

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
export async function untilFinished(context: Context, { planned }: Committed, wanted?: WantedState): Promise<void> {
  const { waitMs = operationTimeoutMs } = context.options;
  const isDone = async (): Promise<boolean> => pendingOperations((await liveCib(context)).configuration).length === 0;
  await waitForResult(context, waitMs, { change: planned, wanted, isDone });
}
