/** Lists the alert recipients with repeated delivery failures. */
import type { AlertFailureRow } from '@systole/api';
import type { AlertResult } from '@systole/alerts/context';

/** Minimum number of consecutive failures to report. A single one may be transient. */
const failuresMin = 3;

export const alertFailures = (results: readonly AlertResult[]): readonly AlertFailureRow[] =>
  results.flatMap(({ alert, to, at, problem, failedInRow }) =>
    problem === undefined || failedInRow < failuresMin
      ? []
      : [{ alert, recipient: to, count: failedInRow, at, problem }],
  );
