/** A resource that ran on two nodes at once is reported until an operator acknowledges it. */
import type { Edit, OperationRecord, Primitive, ResourceHistory } from '@systole/cib';
import { expect, test } from 'vitest';
import { notedCopies } from '../src/index.ts';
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

const record = (id: string, more: Partial<OperationRecord> = {}): OperationRecord => ({
  id: `${id}_last_0`,
  operation: 'start',
  intervalMs: 0,
  callId: 1,
  exitCode: 0,
  status: 0,
  ...more,
});
const ran = (id: string, more?: Partial<OperationRecord>): ResourceHistory => ({
  id,
  agent,
  operations: [record(id, more)],
});

/** Alpha runs `web` and a clone instance; gamma is offline. */
function cluster(): Bus {
  const bus = new Bus();
  for (const name of ['alpha', 'beta', 'gamma']) bus.add(name);
  bus.view(['alpha', 'beta', 'gamma']);
  const clone = { kind: 'clone', id: 'everywhere', meta: [], parameters: [], member: primitive('each') } as const;
  const path = ['configuration', 'resources'];
  const edits = [primitive('web'), clone].map((value) => ({ type: 'insert', path, value }) as unknown as Edit);
  const change = { base: bus.cib('alpha').version, edits };
  bus.give('alpha', { type: 'request', requestId: 'c', request: { type: 'change', change, user: 'test' } });
  bus.run();
  joins(bus, 'alpha', [ran('web'), ran('each')]);
  return bus;
}

function joins(bus: Bus, name: string, history: readonly ResourceHistory[]): void {
  bus.say(name, { type: 'join', incarnation: bus.node(name).incarnation, attributes: {}, history });
  bus.run();
}

test('a second copy on a joining member is logged by all members, and stays in the status until cleanup', () => {
  const bus = cluster();
  expect(notedCopies(bus.cib('beta'))).toEqual([]);
  joins(bus, 'gamma', [ran('web'), ran('each')]);

  const text = 'web is running on alpha and gamma at the same time: its data may be corrupted';
  for (const name of ['alpha', 'beta', 'gamma'])
    expect(bus.reports(name, 'resource.twice').map((report) => report.text)).toEqual([text]);
  const noted = [{ resource: 'web', nodes: ['alpha', 'gamma'], at: 1_700_000_000 }];
  expect(notedCopies(bus.cib('beta'))).toEqual(noted);

  // The record outlives gamma's departure.
  bus.view(['alpha', 'beta']);
  expect(notedCopies(bus.cib('beta'))).toEqual(noted);
  const cleanUp = (requestId: string, resource: string): void => {
    bus.give('beta', { type: 'request', requestId, request: { type: 'cleanUp', resource, isWhole: false } });
    bus.run();
  };
  cleanUp('other', 'each');
  expect(notedCopies(bus.cib('beta'))).toEqual(noted);
  cleanUp('web', 'web');
  expect(notedCopies(bus.cib('beta'))).toEqual([]);
});

test('a second copy found by a probe is also reported', () => {
  const bus = cluster();
  const probe = record('web', { operation: 'monitor', callId: 3 });
  const told = { type: 'result', operationId: 'p', resource: 'web', agent, record: probe };
  bus.say('beta', { ...told, alsoChanged: [], removed: [], hasSucceeded: false, expectedExitCode: 7 });
  bus.run();
  expect(notedCopies(bus.cib('gamma'))).toMatchObject([{ resource: 'web', nodes: ['alpha', 'beta'] }]);
});

test.each([
  ['is stopped', { operation: 'stop' }],
  ['was not found', { operation: 'monitor', exitCode: 7 }],
  ['has migrated here', { operation: 'migrate_from' }],
  ['is being started', { status: -1, callId: -1, exitCode: 193 }],
])('a resource that %s is not a second copy', (_, last) => {
  const bus = cluster();
  joins(bus, 'gamma', [ran('web', last)]);
  expect(notedCopies(bus.cib('beta'))).toEqual([]);
});

test('copies that the cluster did not start are not a split brain, and the note says who started them', () => {
  const probe = { operation: 'monitor' };
  const stray = cluster();
  joins(stray, 'gamma', [ran('web', { ...probe, exitReason: 'started outside the cluster: it was started at boot' })]);
  expect(notedCopies(stray.cib('beta'))).toMatchObject([{ externalStarts: ['on gamma, it was started at boot'] }]);
  expect(stray.reports('beta', 'resource.twice')).toMatchObject([{ level: 'warn' }]);

  const found = cluster();
  for (const name of ['alpha', 'gamma']) joins(found, name, [ran('web', probe)]);
  expect(notedCopies(found.cib('beta'))).toMatchObject([{ externalStarts: [] }]);

  const unexplained = cluster();
  joins(unexplained, 'gamma', [ran('web', probe)]);
  expect(notedCopies(unexplained.cib('beta'))[0]).not.toHaveProperty('externalStarts');
});
