/** Detection of resources that a returning node and the other members may both have started. */
import { type Configuration, emptyCib, emptyConfiguration, type Primitive, type ResourceHistory } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { isConflictFree, isAnyNodeLost } from '../src/status/conflicting-starts.ts';
import { LocalNodeState } from '../src/member/local-node-state.ts';
import { Bus } from './bus.ts';

const agent = { class: 'ocf', provider: 'systole', type: 'dummy' } as const;
const primitive = (id: string): Primitive => ({
  kind: 'primitive',
  id,
  agent,
  meta: [],
  parameters: [],
  operations: { list: [] },
  utilization: [],
});
const clone = { kind: 'clone', id: 'everywhere', meta: [], parameters: [], member: primitive('each') } as const;
const configuration: Configuration = { ...emptyConfiguration, resources: [primitive('web'), clone] };

const ran = (id: string, operation: string): ResourceHistory => ({
  id,
  agent,
  operations: [{ id: `${id}_last_0`, operation, intervalMs: 0, callId: 1, exitCode: 0, status: 0 }],
});

function two(): Bus {
  const bus = new Bus();
  for (const name of ['alpha', 'beta']) bus.add(name);
  bus.view(['alpha', 'beta']);
  return bus;
}

describe('a returning node', () => {
  const status = (history: readonly ResourceHistory[]) => {
    const { version, header, status: before } = two().cib('alpha');
    const nodes = before.nodes.map((state) => (state.name === 'alpha' ? { ...state, history } : state));
    return { version, header, configuration, status: { ...before, nodes } };
  };

  test('conflicts only if it started a single-instance resource that may be running elsewhere', () => {
    const web = [{ resource: 'web', operation: 'start' }];
    expect(isConflictFree(status([]), 'beta', web)).toBe(true);
    expect(isConflictFree(status([ran('web', 'stop')]), 'beta', web)).toBe(true);
    expect(isConflictFree(status([ran('web', 'start')]), 'beta', web)).toBe(false);
    expect(isConflictFree(status([ran('web', 'start')]), 'beta', [])).toBe(true);
  });

  test('may run clone instances alongside others, but not a second promoted instance', () => {
    const began = (operation: string) => [{ resource: 'each', operation }];
    expect(isConflictFree(status([ran('each', 'start')]), 'beta', began('start'))).toBe(true);
    expect(isConflictFree(status([ran('each', 'promote')]), 'beta', began('start'))).toBe(true);
    expect(isConflictFree(status([ran('each', 'promote')]), 'beta', began('promote'))).toBe(false);
    expect(isConflictFree(status([ran('each:1', 'start')]), 'beta', [{ resource: 'each:1', operation: 'start' }])).toBe(
      false,
    );
  });

  test('reports what it started while partitioned, and all members learn whether it conflicts', () => {
    const bus = two();
    const heard = () => bus.effects('alpha', 'memberJoined').at(-1);
    expect(heard()).toMatchObject({ node: 'beta', isConflictFree: true });

    const state = new LocalNodeState('beta', 7);
    state.found([]);
    const join = (view: number) => state.join(emptyCib, view);
    expect(join(1)).not.toHaveProperty('begunAlone');
    state.beginsAlone({ resource: 'db:3', operation: 'start' });
    const told = join(2);
    expect(told).toMatchObject({ begunAlone: [{ resource: 'db:3', operation: 'start' }] });
    state.joined();
    expect(join(3)).not.toHaveProperty('begunAlone');

    bus.say('alpha', { type: 'join', incarnation: 1, attributes: {}, history: [ran('db:3', 'start')] });
    bus.say('beta', told);
    bus.run();
    expect(heard()).toMatchObject({ node: 'beta', incarnation: 7, isConflictFree: false });
  });

  test('counts a start as independent while another node is lost and not fenced', () => {
    const bus = two();
    expect(isAnyNodeLost(bus.cib('alpha'), 'alpha')).toBe(false);
    bus.view(['alpha']);
    expect(isAnyNodeLost(bus.cib('alpha'), 'alpha')).toBe(true);
    bus.say('alpha', { type: 'fenced', requestId: 'x', target: 'beta', action: 'off', devices: [], at: 1 });
    bus.run();
    expect(isAnyNodeLost(bus.cib('alpha'), 'alpha')).toBe(false);
  });
});
