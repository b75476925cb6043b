/** A resource may have migrated to a remote node without its knowledge, and all members may have restarted since. */
import { type Cib, emptyCib, type ResourceHistory } from '@systole/cib';
import { expect, test } from 'vitest';
import { nodeState } from '../src/status/node-state.ts';
import { withoutNotedArrivals } from '../src/status/open-migrations.ts';

const probed = (id: string, exitCode: number): ResourceHistory => ({
  id,
  agent: { class: 'ocf', provider: 'test', type: 'vm' },
  operations: [{ id: `${id}_last_0`, operation: 'monitor', intervalMs: 0, callId: 1, exitCode, status: 0 }],
});

const withRemote = (history: readonly ResourceHistory[]): Cib => ({
  ...emptyCib,
  status: { ...emptyCib.status, nodes: [{ id: 'r1', name: 'r1', isRemote: true, transientAttributes: [], history }] },
});

const reported = [probed('stopped', 7), probed('running', 0)];

function believed(remembered: readonly ResourceHistory[]) {
  const { cib } = withoutNotedArrivals(withRemote(remembered), withRemote(reported), 'r1');
  return nodeState(cib, 'r1')?.history.map(({ id }) => id);
}

test('a stopped resource is probed again if the cluster has lost its status', () => {
  expect(believed([])).toEqual(['running']);
});

test('a reconnection keeps the history', () => {
  expect(believed(reported)).toEqual(['stopped', 'running']);
});
