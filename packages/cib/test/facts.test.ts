import { expect, test } from 'vitest';
import { type Cib, connectionsFact, emptyCib, factOf, type NodeState, policyInput } from '../src/index.ts';

const member = (watchdogMs: number): NodeState => ({
  id: '1',
  transientAttributes: [],
  history: [],
  other: { 'systole-incarnation': '1', 'systole-watchdog-ms': String(watchdogMs) },
});

const cibOf = (name: string, value: string, ...nodes: readonly NodeState[]): Cib => ({
  ...emptyCib,
  configuration: { ...emptyCib.configuration, options: [{ id: 'o', pairs: [{ id: 'o-1', name, value }] }] },
  status: { ...emptyCib.status, nodes },
});

test.for([
  ['fencing-watchdog-timeout', '25s', 0, 'true'],
  ['stonith-watchdog-timeout', '010', 0, 'true'],
  ['fencing-watchdog-timeout', '0', 5000, undefined],
  ['fencing-watchdog-timeout', '-1', 5000, 'true'],
  ['fencing-watchdog-timeout', '-1', 0, undefined],
  ['no-quorum-policy', 'stop', 0, undefined],
] as const)('%s=%s with a watchdog of %i ms sets have-watchdog to %s', ([name, value, watchdogMs, expected]) => {
  for (const hasQuorum of [true, 'recorded'] as const) {
    const { configuration } = policyInput(cibOf(name, value, member(watchdogMs)), hasQuorum);
    expect(factOf(configuration, 'have-watchdog')).toBe(expected);
  }
});

test("a cluster's export has the cluster's connections, and Pacemaker's CIB is not restricted", () => {
  const connections = (cib: Cib): string | undefined =>
    factOf(policyInput(cib, 'recorded').configuration, connectionsFact);
  expect(connections(cibOf('systole-remote-nodes', 'false', member(0)))).toBe('none');
  expect(connections(cibOf('systole-guest-nodes', 'true', member(0)))).toBe('remote guest');
  expect(connections(cibOf('stonith-enabled', 'true'))).toBeUndefined();
});

test('a stored input is replayed unchanged', () => {
  const stored = policyInput(cibOf('fencing-watchdog-timeout', '25s', member(0)), false);
  expect(stored.header.hasQuorum).toBe(false);
  expect(policyInput(stored, 'recorded')).toBe(stored);
});
