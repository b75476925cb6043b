/** Whether a node that is back may have begun what the others have begun as well. */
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

describe('a node that comes back', () => {
  const status = (history: readonly ResourceHistory[]) => {
    const { version, header, status: before } = two().cib('alpha');
    const nodes = before.nodes.map((state) => (state.name === 'alpha' ? { ...state, history } : state));
    return { version, header, configuration, status: { ...before, nodes } };
  };

  test('has kept the rules unless what it began may run elsewhere, and is to be one', () => {
    const web = [{ resource: 'web', operation: 'start' }];
    expect(isConflictFree(status([]), 'beta', web)).toBe(true);
    expect(isConflictFree(status([ran('web', 'stop')]), 'beta', web)).toBe(true);
    expect(isConflictFree(status([ran('web', 'start')]), 'beta', web)).toBe(false);
    expect(isConflictFree(status([ran('web', 'start')]), 'beta', [])).toBe(true);
  });

  test('may run instances of a clone that others run, but not promote one beside a promoted one', () => {
    const began = (operation: string) => [{ resource: 'each', operation }];
    expect(isConflictFree(status([ran('each', 'start')]), 'beta', began('start'))).toBe(true);
    expect(isConflictFree(status([ran('each', 'promote')]), 'beta', began('start'))).toBe(true);
    expect(isConflictFree(status([ran('each', 'promote')]), 'beta', began('promote'))).toBe(false);
    expect(isConflictFree(status([ran('each:1', 'start')]), 'beta', [{ resource: 'each:1', operation: 'start' }])).toBe(
      false,
    );
  });

  test('tells what it began while the others were lost to it, and all hear whether it is well', () => {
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

  test('begins alone while another is out of sight and not fenced', () => {
    const bus = two();
    expect(isAnyNodeLost(bus.cib('alpha'), 'alpha')).toBe(false);
    bus.view(['alpha']);
    expect(isAnyNodeLost(bus.cib('alpha'), 'alpha')).toBe(true);
    bus.say('alpha', { type: 'fenced', requestId: 'x', target: 'beta', action: 'off', devices: [], at: 1 });
    bus.run();
    expect(isAnyNodeLost(bus.cib('alpha'), 'alpha')).toBe(false);
  });
});
