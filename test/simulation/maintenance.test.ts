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

const web = { id: 'web0', kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers: 2 } as const;

test.for<readonly [string, readonly (readonly [number, Fault])[]]>([
  ['nothing else happens', []],
  ['the DC loses power', [[9, { kind: 'power', node: 1, forMs: 30_000 }]]],
  ['the DC crashes as maintenance ends', [[20.02, { kind: 'crash', node: 1, forMs: 2000 }]]],
  ["the new node's daemon restarts", [[9, { kind: 'leave', node: 3, forMs: 2000 }]]],
])('a service that was moved by hand does not run twice after maintenance, if %s', ([, more]) => {
  const faults: readonly (readonly [number, Fault])[] = [
    [5, { kind: 'operator', command: { type: 'maintenance', isOn: true } }],
    [7, { kind: 'movedByHand', resource: 'web0', node: 3 }],
    [20, { kind: 'operator', command: { type: 'maintenance', isOn: false } }],
    ...more,
  ];
  const inOrder = faults.toSorted(([a], [b]) => a - b);

  const { violation, transcript } = run(plan(inOrder, { resources: [web], loadMs: 0 }), shipped);

  expect(violation).toBeUndefined();
  expect(transcript.lines(0, 20_000).join('\n')).toContain('started by hand');
});
