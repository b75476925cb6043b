/** The daemon's main thread must not run the policy engine, so its part of a procedure yields the predictions that it needs. */
import type { Cib } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Prediction } from '@systole/diagnostics/decision/prediction';

export interface SettleRequest {
  readonly query: Extract<Prediction, { type: 'settle' }>;
  readonly cib: Cib;
  readonly present: Present;
}

/** Is resumed with the settled CIB, or with undefined if the prediction has failed. */
export type Predicting<T> = Generator<SettleRequest, T, Cib | undefined>;

/** For callers that may block. */
export function withPredictions<T>(steps: Predicting<T>, settle: (request: SettleRequest) => Cib | undefined): T {
  let next = steps.next();
  while (next.done !== true) next = steps.next(settle(next.value));
  return next.value;
}
