/** Recovery after a crash at every step of a save. */
import { firstCibRecord } from '@systole/node';
import { expect, test } from 'vitest';
import { StateDirectory } from '../src/world/machines/state-directory.ts';

const records = {
  cib: (lineage: number) => ({ ...firstCibRecord, lineage }),
  membership: (lineage: number) => ({ incarnation: 1, highestNumber: lineage, quorum: { lineage } }),
};
const steps = [0, 1, 2, 3, 4, 5];

test.for(['cib', 'membership'] as const)('two interrupted saves of the %s lose nothing that was read back', (name) => {
  const outcomes = new Set<number>();
  for (const crashes of steps.flatMap((first) => steps.map((second) => [first, second]))) {
    const state = new StateDirectory();
    state.save('cib', records.cib(1));
    state.save('membership', records.membership(1));
    let last = 1;
    for (const [index, crashAt] of crashes.entries()) {
      state.save(name, records[name](index + 2), crashAt);
      const { cib, membership, losses } = state.recover({ wasMember: true });
      const lineage = (name === 'cib' ? cib : membership?.quorum)?.lineage ?? 0;
      expect(losses).toEqual([]);
      expect([last, index + 2], `crashes at steps ${crashes.join()}`).toContain(lineage);
      outcomes.add((last = lineage));
    }
  }
  expect(outcomes).toEqual(new Set([1, 2, 3]));
});
