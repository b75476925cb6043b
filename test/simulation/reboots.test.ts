/** All nodes run `systole node reboot` at once, with bad updates and faults. */
import { rebootPlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

test.for([1, 2, 3, 4, 5, 6])('a rolling reboot keeps every law in seed %i', (seed) => {
  const { violation, transcript } = run(rebootPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});
