/** The services of a remote or guest node that is removed from the configuration never run twice. */
import { type Fault, type FaultPlan, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

type Timed = readonly [at: number, fault: Fault];

const members = [1, 2, 3];
const primitive = { kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0 } as const;
const remote = { remotes: 1, resources: [{ ...primitive, id: 'web0', prefers: 31 }], loadMs: 0 };
const guest = {
  resources: [
    { ...primitive, id: 'machine0', guest: 36, prefers: 1 },
    { ...primitive, id: 'web0', prefers: 36 },
  ],
  loadMs: 0,
};

const operator = (command: Extract<Fault, { kind: 'operator' }>['command']): Fault => ({ kind: 'operator', command });
const deleteRemote = operator({ type: 'delete', resource: 'r1' });
const createRemote = operator({ type: 'create', resource: 'r1' });
const removeGuest = operator({ type: 'removeGuest', resource: 'machine0' });
const crashAll = members.map((node): Timed => [11, { kind: 'crash', node, forMs: 500 }]);

/** The node is removed in maintenance, so its service keeps running until that ends. */
const inMaintenance = (removal: Fault, ...faults: readonly Timed[]): readonly Timed[] => {
  const all: readonly Timed[] = [
    [8, operator({ type: 'maintenance', isOn: true })],
    [9, removal],
    [20, operator({ type: 'maintenance', isOn: false })],
    ...faults,
  ];
  return all.toSorted(([a], [b]) => a - b);
};

/** Checks the laws, and returns whether the node was fenced. */
function isFenced(node: string, faultPlan: FaultPlan): boolean {
  const { violation, transcript } = run(faultPlan, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines(0, 60_000).some((line) => line.includes(`node.fenced: ${node} `));
}

describe.for([
  { name: 'a deleted remote node', node: 'r1', settings: remote, removal: deleteRemote },
  { name: 'a guest whose remote-node attribute is removed', node: 'g1', settings: guest, removal: removeGuest },
])('$name', ({ node, settings, removal }) => {
  test.for<readonly [string, readonly Timed[]]>([
    ['all daemons crash', crashAll],
    ['the cluster is stopped', [[11, operator({ type: 'stopCluster', downMs: 1000 })]]],
  ])('is fenced if it still runs a service after %s', ([, faults]) => {
    expect(isFenced(node, plan(inMaintenance(removal, ...faults), settings))).toBe(true);
  });

  test('is not fenced if its service stopped before all daemons crash', () => {
    expect(isFenced(node, plan([[8, removal], ...crashAll], settings))).toBe(false);
  });
});

test('a deleted remote node is fenced if all members lose power just after they have stored the deletion', () => {
  const slowDisks = members.map((node): Timed => [8.5, { kind: 'diskSlow', node, flushMs: 150, forMs: 3000 }]);
  const faults = inMaintenance(deleteRemote, ...slowDisks, [9.45, { kind: 'powerAll', forMs: 500 }]);

  expect(isFenced('r1', { ...plan(faults, remote), seed: 2 })).toBe(true);
});

test('a deleted remote node is not fenced if it is added again before maintenance ends', () => {
  expect(isFenced('r1', plan(inMaintenance(deleteRemote, ...crashAll, [18, createRemote]), remote))).toBe(false);
});

test('watchdog fencing does not apply to a deleted remote node', () => {
  const faults = inMaintenance(deleteRemote, ...crashAll, [40, createRemote]);

  expect(isFenced('r1', plan(faults, { ...remote, watchdog: true }))).toBe(false);
});

test('a removed guest does not count as down while its virtual machine is being probed', () => {
  const slowProbe = { kind: 'long', ms: 2500, resource: 'machine0', operation: 'monitor' } as const;
  const faults = inMaintenance(
    removeGuest,
    ...crashAll,
    [19, { kind: 'agent', fault: slowProbe, forMs: 4000 }],
    [19.5, operator({ type: 'refresh', resource: 'machine0' })],
  );

  expect(isFenced('g1', plan(faults, guest))).toBe(true);
});
