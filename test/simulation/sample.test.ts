/** A quick sample of simulated clusters. `npm run sim` runs more. */
import { mixedLimits, planFor, quickLimits, run, shipped, volumePlan } from '@systole/simulator';
import { expect, test } from 'vitest';

test('a cluster with a random combination of features keeps every law', () => {
  expect(run(planFor(1, mixedLimits(1, quickLimits)), shipped).violation).toBeUndefined();
});

test.for([2, 3])('a replicated volume loses no write with seed %i', (seed) => {
  expect(run(volumePlan(seed), shipped).violation).toBeUndefined();
});
