/** Who uploads, when a run does not wait for its schedule, what is reported, and what the planner refuses. */
import {
  type BackupReport,
  type Cib,
  emptyCopyRecord,
  type JobRecord,
  nodeFacts,
  withCopiesInStatus,
  withCopyRecord,
} from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { backupFindings } from '@systole/diagnostics/findings/backups';
import { expect, test } from 'vitest';
import { readChange } from '../../../cli/src/commands/service/request.ts';
import { cluster, fence, present } from '../../../status/test/resilience-support.ts';
import { parseLocation } from '../../src/backups/location.ts';
import { runningNode, targetNamed } from '../../src/backups/request.ts';
import { backupRows } from '../../src/backups/rows.ts';
import { isNeededNow } from '../../src/backups/schedule.ts';
import { sourceOf, testerOf } from '../../src/backups/targets.ts';
import { describeBackups, parseTime } from '../../src/backups/times.ts';
import { kinds } from '../../src/steps/kinds.ts';
import { added, service } from '../definition/support.ts';
import { planOf } from '../planning/support.ts';

const location = '/mnt/backup';
const now = present.now / 1000;
const having = (...lines: readonly string[]): Cib =>
  lines.reduce(
    (cib, line) => settled({ ...cib, configuration: added(service(line), cib.configuration).configuration }, present),
    cluster([fence]),
  );
const plain = 'wiki --command run --shared-data';
const wiki = `${plain} --backup ${location} --backup-path /srv/wiki`;
const withFact = (cib: Cib, node: string, name: string, value: string): Cib =>
  withAttributeUpdate(cib, { node, values: { [name]: value } });
const healthy: BackupReport = { location, periods: [{ from: now - 99, to: now }], lastBackupAt: now, lastTestAt: now };
const failedAt = (endedAt: number): JobRecord => ({
  runs: [{ id: 'a', node: 'n1', trigger: 'schedule', startedAt: 0, endedAt, result: 'failed', cause: 'full' }],
});

test.for(['backups', '/', '/mnt/../etc', 's3://', 's3://bucket//a', 'https://host/bucket', 's3://user:hunter2@bucket'])(
  '%s is not a location',
  (text) => {
    expect(parseLocation(text)).toMatchObject({ ok: false, error: expect.not.stringContaining('hunter2') as string });
  },
);

test.for([
  ['2027-03-28 13:59', Date.UTC(2027, 2, 28, 11, 59)],
  ['2027-10-31 02:30:15+01:00', Date.UTC(2027, 9, 31, 1, 30, 15)],
  ['2027-10-31 02:30', undefined],
  ['yesterday', undefined],
] as const)('the time %s is exact on a day on which the clocks change, or is refused', ([text, time]) => {
  expect(parseTime(text, 'Europe/Berlin')).toBe(time);
});

test('only the recorded primary uploads, and the standbys take turns after a failed test', () => {
  const base = cluster([
    fence,
    'primitive db-server ocf:systole:redis',
    `clone db db-server meta promotable=true backup=${location}`,
  ]);
  const running = settled(
    ['n1', 'n2', 'n3'].reduce((cib, node, index) => withFact(cib, node, 'master-db-server', String(900 - index)), base),
    present,
  );
  const recorded = (node: string): Cib =>
    withCopyRecord(running, 'db-server', { ...emptyCopyRecord, copies: { [node]: 'primary' } });
  const target = targetNamed(running, 'db');
  expect([sourceOf(recorded('n1'), target), sourceOf(recorded('n2'), target)]).toEqual(['n1', undefined]);
  expect([undefined, 'n2', 'n3'].map((node) => testerOf(recorded('n1'), target, node))).toEqual(['n2', 'n3', 'n2']);
});

test.for([
  ['backup', {}, undefined, false],
  ['backup', { needsBackup: 'gap' }, undefined, true],
  ['backup', { needsBackup: 'first', problem: 'unreachable' }, undefined, false],
  ['backup', {}, failedAt(now - 60), false],
  ['backup', {}, failedAt(now - 1000), true],
  ['test', {}, undefined, false],
  ['test', {}, failedAt(now - 86_400), true],
  ['test', { lastBackupAt: now - 200 }, failedAt(now - 100), false],
  ['test', { lastBackupAt: now - 50 }, failedAt(now - 100), true],
  ['test', { periods: [] }, failedAt(now - 86_400), false],
  ['backup', { needsBackup: 'damage' }, undefined, true],
] as const)('a %s with %j and the record %j begins now: %s', ([duty, report, record, isNeeded]) => {
  expect(isNeededNow(duty, { ...healthy, ...report }, record, now)).toBe(isNeeded);
});

test.for([
  [[], {}, {}],
  [['backup.upload'], { problem: 'unreachable' }, {}],
  [['backup.late'], { lastBackupAt: now - 2 * 86_400 }, {}],
  [['backup.gap'], { needsBackup: 'gap' }, {}],
  [['backup.inconsistent'], { isInconsistent: true }, {}],
  [['backup.untested'], { lastTestAt: now - 10 * 86_400 }, {}],
  [['backup.untested'], {}, { 'wiki#test': failedAt(now) }],
  [['backup.failed'], {}, { 'wiki#backup': failedAt(now) }],
] as const)('each problem is a finding: %j', ([codes, report, jobs]) => {
  const base = having(wiki);
  const cib = withFact(
    base,
    sourceOf(base, targetNamed(base, 'wiki')) ?? '',
    `${nodeFacts.backup.name}wiki`,
    JSON.stringify({ ...healthy, ...report }),
  );
  const backups = backupRows({ ...cib, status: { ...cib.status, jobs } }, present.now);
  expect(backupFindings({ backups }).map(({ code }) => code)).toEqual(codes);
});

test('the status does not call backups restorable that have failed their test', () => {
  const [failed = expect.unreachable()] = failedAt(now).runs;
  const row = { service: 'wiki', location, periods: [{ from: 0, to: 60 }], runs: [], problems: [], lastTestAt: 1 };
  const after = (result: 'succeeded' | 'interrupted') =>
    describeBackups({ ...row, suspectBefore: 30, tests: [{ ...failed, result }, failed] }, 'UTC');
  expect(after('interrupted')).toMatch(/^saved from .*, but may not be restorable/u);
  expect(after('succeeded')).toMatch(/^restorable from .*; times before 1970-01-01 00:00:30 may be damaged; tested/u);
});

test('a database whose uploads have stopped is reported, unless it is waiting for a full backup', () => {
  const base = cluster([
    fence,
    'primitive db-server ocf:systole:redis',
    `clone db db-server meta promotable=true backup=${location}`,
  ]);
  const promoted = settled(withFact(base, 'n1', 'master-db-server', '900'), present);
  const running = withCopyRecord(promoted, 'db-server', { ...emptyCopyRecord, copies: { n1: 'primary' } });
  const problemsWith = (report: Partial<BackupReport>) => {
    const cib = withFact(running, 'n1', `${nodeFacts.backup.name}db`, JSON.stringify({ ...healthy, ...report }));
    return backupRows(cib, present.now).flatMap(({ problems }) => problems.map(({ kind }) => kind));
  };
  const periods = [{ from: 0, to: now - 200 }];
  expect([problemsWith({}), problemsWith({ periods }), problemsWith({ periods, needsBackup: 'gap' })]).toEqual([
    [],
    ['upload'],
    ['gap'],
  ]);
  expect(runningNode(running, 'db')).toBe('n1');
  expect(() => runningNode(base, 'db')).toThrow('db is not running');
});

test('without a backup, the status says whether one is on its way', () => {
  const row = { service: 'wiki', location, periods: [], runs: failedAt(now).runs, tests: [], problems: [] };
  const open = { id: 'b', node: 'n1', trigger: 'schedule', startedAt: 0 } as const;
  expect(
    [row, { ...row, node: 'n1' }, { ...row, node: 'n1', runs: [open] }].map((one) => describeBackups(one, 'UTC')),
  ).toEqual([
    'paused, because the service is not running',
    'nothing is known to be restorable',
    'the first backup is in progress',
  ]);
});

test('backups need a key, directories, and members of one release', () => {
  const set = (options: string) => readChange(`wiki --backup ${location}${options}`.split(' '));
  const [keyless, paths] = [having(plain), ' --backup-path /srv/wiki'];
  const cib = withFact(keyless, 'n2', nodeFacts.backupKey.name, '1');
  expect(() => planOf(keyless, set(paths))).toThrow('no backup key yet');
  expect(() => planOf(cib, set(''))).toThrow('--backup requires a database');
  expect(() => planOf(cib, set(paths), { isUpgraded: false })).toThrow('finish the upgrade');
  expect(planOf(cib, set(paths)).action).toBe('changed');
});

test('a definition that omits its backups is refused', () => {
  const definition = { commands: ['run'], 'shared-data': true } as const;
  expect(() => planOf(having(wiki), { verb: 'match', name: 'wiki', definition, commandLine: 'apply' })).toThrow(
    'no longer be backed up',
  );
});

test('nothing is stopped before the data has been restored, and the services that need it start last', () => {
  const cib = having(wiki, 'shop --command shop --no-data --needs wiki', 'other --command other --no-data');
  const command = { verb: 'restore', name: 'wiki', commandLine: 'service restore wiki --replace' } as const;
  expect(() => planOf(cib, command)).toThrow('use --force');
  const { work } = planOf(cib, { ...command, isForced: true });
  const { kind, input, node } = work?.type === 'procedure' ? work.claim : expect.unreachable();
  expect([...new Set(kinds.stepsOf(kind, input, node)?.map(({ text }) => text))]).toEqual([
    `restoring the data of wiki beside the present data on ${node}`,
    'stopping shop, wiki',
    `exchanging the data on ${node}`,
    'starting wiki with the restored data',
    'starting shop',
  ]);
  const edits = kinds.stepsOf(kind, input, node)?.flatMap((step) => ('edit' in step ? step.edit : [])) ?? [];
  const restored = edits.reduce((before, edit) => edit(before), withCopiesInStatus(cib));
  expect(restored.status.copies, 'files have no primary to promote').toEqual({});
});
