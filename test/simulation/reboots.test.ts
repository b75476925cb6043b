/** All nodes run `systole node reboot` at once, with bad updates and faults. */
import { rebootPlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

test.for([1, 2, 3, 4, 5, 6])('a rolling reboot keeps every law in seed %i', (seed) => {
  const { violation, transcript } = run(rebootPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

test('a primary is not drained while its replica is stale, even if that has a promotion score', () => {
  const base = rebootPlan(37);
  const stale = { kind: 'replication', resource: 'db1', nodes: [1, 2], keepsScore: true, forMs: 45_000 } as const;
  const entries = [
    { at: base.entries[0]?.at ?? 0, fault: stale },
    ...base.entries.map((one) => ({ ...one, at: one.at + 10_000 })),
  ];
  const { violation, transcript } = run({ ...base, faultsMs: base.faultsMs + 30_000, entries }, shipped);
  const lines = transcript.lines(0).join('\n');
  expect(violation, lines).toBeUndefined();
  expect(lines.match(/OPERATOR shutdown/g)).toHaveLength(2);
});
