import { attributesOn, type Cib, emptyCib, nodeFacts, type NodeState, readFact } from '@systole/cib';
import type { StartProcess } from '@systole/kernel';
import type { Preparation, Prepared } from '@systole/procedures/preparation-task';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { NodePreparer } from '../../src/host/node-preparer.ts';

const mariadb = (meta = '', cloneMeta = ''): string => `node n1\nnode n2
  primitive db-server ocf:systole:mariadb params credentials=/c ${meta && `meta ${meta}`}
  clone db db-server meta promotable=true ${cloneMeta}`;
const postgresql = (nodes: string): string => `node n1\nnode n2
  primitive db-server ocf:systole:pgsql params node_list="${nodes}"
  clone db db-server meta promotable=true`;

function stateOf(name: string, operation: string | undefined): NodeState {
  const operations =
    operation === undefined ? [] : [{ id: 'last', operation, intervalMs: 0, callId: 1, exitCode: 0, status: 0 }];
  return {
    id: name,
    name,
    inCluster: 'true',
    transientAttributes: [],
    history: [{ id: 'db-server', agent: {}, operations }],
  };
}

/** The preparer of n1. `last` is the latest operation of its server. */
function nodeWith(text: string, last?: string) {
  const cibOf = (statements: string, operation = last): Cib => ({
    ...emptyCib,
    configuration: configured(statements, emptyCib.configuration),
    status: { ...emptyCib.status, nodes: [stateOf('n1', operation), stateOf('n2', 'promote')] },
  });
  const node = { self: 'n1', cib: cibOf(text) };
  const runs: Preparation[] = [];
  const result = { next: { changes: [], fingerprint: 'f', hasPasswords: true } as Prepared | Promise<Prepared> | null };
  const preparer = new NodePreparer({
    node,
    isCurrent: () => true,
    prepare: (preparation, _timeoutMs, signal) => {
      runs.push(preparation);
      const aborted = new Promise<never>((_, reject) =>
        signal.addEventListener('abort', () => reject(new Error('aborted'))),
      );
      return Promise.race([result.next, aborted]);
    },
    publish: ({ values }) => {
      const pairs = Object.entries(values).flatMap(([name, value]) =>
        value === null ? [] : { id: name, name, value },
      );
      const nodes = node.cib.status.nodes.map((one) =>
        one.name === 'n1' ? { ...one, transientAttributes: [{ id: 'a', pairs }] } : one,
      );
      return Promise.resolve((node.cib = { ...node.cib, status: { ...node.cib.status, nodes } }));
    },
    record: () => undefined,
  });
  const pass = async (ms: number): Promise<void> => {
    const { isNeeded, run, intervalMs } = preparer.periodicCheck;
    for (let passed = 0; passed < ms; passed += intervalMs) {
      if (isNeeded()) run();
      await vi.advanceTimersByTimeAsync(intervalMs);
    }
  };
  return {
    runs,
    result,
    pass,
    change: (statements: string): void => void (node.cib = cibOf(statements)),
    report: () => readFact(attributesOn(node.cib, 'n1'), nodeFacts.preparation, 'db-server'),
    before: (operation: string, resource = 'db-server:0') =>
      preparer.beforeAction({ action: { resource, operation }, timeoutMs: 60_000 } as StartProcess),
  };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('a running server is prepared once for each definition, and the node reports what it has applied', async () => {
  const node = nodeWith(mariadb(), 'start');
  await node.pass(5000);
  node.change(mariadb('', 'systole-rotation="b a"'));
  await node.pass(5000);
  expect(node.runs).toMatchObject([
    { moment: 'standby', primary: { node: 'n2' } },
    { rotation: { used: 'b', accepted: 'a' } },
  ]);
  expect(node.report()).toEqual({ moment: 'standby', fingerprint: 'f', rotation: 'b a' });
});

test('a failure is reported instead of the rotation, and is retried less and less often', async () => {
  const node = nodeWith(mariadb('', 'systole-rotation=b'), 'start');
  node.result.next = { changes: [], problem: 'the disk is full' };
  await node.pass(20_000);
  expect([node.runs.length, node.report()]).toEqual([5, { moment: 'standby', problem: 'the disk is full' }]);
  node.result.next = { changes: [], hasPasswords: true };
  await node.pass(20_000);
  expect([node.runs.length, node.report()]).toEqual([6, { moment: 'standby', rotation: 'b' }]);
});

test('a downgraded package that does not know the task is a problem, and no crash', async () => {
  const node = nodeWith(mariadb(), 'start');
  node.result.next = null;
  await node.pass(1000);
  expect(node.report()?.problem).toContain('downgraded');
});

test.each([
  ['is unmanaged', mariadb('', 'is-managed=false'), 'start'],
  ['is in maintenance', mariadb().replace('node n1', 'node n1 attributes maintenance=true'), 'start'],
  ['has no server, and no applications', mariadb(), 'stop'],
  ['has a server that the operator has set up', mariadb().replace('params credentials=/c', ''), 'start'],
])('nothing changes on a node that %s', async (_, text, last) => {
  const node = nodeWith(text, last);
  await node.pass(1000);
  expect(node.runs).toEqual([]);
});

test('a node without a server gets the logins of the applications, except those with a reserved name', async () => {
  const node = nodeWith(mariadb('databases="shop mysql ../a"'));
  await node.pass(1000);
  expect(node.runs).toMatchObject([{ moment: 'client', databases: ['shop'] }]);
});

test('a start does not wait for a preparation that hangs, and fails only if its own blocks it', async () => {
  const node = nodeWith(mariadb(), 'start');
  node.result.next = new Promise(() => undefined);
  await node.pass(1000);
  node.result.next = { changes: [], problem: 'cannot mask the unit' };
  expect(await node.before('start')).toBeUndefined();
  node.result.next = { changes: [], problem: 'no credentials', blocksStart: true };
  expect(await node.before('start')).toBe('cannot prepare this node: no credentials');
  expect(node.runs.map(({ moment }) => moment)).toEqual(['standby', 'start', 'start']);
});

test('no stop, demotion or promotion waits, and no action of another resource', () => {
  const node = nodeWith(mariadb(), 'start');
  const waits = [
    ...['stop', 'demote', 'promote', 'notify', 'monitor'].map((one) => node.before(one)),
    node.before('start', 'web'),
  ];
  expect(waits.filter(Boolean)).toEqual([]);
});

test("PostgreSQL's probe prepares only the nodes of the database", () => {
  expect(nodeWith(postgresql('n1 n2')).before('monitor')).toBeDefined();
  expect(nodeWith(postgresql('n2 n3')).before('monitor')).toBeUndefined();
});
