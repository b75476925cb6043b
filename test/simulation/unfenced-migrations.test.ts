/** Without fencing, the network splits during a live migration from n1 to n2, and the hypervisors complete it anyway. */
import { type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const common = { kind: 'primitive', members: [], stickiness: 0, migrationThreshold: 0 } as const;
const resources = [
  { ...common, id: 'vm', prefers: 1, migrates: true },
  { ...common, id: 'web', prefers: 2 },
];

/** Returns the transcript from the split until the network heals. */
function split(side: readonly number[], ...faults: readonly (readonly [at: number, fault: Fault])[]): string {
  const slow = { kind: 'long', resource: 'vm', operation: 'migrate_to', ms: 9000 } as const;
  const planned = plan(
    [
      [5, { kind: 'agent', fault: slow, forMs: 2000 }],
      [6, { kind: 'operator', command: { type: 'move', resource: 'vm', node: 2 } }],
      [7, { kind: 'partition', side, forMs: 35_000 }],
      ...faults,
    ],
    { nodes: 5, fencing: false, noQuorumPolicy: 'stop', resources, loadMs: 0 },
  );
  const { violation, transcript } = run({ ...planned, faultsMs: 45_000 }, shipped);
  expect(violation).toBeUndefined();
  const lines = transcript.lines(0, 42_000);
  return lines.slice(lines.findIndex((line) => line.includes('FAULT partition'))).join('\n');
}

const stoppedAndRecovered = /migrated here.*n2 +vm: stopping → stopped.*n[1345] +vm: starting → started/s;

test.for([[2], [2, 3], [1, 2]])('a target without quorum stops the machine before it is recovered (%#)', (side) => {
  expect(split(side)).toMatch(stoppedAndRecovered);
});

test('a target that is asked to shut down waits for the arrival', () => {
  expect(split([2], [8, { kind: 'leave', node: 2, forMs: 40_000 }])).toMatch(stoppedAndRecovered);
});

test('a cleanup does not end the wait', () => {
  const refresh = { kind: 'operator', command: { type: 'refresh', resource: 'vm' } } as const;
  expect(split([2], [16, refresh])).toMatch(stoppedAndRecovered);
});

test('a target with quorum keeps the machine that arrives from a lost source', () => {
  const transcript = split([1]);
  expect(transcript).toContain('migrated here');
  expect(transcript).not.toMatch(/n[2345] +agent (start|stop) of vm/);
});

test('other resources are recovered during the migration', () => {
  expect(split([2])).toMatch(/web: starting → started.*migrated here/s);
});
