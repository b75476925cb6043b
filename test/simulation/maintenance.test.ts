/** Daemons stop and nodes fail during maintenance. */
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

test('the service of a node that fails in maintenance is recovered as soon as the node is fenced', () => {
  const resources = [
    { id: 'web0', kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers: 2 },
    { id: 'web1', kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers: 1 },
  ] as const;
  const faults = [
    [5, { kind: 'operator', command: { type: 'maintenance', isOn: true, node: 2 } }],
    [6, { kind: 'power', node: 2, forMs: 30_000 }],
    [30, { kind: 'operator', command: { type: 'maintenance', isOn: false, node: 2 } }],
  ] as const;

  const { violation, transcript } = run(plan(faults, { resources, loadMs: 0 }), shipped);

  expect(violation).toBeUndefined();
  expect(transcript.lines(6000, 12_000).join('\n')).toContain('web0: starting → started');
});
