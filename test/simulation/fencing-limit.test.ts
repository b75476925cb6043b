/** A resource whose stop exits with "not configured" on every node. */
import { type Fault, type FaultPlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const misconfigured = (resource: string): Fault => ({
  kind: 'agent',
  fault: { kind: 'misconfigured', resource, operation: 'stop' },
  forMs: 40_000,
});
const standby = (node: number): Fault => ({ kind: 'operator', command: { type: 'standby', node } });
const online = (node: number): Fault => ({ kind: 'operator', command: { type: 'online', node } });

/** The nodes for which fencing was requested after a failed stop. */
function fencedIn(planned: FaultPlan): readonly string[] {
  const { violation, transcript } = run(planned, shipped);
  expect(violation).toBeUndefined();
  const lines = transcript.lines(0, Number.MAX_SAFE_INTEGER);
  expect(lines.filter((line) => line.includes('failed: not configured')).length).toBeGreaterThan(1);
  return [...new Set(lines.flatMap((line) => /fencing (\w+) \(reboot\): the stop/.exec(line)?.[1] ?? []))];
}

test('one node is fenced, although the others are restarted in turn before the next stop fails', () => {
  const crash = (node: number): Fault => ({ kind: 'crash', node, forMs: 100 });
  const faults = [
    [1, misconfigured('web0')],
    [2, standby(2)],
    [14, crash(1)],
    [22, crash(3)],
    [30, online(2)],
    [32, standby(1)],
    [33, standby(2)],
    [34, standby(3)],
    [42, online(1)],
  ] as const;
  expect(fencedIn(plan(faults))).toEqual(['n2']);
});

test('a clone that fails to stop on all nodes concurrently causes at most one node to be fenced', () => {
  const resources = [{ id: 'clone0', kind: 'clone', members: [], stickiness: 1, migrationThreshold: 0 }] as const;
  const faults = [
    [1, misconfigured('clone0-p')],
    [3, { kind: 'operator', command: { type: 'delete', resource: 'clone0' } }],
  ] as const;
  expect(fencedIn(plan(faults, { resources, nodes: 5 })).length).toBeLessThanOrEqual(1);
});

test('fencing is given up for two lost nodes as it is for one', () => {
  const fails = (device: string): Fault => ({ kind: 'fence', fault: { kind: 'fails', device }, forMs: 50_000 });
  const faults = [
    [1, fails('fence1')],
    [1, fails('fence2')],
    [2, { kind: 'power', node: 4, forMs: 50_000 }],
    [2, { kind: 'power', node: 5, forMs: 50_000 }],
    [3, { kind: 'operator', command: { type: 'stop', resource: 'fence1' } }],
    [3, { kind: 'operator', command: { type: 'stop', resource: 'fence2' } }],
    [20, online(1)],
  ] as const;
  const { transcript } = run(plan(faults, { nodes: 5, loadMs: 0 }), shipped);
  const requests = transcript.lines(10_000, 15_000).filter((line) => line.includes('fencing.requested'));
  expect(transcript.lines(0, 10_000).some((line) => line.includes('could not fence n5'))).toBe(true);
  expect(requests).toEqual([]);
});
