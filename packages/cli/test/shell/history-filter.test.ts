import type { EventRow } from '@systole/api';
import { expect, test } from 'vitest';
import { applyFilter } from '../../src/shell/history-filter.ts';

const row = (number: number, at: number, event: string, text: string): EventRow => ({
  number,
  at,
  level: 'info',
  subsystem: 'crm',
  event,
  text,
  fields: {},
});

test('filters by period (inclusive), node and regular expression', () => {
  const events = [row(1, 100, 'a', 'web starts'), row(2, 200, 'b', 'db starts'), row(3, 300, 'a', 'web stops')];
  const parts = [
    { node: 'n1', events },
    { node: 'n2', events },
  ];
  const seen = (filter: Parameters<typeof applyFilter>[0]) =>
    applyFilter(filter, parts).map(({ node, events: rows = [] }) => [node, rows.map(({ number }) => number)]);
  expect(seen({ from: 100, to: 200, nodes: ['n2'] })).toEqual([['n2', [1, 2]]]);
  expect(seen({ exclude: /web st/i })).toEqual([
    ['n1', [2]],
    ['n2', [2]],
  ]);
  expect(seen({})).toEqual([
    ['n1', [1, 2, 3]],
    ['n2', [1, 2, 3]],
  ]);
});
