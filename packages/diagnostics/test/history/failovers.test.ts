import type { EventRow, TimelineRow } from '@systole/api';
import { expect, test } from 'vitest';
import { failoversIn } from '../../src/history/failovers.ts';
import { resource } from '../status-report.ts';

const at = Date.parse('2026-12-01T03:07:40Z');
const row = (ms: number, event: string, fields: EventRow['fields'] = {}): TimelineRow => ({
  number: ms,
  at: at + ms,
  level: 'info',
  subsystem: 'crm',
  event,
  text: event,
  fields,
  tellers: ['n2'],
});
const started = (ms: number, node: string, execMs: number): TimelineRow =>
  row(ms, 'operation.done', { resource: 'www', node, operation: 'start', exitCode: 0, execMs });

test('a failover has contiguous phases, from the last heartbeat until the service is back', () => {
  const rows = [
    started(-60_000, 'n1', 900),
    row(-59_000, 'cluster.settled'),
    row(350, 'node.lost', { node: 'n1', silentMs: 350 }),
    row(370, 'transition.started', { transition: 'tr_7' }),
    row(8300, 'node.fenced', { node: 'n1', devices: ['power1'] }),
    started(9800, 'n2', 1400),
    row(9900, 'cluster.settled'),
  ];
  const [found, ...others] = failoversIn(rows, [resource('www')], at + 100_000);
  expect(others).toEqual([]);
  expect(found).toMatchObject({ id: 'tr_7', from: at, to: at + 9800, outages: [{ resource: 'www', ms: 9800 }] });
  expect(found?.phases.map(({ name, ms }) => [name, ms])).toEqual([
    ['detect', 350],
    ['decide', 20],
    ['fence', 7930],
    ['start', 1500],
  ]);
  expect(found?.phases.at(-1)?.text).toBe('www 1.4s');
});

test('a failover does not include an unrelated start that was already in flight', () => {
  const rows = [
    row(350, 'node.lost', { node: 'n1', silentMs: 350 }),
    started(1000, 'n2', 400),
    row(500_000, 'operation.done', { resource: 'db', node: 'n3', operation: 'start', exitCode: 0, execMs: 600_000 }),
    row(500_100, 'cluster.settled'),
  ];
  expect(failoversIn(rows, [resource('www')], at + 600_000)).toMatchObject([{ from: at, to: at + 1000 }]);
});

test('unrelated failures are separate, even while retries keep the cluster busy', () => {
  const failed = (ms: number, name: string, operation: string): TimelineRow =>
    row(ms, 'resource.failed', { resource: name, node: 'n1', operation });
  const rows = [
    failed(0, 'shop', 'monitor'),
    failed(1000, 'cart', 'monitor'),
    failed(30_000, 'www', 'monitor'),
    started(31_000, 'n1', 400),
    failed(100_000, 'shop', 'start'),
    row(150_000, 'node.lost', { node: 'n3', silentMs: 0 }),
    row(200_000, 'operation.done', { resource: 'shop', node: 'n2', operation: 'start', exitCode: 0, execMs: 1000 }),
    row(200_100, 'cluster.settled'),
  ];
  const found = failoversIn(rows, [resource('www')], at + 600_000);
  expect(found.map(({ from, to }) => [from - at, to - at])).toEqual([
    [150_000, 200_100],
    [30_000, 31_000],
    [0, 200_000],
  ]);
});
