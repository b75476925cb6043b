import { type Cib, diff, emptyCib, machineName, type NodeState } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { removedNodes } from '../src/index.ts';
import { applyDepartures, applyMessage } from '../src/replication/apply-message.ts';

const running = (id: string): NodeState['history'] => [
  {
    id,
    agent: { class: 'lsb', type: id },
    operations: [{ id: `${id}_last_0`, operation: 'start', intervalMs: 0, callId: 1, exitCode: 0, status: 0 }],
  },
];
const remote: NodeState = {
  id: 'r1',
  name: 'r1',
  isRemote: true,
  inCluster: 'false',
  transientAttributes: [],
  history: running('web'),
};

function removedAfterDeparture(previousFeatures: number, features: number, history: NodeState['history'] = []) {
  const member: NodeState = { id: '1', name: 'n1', inCluster: 'true', transientAttributes: [], history };
  const cib: Cib = { ...emptyCib, status: { nodes: [member, remote], tickets: [] } };
  const applied = applyDepartures(cib, [{ name: 'n1', incarnation: 1, cause: 'left' }], features, previousFeatures);
  return removedNodes(applied.cib).map(({ name }) => name);
}

describe('a deleted remote node whose status lists a running service', () => {
  test('counts as down when the last member of release 0.4.0 leaves', () => {
    expect(removedAfterDeparture(11, 12)).toEqual([]);
  });

  test('is kept if that member still had a record of its connection', () => {
    expect(removedAfterDeparture(11, 12, running('r1'))).toEqual(['r1']);
  });

  test('is kept in any other view change', () => {
    expect(removedAfterDeparture(11, 11)).toEqual(['r1']);
    expect(removedAfterDeparture(12, 12)).toEqual(['r1']);
  });
});

describe('the recorded machine of a guest whose configuration is deleted', () => {
  const meta = [{ id: 'meta', pairs: [{ name: 'remote-node', value: 'r1' }] }];
  const machine = {
    kind: 'primitive',
    id: 'new',
    meta,
    parameters: [],
    utilization: [],
    operations: { list: [] },
  } as const;

  function recordedAfterDeletion(runningMachine: string, features: number): string | undefined {
    const history = running(runningMachine);
    const member: NodeState = { id: '1', name: 'n1', inCluster: 'true', transientAttributes: [], history };
    const status = { nodes: [member, { ...remote, other: { [machineName]: 'old' } }], tickets: [] };
    const cib: Cib = { ...emptyCib, configuration: { ...emptyCib.configuration, resources: [machine] }, status };
    const change = diff(cib, { ...emptyCib, status });
    const applied = applyMessage(cib, 'n1', { type: 'change', change, user: 'root', at: 0 }, features);
    return applied.ok ? applied.value.cib.status.nodes[1]?.other?.[machineName] : undefined;
  }

  test('is its last configured name', () => {
    expect(recordedAfterDeletion('new', 13)).toBe('new');
  });

  test('is the earlier name while that resource still runs', () => {
    expect(recordedAfterDeletion('old', 13)).toBe('old');
  });

  test('is unchanged while a member runs release 0.5.0', () => {
    expect(recordedAfterDeletion('new', 12)).toBe('old');
  });
});
