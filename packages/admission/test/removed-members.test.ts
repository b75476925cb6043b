import { type Cib, emptyCib, type NodeState } from '@systole/cib';
import { expect, test } from 'vitest';
import { removedMembers } from '../src/removed-members.ts';

const nodes = ['n1', 'n2'].map((name) => ({ id: name, name, attributes: [], utilization: [] }));
const start = { id: 'db_last_0', operation: 'start', intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
const down = { inCluster: 'false', expected: 'down' };

/** Deletes n2, and returns the violations as `level: text`. */
function deletion(state: Partial<NodeState> | undefined, listed: readonly string[], more = {}): readonly string[] {
  const states = state === undefined ? [] : [{ id: 'n2', transientAttributes: [], history: [], ...state }];
  const before: Cib = {
    ...emptyCib,
    configuration: { ...emptyCib.configuration, nodes },
    status: { nodes: states, tickets: [] },
  };
  const after = { ...before, configuration: { ...before.configuration, nodes: nodes.slice(0, 1), ...more } };
  return removedMembers(before, after, listed).map(({ level, text }) => `${level}: ${text}`);
}

test.for([
  [
    'left a service running',
    { ...down, history: [{ id: 'db', agent: {}, operations: [start] }] },
    'may still be running db',
  ],
  ['left services running before the cluster restarted', {}, 'may still be running resources'],
  ['was lost', { inCluster: 'false', expected: 'member' }, 'is unclean'],
  ['was never seen', undefined, 'is unclean'],
  ['is online', { inCluster: 'true', expected: 'member' }, 'stays a member'],
] as const)('a member that %s cannot be deleted', ([, state, text]) => {
  expect(deletion(state, ['n1'])).toEqual([expect.stringContaining(`error: n2 ${text}`)]);
});

test('a stopped member can be deleted only once the configuration files no longer list it', () => {
  expect(deletion(down, ['n1'])).toEqual([]);
  expect(deletion(down, ['n1', 'n2'])).toEqual([expect.stringContaining('error: n2 stays a member')]);
});

test('a configuration that omits a member is accepted with a warning', () => {
  const tags = [{ id: 'all', members: [] }];
  expect(deletion(down, ['n1', 'n2'], { tags })).toEqual([expect.stringContaining('warning: n2 stays a member')]);
});
