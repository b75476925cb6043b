import { type Cib, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { databaseFindings } from '../../src/findings/kept-data.ts';
import {
  logicalSlotWarnings,
  postgresqlFindings,
  promotionRisks,
  shutdownsAbortedSince,
  standbysWithoutLibraries,
} from '../../src/findings/postgresql.ts';
import { configured } from '../support.ts';

type Attributes = Readonly<Record<string, string>>;

const configuration = configured(`node 1: n1 attributes db-data-status=LATEST
node 2: n2
primitive db ocf:systole:pgsql params node_list="n1 n2" require_tls=true
clone store db meta promotable=true`);

function pair(n1: Attributes, n2: Attributes = {}): Cib {
  const nodes = Object.entries({ n1, n2 }).map(([node, values]) => {
    const pairs = Object.entries(values).map(([name, value]) => ({ name, value }));
    return { id: node, name: node, history: [], transientAttributes: [{ pairs }] };
  });
  return { ...emptyCib, configuration, status: { ...emptyCib.status, nodes } };
}

const wordsOf = (cib: Cib): readonly string[] =>
  postgresqlFindings(cib).map(({ level, text, cause, advice }) => [level, text, cause, advice].join('|'));

test.each([
  ['db-pending-restart', 'shared_buffers server_version', /^note.*n2.*shared_buffers.*package.*service restart store$/],
  ['db-kept', '3145728:/data/a b.kept:/wal', /^note.*3 MiB.*on n2: rm -r '\/data\/a b.kept' \/wal$/],
  ['db-archive-failing', '3 WAL files are waiting', /^warning.*failing on n2.*3 WAL files are waiting/],
  [
    'db-unsafe-settings',
    'synchronous_commit=local',
    /^warning.*can lose acknowledged.*n2 has synchronous_commit=local/,
  ],
  ['db-unsafe-settings', 'synchronous_commit=off@shop', /^warning.*synchronous_commit=off for the database shop/],
  ['db-lost-files', 'base/5/16384 ...', /^warning.*n2 has lost files.*base\/5\/16384, \.\.\./],
  ['db-low-space', '131072:/srv/a b', /^warning.*n2 has less than 128 MiB free for \/srv\/a b,/],
  ['db-missing-libraries', 'postgis-3 vector', /^warning.*n2 is missing.*postgis-3, vector/],
  [
    'db-aborted-shutdown',
    'demote 2025-06-01T12:00:00Z',
    /^warning.*aborted at 2025.*of the demote operation.*status-attr n2 delete db-aborted-shutdown$/,
  ],
  ['db-logical-slots', 'one two', /^warning.*standby.*n2.*one, two/],
])('%s is reported with its remedy', (name, value, pattern) => {
  expect(wordsOf(pair({}, { [name]: value }))).toEqual([expect.stringMatching(pattern)]);
});

test.each([
  ['', [/^warning.*does not require TLS.*primary: systole postgresql encrypt.*param db set require_tls false$/]],
  ['rep_mode=sync', [/^warning.*primary: systole postgresql setup.*postgresql encrypt/]],
  ['require_tls=false', []],
  ['primary_conninfo_opt="sslmode=verify-full"', []],
])(
  'replication with the parameters "%s" is reported unless the operator has decided on TLS',
  (parameters, patterns) => {
    const own = configured(
      `node 1: n1\nnode 2: n2\nprimitive db ocf:systole:pgsql params node_list="n1 n2" ${parameters}`,
    );
    expect(wordsOf({ ...pair({}), configuration: own })).toEqual(patterns.map((one) => expect.stringMatching(one)));
  },
);

test('a restart is blamed only for a shutdown that was aborted after it began', () => {
  const earlier = pair({ 'db-aborted-shutdown': 'stop 2025-06-01T12:00:00Z' });
  const later = pair({ 'db-aborted-shutdown': 'stop 2025-06-02T12:00:00Z' });
  expect([earlier, later, pair({})].map((after) => shutdownsAbortedSince(earlier, after).length)).toEqual([0, 1, 0]);
});

test('settings are compared only if both nodes report them', () => {
  const n1 = { 'db-settings': 'max_connections=200 wal_level=replica' };
  expect([wordsOf(pair(n1)), wordsOf(pair(n1, n1))]).toEqual([[], []]);
  expect(wordsOf(pair(n1, { 'db-settings': 'max_connections=100 wal_level=replica' }))).toEqual([
    expect.stringContaining('|max_connections is 200 on n1 and 100 on n2|'),
  ]);
});

test.each([
  ['+archive_timeout=60', 'none', 'archive_timeout is 60 on n1 and not set on n2'],
  ['+archive_command=#12ab', '+archive_command=#34cd', 'archive_command has different values'],
  ['work_mem=4MB', '+work_mem=77MB', 'work_mem is 4MB on n1 and 77MB on n2'],
  ['work_mem=77MB', '+work_mem=77MB', undefined],
  ['shared_buffers=1GB', 'shared_buffers=2GB', undefined],
  ['+archive_timeout=60', '', undefined],
])('the settings "%s" and "%s" differ: %s', (n1, n2, cause) => {
  const findings = postgresqlFindings(pair({ 'db-file-settings': n1 }, { 'db-file-settings': n2 }));
  expect(findings.map((one) => one.cause)).toEqual(cause === undefined ? [] : [cause]);
});

test('only a standby that is missing a library counts against a failover', () => {
  const cib = pair({ 'db-missing-libraries': 'hstore' }, { 'db-missing-libraries': 'vector' });
  expect(standbysWithoutLibraries(cib)).toMatchObject([{ resource: 'db', node: 'n2' }]);
  expect(promotionRisks(cib)).toMatchObject([{ resource: 'db', node: 'n2', text: expect.stringContaining('vector') }]);
});

test('a library that both nodes lack, and a check in progress, are not reported', () => {
  const both = { 'db-missing-libraries': 'old', 'db-lost-files': 'checking' };
  expect(wordsOf(pair(both, both))).toEqual([]);
});

test("the primary's logical slots are reported by verify, and leave the status healthy", () => {
  const cib = pair({ 'db-logical-slots': 'cdc' });
  expect(wordsOf(cib)).toEqual([]);
  expect(logicalSlotWarnings(cib)).toMatchObject([{ text: expect.stringMatching(/do not survive a failover.*cdc/) }]);
});

test('data that Redis has kept is reported in the same way', () => {
  const cib = pair({}, { 'db-kept': '4096:/redis/systole-kept-1Z' });
  expect(databaseFindings(cib)).toEqual([]);
  expect(databaseFindings({ ...cib, configuration: configured('primitive db ocf:systole:redis') })).toMatchObject([
    { level: 'note', advice: 'if you do not need the data, run on n2: rm -r /redis/systole-kept-1Z' },
  ]);
});
