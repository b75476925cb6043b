/** Machines that are suspended with their watchdog, and graceful shutdowns that cost quorum. */
import { run, shipped, watchdogFaultPlan } from '@systole/simulator';
import { expect, test } from 'vitest';

test.for([1, 2, 3, 4, 5, 6])('watchdog faults keep every law in seed %i', (seed) => {
  const { violation, transcript } = run(watchdogFaultPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});
