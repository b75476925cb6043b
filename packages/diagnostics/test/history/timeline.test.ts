import type { EventRow } from '@systole/api';
import { ResourceNames } from '@systole/api/resource-names';
import { epoch } from '@systole/kernel';
import { expect, test } from 'vitest';
import { measure } from '../../src/history/availability.ts';
import { chooseTransition, concerns, mergeTimelines, tagsOf, transitionsIn } from '../../src/history/timeline.ts';

const row = (number: number, at: number, event: string, text: string, fields: EventRow['fields'] = {}): EventRow => ({
  number,
  at,
  level: 'info',
  subsystem: 'crm',
  event,
  text,
  fields,
});

test('merges identical simultaneous events from several nodes into one row', () => {
  const lost = (at: number) => row(1, at, 'node.lost', 'n3 is lost');
  const rows = mergeTimelines([
    { node: 'n1', events: [lost(100), row(2, 5000, 'node.lost', 'n3 is lost')] },
    { node: 'n2', events: [lost(140)] },
  ]);
  expect(rows.map(({ at, tellers }) => [at, tellers])).toEqual([
    [100, ['n1', 'n2']],
    [5000, ['n1']],
  ]);
});

test("reads a transition's number and reason from its fields, whatever the text says", () => {
  const events = [
    row(1, 100, 'transition.started', 'reworded', { transition: 'tr_1', transitionNumber: 4 }),
    row(2, 900, 'transition.ended', 'reworded', { transition: 'tr_1', reason: 'n1 joined' }),
  ];
  expect(transitionsIn(mergeTimelines([{ node: 'n2', events }]))).toMatchObject([{ number: '4', reason: 'n1 joined' }]);
});

test('keeps transitions after their DC is lost', () => {
  const fields = {
    transition: 'tr_1',
    outcome: 'aborted',
    done: 3,
    failed: 1,
    skipped: 2,
    reason: 'start of web failed',
  };
  const [first] = transitionsIn(
    mergeTimelines([
      {
        node: 'n2',
        events: [
          row(1, 100, 'transition.started', 'transition 4: 6 actions; cause: x', {
            transition: 'tr_1',
            transitionNumber: '4',
            actions: 6,
            cause: 'x',
          }),
          row(2, 900, 'transition.ended', 'transition 4 aborted: start of web failed', fields),
        ],
      },
    ]),
  );
  expect(first).toEqual({
    id: 'tr_1',
    number: '4',
    leader: 'n2',
    startedAt: 100,
    endedAt: 900,
    actions: 6,
    cause: 'x',
    outcome: 'aborted',
    reason: 'start of web failed',
    done: 3,
    failed: 1,
    skipped: 2,
  });
});

test('dates a whole-cluster outage from the last sign of activity', () => {
  const start = (number: number, at: number) =>
    row(number, at, 'operation.done', 'start of web on n1 done', {
      resource: 'web',
      node: 'n1',
      operation: 'start',
      exitCode: 0,
    });
  const events = [
    start(1, 1000),
    row(2, 9000, 'daemon.started', 'the daemon of n1 starts', { node: 'n1', hasRebooted: true, lastAlive: 5000 }),
    start(3, 9500),
  ];
  const resources = [
    { id: 'web', rsc: 'web', role: 'Started', nodes: ['n1'], managed: true, failed: false, flags: [] },
  ];
  expect(measure({ events, resources, now: 10_000 })[0]).toMatchObject({
    downMs: 4500,
    outages: [{ from: 5000, to: 9500, cause: 'n1 was lost without shutting down' }],
  });
});

const told = (id: string, number: string) => ({ id, number, leader: 'n1', startedAt: 0, actions: 1, cause: '' });

test('selects a transition by ID, by number (the newest), or relative to the last', () => {
  const rows = [told('a', '1'), told('b', '2'), told('c', '1')];
  const meant = (wanted?: string) => chooseTransition(rows, wanted)?.id;
  expect([undefined, '0', '-1', '-2', '-3', '1', '2', 'a', '7'].map(meant)).toEqual([
    'c',
    'c',
    'b',
    'a',
    undefined,
    'c',
    'b',
    'a',
    undefined,
  ]);
});

test('tags a transition with what it involved, and with any failure', () => {
  const failed = { ...row(1, 0, 'operation.done', '', { resource: 'web', node: 'n1', operation: 'start' }) };
  expect(tagsOf([failed, failed])).toEqual(['n1', 'start', 'web']);
  expect(tagsOf([{ ...failed, level: 'error' }])).toContain('error');
});

test('the name of a service selects the events of its parts, and the ID of a part only its own', () => {
  const names = new ResourceNames([
    { id: 'address', partOf: { service: 'database', kind: 'address', name: 'address' } },
  ]);
  const about = (resource: string, text: string) =>
    ({
      number: 1,
      at: epoch(0),
      level: 'info',
      subsystem: 'crm',
      event: 'operation.done',
      text,
      fields: { resource },
    }) as const;
  const rows = [about('address', 'start of address on n1 done'), about('web-ip', "start of web's address on n1 done")];
  for (const word of ['database', 'address'])
    expect(rows.map((row) => concerns(row, word, names))).toEqual([true, false]);
});
