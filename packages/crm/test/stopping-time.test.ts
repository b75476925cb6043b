/** Without fencing, the quorate partition waits long enough for the other one to stop its resources. */
import {
  type Cib,
  type Configuration,
  emptyCib,
  emptyConfiguration,
  type NodeState,
  type OperationRecord,
  type Primitive,
} from '@systole/cib';
import { instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { exclusivityBarrier, PlanningReadiness } from '../src/dc/planning-readiness.ts';
import { stoppingTime } from '../src/status/stopping-time.ts';

const agent = { class: 'ocf', provider: 'systole', type: 'dummy' } as const;
const primitive = (id: string, timeout?: string): Primitive => ({
  kind: 'primitive',
  id,
  agent,
  meta: [],
  parameters: [],
  operations: {
    list: timeout === undefined ? [] : [{ id, name: 'stop', interval: '0', timeout, parameters: [], meta: [] }],
  },
  utilization: [],
});
const group = {
  kind: 'group',
  id: 'both',
  meta: [],
  parameters: [],
  members: [primitive('a', '4s'), primitive('b', '3s')],
} as const;
const lost = (name: string, ...ran: readonly string[]): NodeState => ({
  id: name,
  name,
  inCluster: 'false',
  expected: 'member',
  transientAttributes: [],
  history: ran.map((id) => ({
    id,
    agent,
    operations: [{ id, operation: 'start', intervalMs: 0, callId: 1, exitCode: 0, status: 0 }],
  })),
});
const cib = (resources: Configuration['resources'], nodes: readonly NodeState[], policy = 'stop'): Cib => ({
  ...emptyCib,
  configuration: {
    ...emptyConfiguration,
    resources,
    options: [
      {
        id: 'options',
        pairs: [
          { id: 'p', name: 'no-quorum-policy', value: policy },
          { id: 'f', name: 'fencing-enabled', value: 'false' },
        ],
      },
    ],
  },
  status: { nodes, tickets: [] },
});

describe('without fencing', () => {
  test('the other partition needs its longest stop timeout, summed over the members of a group', () => {
    const resources = [primitive('web', '5s'), group, primitive('quick')];
    expect(stoppingTime(cib(resources, [lost('n2', 'web', 'a', 'b', 'quick')]))).toEqual({
      node: 'n2',
      resource: 'both',
      ms: 8000,
    });
    expect(stoppingTime(cib(resources, [lost('n2', 'web')]))?.ms).toBe(6000);
    expect(stoppingTime(cib(resources, [lost('n2', 'quick')]))).toBeUndefined();
    expect(stoppingTime(cib(resources, [{ ...lost('n2', 'web'), expected: 'down' }]))).toBeUndefined();
    expect(stoppingTime(cib(resources, [lost('n2', 'web')], 'freeze'))).toBeUndefined();
  });

  test('a virtual machine that was migrating to the other partition may have arrived', () => {
    const sent = (more: Partial<OperationRecord>, ...then: readonly OperationRecord[]): NodeState => {
      const start = { id: 'start', operation: 'start', intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
      const moved = { id: 'move', operation: 'migrate_to', intervalMs: 0, callId: 2, exitCode: 0, status: 0 };
      const operations = [start, { ...moved, migrateSource: 'n1', migrateTarget: 'n2', ...more }, ...then];
      return { ...lost('n1'), inCluster: 'true', history: [{ id: 'web', agent, operations }] };
    };
    const resources = [primitive('web', '5s')];
    const expected = { node: 'n2', resource: 'web', ms: 6000 };
    expect(stoppingTime(cib(resources, [sent({}), lost('n2')]))).toEqual(expected);
    expect(stoppingTime(cib(resources, [sent({ status: -1, callId: -1 }), lost('n2')]))).toEqual(expected);
    expect(stoppingTime(cib(resources, [sent({ migrateTarget: 'n3' }), lost('n2')]))).toBeUndefined();
    const stop = { id: 'stop', operation: 'stop', intervalMs: 0, callId: 3, exitCode: 0, status: 0 };
    expect(stoppingTime(cib(resources, [sent({}, stop), lost('n2')]))).toBeUndefined();
  });

  test('the DC plans nothing until then, and reports why', () => {
    const readiness = new PlanningReadiness({ self: 'n1', expectedNodes: [], wallClock: () => 0 as never });
    const ask = (now: number) =>
      readiness.barrier({
        cib: cib([primitive('web', '5s')], [lost('n2', 'web')]),
        view: { number: 1, members: [], isActive: true, hellos: new Map(), agreedAt: instant(1000) },
        quorum: 'held',
        firstQuorateAt: instant(1000),
        exclusiveAt: instant(2000),
        backoffLeftMs: 0,
        now: instant(now),
      });
    expect(ask(2500)).toMatchObject({ type: 'wait', delayMs: 5500, reason: expect.stringContaining('stopping web') });
    expect(ask(8000)).toEqual({ type: 'clear' });
  });

  test("the DC waits for another partition's lease only while a node has not joined", () => {
    const joined = (name: string): NodeState => ({ ...lost(name), inCluster: 'true', join: 'member' });
    const nodes = ['n1', 'n2'].map((name) => ({ id: name, name, attributes: [], utilization: [] }));
    const waitMs = (...states: readonly NodeState[]): number | undefined => {
      const base = cib([primitive('web')], [joined('n1'), ...states]);
      const withNodes = { ...base, configuration: { ...base.configuration, nodes } };
      return exclusivityBarrier({ cib: withNodes, exclusiveAt: instant(6000), now: instant(1000) })?.delayMs;
    };
    expect(waitMs()).toBe(5000);
    expect(waitMs(lost('n2'))).toBe(5000);
    expect(waitMs({ ...joined('n2'), join: 'pending' })).toBe(5000);
    expect(waitMs(joined('n2'))).toBeUndefined();
  });
});
