import { type Cib, diff, emptyCib, machineName, type NodeState } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { applyMessage } from '../src/replication/apply-message.ts';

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

  function recordedAfterDeletion(runningMachine: string): string | undefined {
    const history = running(runningMachine);
    const member: NodeState = { id: '1', name: 'n1', inCluster: 'true', transientAttributes: [], history };
    const status = { nodes: [member, { ...remote, other: { [machineName]: 'old' } }], tickets: [] };
    const cib: Cib = { ...emptyCib, configuration: { ...emptyCib.configuration, resources: [machine] }, status };
    const change = diff(cib, { ...emptyCib, status });
    const applied = applyMessage(cib, 'n1', { type: 'change', change, user: 'root', at: 0 });
    return applied.ok ? applied.value.cib.status.nodes[1]?.other?.[machineName] : undefined;
  }

  test('is its last configured name', () => {
    expect(recordedAfterDeletion('new')).toBe('new');
  });

  test('is the earlier name while that resource still runs', () => {
    expect(recordedAfterDeletion('old')).toBe('old');
  });
});
