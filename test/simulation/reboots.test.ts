/** All nodes run `systole node reboot` at once, with bad updates and faults. */
import { rebootPlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const [first, count] = [Number(process.env['REBOOT_FIRST_SEED'] ?? 1), Number(process.env['REBOOT_SEEDS'] ?? 6)];

test.for(Array.from({ length: count }, (_, index) => first + index))(
  'a rolling reboot keeps every law in seed %i',
  (seed) => {
    const { violation, transcript } = run(rebootPlan(seed), shipped);
    expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
  },
);
