/** Daemons are stopped one after another during maintenance, in a cluster with watchdog fencing. */
import { type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const leave = (node: number): Fault => ({ kind: 'leave', node, forMs: 15_000 });

test('the last machine keeps running its services, without quorum and then without its daemon', () => {
  const { violation, transcript } = run(
    plan(
      [
        [5, { kind: 'operator', command: { type: 'maintenance', isOn: true } }],
        [7, leave(1)],
        [8, leave(3)],
        [16, leave(2)],
        [40, { kind: 'replay' }],
      ],
      { watchdog: true },
    ),
    shipped,
  );

  const lines = transcript.lines(0, 41_000);
  expect(violation).toBeUndefined();
  expect(lines.filter((line) => line.includes('daemon exited'))).toHaveLength(3);
  expect(lines.filter((line) => line.includes('power off'))).toEqual([]);
});
