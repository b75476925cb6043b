import type { ResourceRow, StatusReport } from '@systole/api';
import { expect, test } from 'vitest';
import { placeOf, readWantedRole } from '../src/place.ts';

const row = (id: string, role: string, nodes: readonly string[], more: Partial<ResourceRow> = {}): ResourceRow => ({
  id,
  rsc: id,
  role,
  nodes,
  managed: true,
  failed: false,
  flags: [],
  ...more,
});

const report = {
  node: 'n1',
  resources: [
    row('address', 'Started', ['n1'], { within: 'web' }),
    row('www', 'Started', ['n1'], { within: 'web' }),
    row('cache', 'Started', ['n1'], { within: 'part' }),
    row('index', 'Stopped', [], { within: 'part' }),
    row('db', 'Unpromoted', ['n1'], { within: 'dbs' }),
    row('db', 'Promoted', ['n2'], { within: 'dbs' }),
    row('shard:0', 'Started', ['n2']),
    row('shard:1', 'Started', ['n1']),
    row('broken', 'Started', ['n1'], { failed: true }),
    row('late', 'Starting', ['n1']),
  ],
} as Partial<StatusReport> as StatusReport;

test.for([
  ['www', undefined, 200],
  ['web', undefined, 200],
  ['part', undefined, 503],
  ['db', undefined, 200],
  ['dbs', 'promoted', 503],
  ['db', 'unpromoted', 200],
  ['shard', undefined, 200],
  ['broken', undefined, 503],
  ['late', undefined, 503],
  ['wwww', undefined, 404],
] as const)('a load balancer that asks n1 for %s in role %s gets %i', ([name, role, status]) => {
  const wanted = readWantedRole(role);
  expect(wanted.ok && placeOf(report, name, ['www', 'web'], wanted.value).status).toBe(status);
});

test('a stopped resource is still recognized, and an unknown role is reported', () => {
  const [started] = [readWantedRole(undefined)];
  expect(started.ok && placeOf(report, 'clone', ['clone'], started.value)).toEqual({
    status: 503,
    text: 'clone does not run on n1',
  });
  expect(readWantedRole('master')).toEqual({ ok: false, error: 'role must be one of: started, promoted, unpromoted' });
});
