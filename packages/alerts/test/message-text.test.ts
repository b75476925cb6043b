import { emptyCib } from '@systole/cib';
import { epoch } from '@systole/kernel';
import { expect, test } from 'vitest';
import { composeMessage } from '../src/message-text.ts';

const incident = {
  key: 'resource db',
  level: 'down',
  title: 'db is not running',
  reason: 'it failed to start on n1',
  details: ['disk is full'],
  next: 'Fix this on n1, then run: systole resource cleanup db',
  remedies: [],
  resources: ['db', 'app'],
  nodes: ['n1'],
  codes: [],
} as const;

const textFor = (resource: string): string =>
  composeMessage([{ kind: 'outage', id: '1', at: epoch(0), node: 'n1', resource, isOver: false }], {
    cluster: 'shop',
    node: 'n1',
    hasQuorum: true,
    omittedCount: 0,
    cib: emptyCib,
    incidentOf: () => incident,
  }).text;

test("an outage alert has its incident's cause and next step", () => {
  expect(textFor('db')).toBe(
    `db should be running but is not available on any node: it failed to start on n1; disk is full\n  → ${incident.next}`,
  );
});

test('the alert for a dependent service names the one that failed', () => {
  expect(textFor('app')).toContain(': db is not running: it failed to start on n1');
});

test('a broken replica is a lasting problem, which ends when it is in sync', () => {
  const events = ['broken: no route', 'in-sync'].map(
    (value) => ({ kind: 'attribute', id: value, at: epoch(0), node: 'n2', name: '#replication-db', value }) as const,
  );
  const context = { cluster: 'shop', node: 'n1', hasQuorum: true, omittedCount: 0, cib: emptyCib };
  expect(composeMessage(events, context).events.map(({ level }) => level)).toEqual(['info', 'info']);
  expect(events.flatMap((event) => composeMessage([event], context).events)).toMatchObject([
    { level: 'warning', resource: 'db', text: 'the replica of db on n2 is broken: no route', problem: 'replica/db/n2' },
    { level: 'info', text: 'the replica of db on n2 is in sync again', resolves: ['replica/db/n2'] },
  ]);
});

test('an unreachable instance is a lasting problem, which ends with its attribute', () => {
  const text = 'web is unreachable on n2: n2:80 from n1: connection refused';
  const events = [text, null].map(
    (value) =>
      ({ kind: 'attribute', id: String(value), at: epoch(0), node: 'n2', name: '#unreachable-web', value }) as const,
  );
  const context = { cluster: 'shop', node: 'n1', hasQuorum: true, omittedCount: 0, cib: emptyCib };
  expect(composeMessage(events, context).events).toMatchObject([
    { level: 'warning', resource: 'web', text, problem: 'unreachable/web/n2' },
    { level: 'info', resolves: ['unreachable/web/n2'] },
  ]);
});
