/** Good and bad edits and restarts of a hot standby, with and without node faults. */
import { rollingRestartPlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

test.for([1, 2])('every roll of seed %i keeps the service up', (seed) => {
  expect(run(rollingRestartPlan(seed), shipped).violation).toBeUndefined();
});
