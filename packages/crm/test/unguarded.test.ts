import { type Cib, emptyCib, type NodeState, type Primitive } from '@systole/cib';
import { epoch, instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { type PlanningBarrier, PlanningReadiness } from '../src/dc/planning-readiness.ts';
import { isUnguarded, persistentNodeStates } from '../src/index.ts';

const service: NodeState['history'] = [{ id: 'db', agent: { class: 'lsb', type: 'db' }, operations: [] }];
const member: NodeState = {
  id: '1',
  name: 'n1',
  inCluster: 'true',
  controller: 'online',
  join: 'member',
  expected: 'member',
  transientAttributes: [],
  history: service,
};
const left: NodeState = { ...member, inCluster: 'false', controller: 'offline', join: 'down', expected: 'down' };

const cibWith = (nodes: readonly NodeState[], options: Readonly<Record<string, string>>, more: object = {}): Cib => {
  const pairs = Object.entries(options).map(([name, value]) => ({ name, value }));
  const configuration = { ...emptyCib.configuration, options: [{ id: 'o', pairs }], ...more };
  return { ...emptyCib, configuration, status: { nodes, tickets: [] } };
};
const database = (meta: Readonly<Record<string, string>>): Primitive => ({
  kind: 'primitive',
  id: 'db',
  agent: { class: 'lsb', type: 'db' },
  meta: [{ pairs: Object.entries(meta).map(([name, value]) => ({ name, value })) }],
  parameters: [],
  operations: { list: [] },
  utilization: [],
});

describe('a node that cannot be fenced by its watchdog', () => {
  test('has left gracefully with resources still running', () => {
    expect(isUnguarded(left)).toBe(true);
    expect(isUnguarded({ ...left, history: [] })).toBe(false);
    expect(isUnguarded({ ...left, expected: 'member' })).toBe(false);
    expect(isUnguarded(member)).toBe(false);
  });

  test('is remembered when the whole cluster has stopped', () => {
    expect(persistentNodeStates(cibWith([left, member], {}))).toEqual([left]);
  });

  test.for([
    { 'maintenance-mode': 'true' },
    { resources: [database({ 'is-managed': 'false' })] },
    { resources: [{ kind: 'group', id: 'g', meta: [], parameters: [], members: [database({ maintenance: 'yes' })] }] },
    {
      nodes: [{ id: '1', name: 'n1', utilization: [], attributes: [{ pairs: [{ name: 'maintenance', value: '1' }] }] }],
    },
  ])(
    'may be any member, if no node remains to observe its departure (%#)',
    ({ 'maintenance-mode': mode = 'false', ...more }) => {
      const atRest = persistentNodeStates(cibWith([member], { 'maintenance-mode': mode }, more));

      expect(atRest).toMatchObject([{ name: 'n1', history: [] }]);
      expect(atRest.every(isUnguarded)).toBe(true);
      expect(persistentNodeStates(cibWith(atRest, {}))).toEqual(atRest);
    },
  );

  test('does not exist if all resources are managed, or if startup fencing is disabled', () => {
    expect(
      persistentNodeStates(cibWith([member], { 'maintenance-mode': 'false' }, { resources: [database({})] })),
    ).toEqual([]);
    expect(persistentNodeStates(cibWith([member], { 'maintenance-mode': 'true', 'startup-fencing': 'false' }))).toEqual(
      [],
    );
  });
});

test('after a cold start, a node that is known only by its mark gets dc-deadtime to boot', () => {
  const nodes = [{ id: '1', name: 'n1', attributes: [], utilization: [] }];
  const stopped = cibWith([member], {}, { nodes, resources: [database({ 'is-managed': 'false' })] });
  const barrier = (now: number): PlanningBarrier =>
    new PlanningReadiness({ self: 'n1', expectedNodes: [], wallClock: () => epoch(0) }).barrier({
      cib: { ...stopped, status: { nodes: persistentNodeStates(stopped), tickets: [] } },
      view: { number: 1, members: [], isActive: true, hellos: new Map(), agreedAt: instant(1000) },
      quorum: 'held',
      firstQuorateAt: instant(1000),
      exclusiveAt: undefined,
      backoffLeftMs: 0,
      now: instant(now),
    });
  expect(persistentNodeStates(stopped)).toHaveLength(1);
  expect(barrier(5000)).toMatchObject({ type: 'wait', delayMs: 16_000 });
  expect(barrier(21_000)).toEqual({ type: 'clear' });
});
