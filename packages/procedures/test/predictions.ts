/** Runs the daemon's part of a procedure with the real policy engine. */
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { type Predicting, withPredictions } from '../src/prediction.ts';

export const decided = <T>(steps: Predicting<T>): T =>
  withPredictions(steps, ({ query, cib, present }) => predict(query, cib, present));
