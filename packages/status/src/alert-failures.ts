/** Alerts that do not arrive, for the status. */
import type { AlertFailureRow } from '@systole/api';
import type { AlertResult } from '@systole/alerts/context';

/** One attempt may fail by chance. */
const failuresMin = 3;

export const alertFailures = (results: readonly AlertResult[]): readonly AlertFailureRow[] =>
  results.flatMap(({ alert, to, at, problem, failedInRow }) =>
    problem === undefined || failedInRow < failuresMin
      ? []
      : [{ alert, recipient: to, count: failedInRow, at, problem }],
  );
