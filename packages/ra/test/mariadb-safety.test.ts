/** The `mariadb` agent obeys the synchronous rules. The contract tests show the same with real servers. */
import { globSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { memberOf, observe } from '../agents/mariadb/driver.ts';
import { isContained, parseGtids, recordedPosition } from '../agents/mariadb/gtid.ts';
import { checkFiles, hasFilesLostBy } from '../agents/mariadb/lost-files.ts';
import { installCopy } from '../agents/mariadb/monitor.ts';
import { readSettings, serverArguments, unverified } from '../agents/mariadb/settings.ts';
import { launch } from '../agents/mariadb/start.ts';
import { demote, notify, promote } from '../src/replication/actions.ts';
import { tendPrimary } from '../src/replication/primary.ts';
import { parseRecord } from '../contract/record-text.ts';
import { tendStandby } from '../src/replication/standby.ts';
import { lineage, MariadbNodes } from './mariadb-node.ts';
import { compare, createFiles, lose, replicating } from './mariadb-situations.ts';

test('a standby applies its relay log before it is promoted, even if its SQL thread was stopped', async () => {
  const nodes = await replicating('b');
  const b = nodes.server('b');
  b.execute('STOP SLAVE SQL_THREAD');
  Object.assign(b, { received: 15, isBlocked: true });
  lose(nodes, 'a');
  await expect(nodes.act('b', promote)).rejects.toThrow('it is loading its data');
  b.isBlocked = false;
  await nodes.act('b', promote);
  expect([b.applied, b.isReadOnly]).toEqual([15, false]);
});

test('a standby keeps its relay log if its threads are slow to start', async () => {
  const nodes = await replicating();
  nodes.server('b').unnamedListings = 2;
  await nodes.act('b', tendStandby);
  expect(await nodes.act('b', ({ driver }) => driver.observe())).toMatchObject({ upstream: 'a', link: 'up' });
});

test('a standby is promoted if the SQL thread that applies its relay log is slow to start', async () => {
  const nodes = await replicating('b');
  const b = nodes.server('b');
  b.execute('STOP SLAVE SQL_THREAD');
  await nodes.act('b', ({ driver }) => driver.observe());
  Object.assign(b, { received: 15, unnamedListings: 2 });
  lose(nodes, 'a');
  await nodes.act('b', promote);
  expect([b.applied, b.isReadOnly]).toEqual([15, false]);
});

test('a standby whose relay log was discarded is not promoted', async () => {
  const nodes = await replicating('b');
  Object.assign(nodes.server('b'), { received: 15, isBlocked: true });
  for (const statement of ['STOP SLAVE', 'START SLAVE']) nodes.server('b').execute(statement);
  lose(nodes, 'a');
  await expect(nodes.act('b', promote)).rejects.toThrow('waiting for a');
});

test('a new primary acknowledges nothing until its term is recorded', async () => {
  const nodes = await replicating('b');
  lose(nodes, 'a');
  await nodes.act('b', tendStandby);
  nodes.set('cut-off', '');
  await nodes.act('b', ({ driver }) => driver.promote());
  expect(nodes.server('b').waitsForStandby).toBe(true);
  await nodes.act('b', tendPrimary);
  expect(nodes.server('b').waitsForStandby).toBe(true);
});

test('a demotion fails the commits that wait, and lets no standby confirm later ones', async () => {
  const nodes = await replicating('b');
  const a = nodes.server('a');
  for (const _ of ['leader', 'follower', 'follower']) a.connect('app');
  await nodes.act('a', (member, observed) => demote(member, observed, 0));
  expect(a).toMatchObject({ isReadOnly: true, waitsForStandby: true, hasAcknowledgedAlone: false });
  expect(a.connections.size).toBe(0);
  a.connect('app');
  Object.assign(nodes.server('b'), { id: lineage + 1 });
  nodes.set('db-position@b', 'primary');
  await nodes.act('a', tendStandby);
  expect(a).toMatchObject({ upstream: 'b', hasAcknowledgedAlone: false });
});

test('a primary continues alone only once that is recorded, and its lost standby is fenced', async () => {
  const nodes = await replicating('b');
  const waits = async (): Promise<boolean> => {
    await nodes.act('a', tendPrimary);
    return nodes.server('a').waitsForStandby;
  };
  lose(nodes, 'b');
  nodes.set('cut-off', '');
  expect(await waits()).toBe(true);
  rmSync(`${nodes.work}/cut-off`);
  nodes.set('b.unclean', '');
  expect(await waits()).toBe(true);
  rmSync(`${nodes.work}/b.unclean`);
  expect([await waits(), parseRecord(nodes.record).members]).toEqual([false, ['a']]);
});

test('a strict primary never continues alone', async () => {
  const nodes = new MariadbNodes();
  nodes.parameters['strict'] = 'true';
  nodes.server('a').id = lineage;
  await nodes.act('a', tendPrimary);
  expect(nodes.server('a').waitsForStandby).toBe(true);
});

test('a primary turns semi-synchronous replication on again', async () => {
  const nodes = await replicating('b');
  nodes.server('a').waitsForStandby = false;
  await nodes.act('a', tendPrimary);
  expect(nodes.server('a').waitsForStandby).toBe(true);
});

test('a standby is in sync only when it has the writes that the primary acknowledged alone', async () => {
  const nodes = await replicating();
  await nodes.act('b', tendStandby);
  nodes.server('a').connect('systole_replica_b');
  await nodes.act('a', tendPrimary);
  nodes.server('a').log.set(lineage, 12);
  await nodes.act('a', tendPrimary);
  expect(parseRecord(nodes.record)).toMatchObject({ members: ['a'], voters: ['b'] });
  nodes.server('b').received = 12;
  await nodes.act('a', tendPrimary);
  expect(parseRecord(nodes.record).members).toEqual(['a', 'b']);
});

test('a standby that is no longer a voter loses its account and its connection', async () => {
  const nodes = await replicating('b', 'c');
  lose(nodes, 'c');
  await nodes.act('a', tendPrimary);
  const { accounts, connections } = nodes.server('a');
  expect([...accounts, ...connections.values()]).toEqual(['systole_replica_b', 'systole_replica_b']);
  expect(parseRecord(nodes.record).voters).toEqual(['b', 'c']);
  await nodes.act('a', tendPrimary);
  expect(parseRecord(nodes.record).voters).toEqual(['b']);
});

test("a server that has run outside the cluster has no position, and does not match the primary's data", async () => {
  const nodes = await replicating();
  expect((await compare(nodes, 'b')).relation).toBe('contained');
  nodes.set(`b/.systole/${unverified}`, '');
  expect((await compare(nodes, 'b')).relation).toBe('diverged');
  lose(nodes, 'a');
  await nodes.act('b', tendStandby);
  expect(nodes.get('db-position@b')).toMatch(/^0 /u);
});

test('a standby that was written to gets a copy, and keeps its former data and the files of others', async () => {
  const nodes = await replicating('b');
  const data = `${nodes.work}/b`;
  nodes.server('b').log.set(nodes.server('b').id, 11);
  nodes.server('b').ownStatements.push('flush privileges', 'DROP TABLE orders');
  await nodes.act('b', tendStandby);
  expect(nodes.get('replication-db@b')).toMatch(/copy/u);
  createFiles(data, { 'mysql/old': '', 'shop/old': '', ibdata1: '', 'server.pem': '', [`.systole/${unverified}`]: '' });
  createFiles(`${data}/.systole/ready`, { 'mysql/new': '', '.position': `bin.000001\t4\t0-${lineage}-10` });
  await nodes.use('b', installCopy);
  const files = globSync('{,.systole/}**/{old,new,ibdata1,server.pem,unverified}', { cwd: data });
  expect(files.map((path) => path.replace(/^\.systole\/kept-\w+-writes/u, 'kept')).toSorted()).toEqual([
    'kept/ibdata1',
    'kept/mysql/old',
    'kept/shop/old',
    'mysql/new',
    'server.pem',
  ]);
});

test('crash recovery removes commits only under another primary, and after the log has been saved', async () => {
  const nodes = await replicating();
  for (const node of ['b', 'a']) {
    const inUse = `${' '.repeat(21)}\u0001`;
    createFiles(`${nodes.work}/${node}`, {
      ibdata1: '',
      'mariadb-bin.index': './mariadb-bin.1\n',
      'mariadb-bin.1': inUse,
    });
    await nodes.use(node, launch);
  }
  expect(nodes.launched.map((line) => /init-rpl-role=(\w+)/u.exec(line)?.[1])).toEqual(['SLAVE', 'MASTER']);
  expect(nodes.get('b/.systole/rewound/mariadb-bin.1')).toBeDefined();
});

test('crash recovery removes no commit of a primary that was alone', async () => {
  const nodes = await replicating();
  const receipt = {
    record: parseRecord(nodes.record),
    progress: { lineage: String(lineage), offset: 1 },
    wasAlone: true,
  };
  createFiles(`${nodes.work}/b`, {
    ibdata1: '',
    'mariadb-bin.index': './mariadb-bin.1\n',
    'mariadb-bin.1': `${' '.repeat(21)}\u0001`,
  });
  await nodes.use('b', (server) => server.instance.perform(memberOf(server).receipts.write(receipt)));
  await nodes.use('b', launch);
  expect(nodes.launched).toEqual([expect.stringContaining('init-rpl-role=MASTER')]);
});

test('a primary that was alone acknowledges no privileged write after its demotion', async () => {
  const nodes = await replicating();
  expect(nodes.server('a').waitsForStandby).toBe(false);
  await nodes.act('a', (member, observed) => demote(member, observed, 0));
  expect(nodes.server('a').waitsForStandby).toBe(true);
});

test('a standby confirms nothing with what it has received from another primary', async () => {
  const nodes = await replicating('b');
  nodes.server('b').upstreamId = lineage + 1;
  expect((await nodes.use('a', observe)).replicas).toEqual([]);
});

test('a restarted standby is not promoted until it has received again what it had confirmed', async () => {
  const nodes = await replicating('b');
  nodes.server('a').log.set(lineage, 15);
  nodes.server('b').execute('STOP SLAVE');
  for (const mark of ['synchronized', 'following', 'threads']) rmSync(`${nodes.work}/run-b/mariadb-db/${mark}`);
  await nodes.act('b', tendStandby);
  lose(nodes, 'a');
  await expect(nodes.act('b', promote)).rejects.toThrow('waiting for a');
});

test('the servers do not wait for one that is in crash recovery after a promotion', async () => {
  const nodes = await replicating('b');
  nodes.set('db-position@c', 'loading');
  nodes.set('run-c/mariadb-db/starting', '');
  const meta = { notify_type: 'post', notify_operation: 'promote', notify_active_uname: 'a b c' };
  const sleep = () => expect.unreachable('it waits');
  for (const node of ['a', 'c']) await nodes.act(node, (member) => notify({ ...member, meta, sleep }));
  expect(parseRecord(nodes.record).members).toEqual(['a', 'b']);
});

test.each([
  ['[ERROR] Semi-sync master failed', 'MariaDB has exited; see'],
  ['[ERROR] Semi-sync master failed\n[ERROR] mariadbd got signal 11', 'exited: mariadbd got signal 11;'],
  ['[ERROR] old\n[Note] Starting MariaDB\n[ERROR] unknown variable\n[ERROR] Aborting', 'exited: unknown variable;'],
])('the cause of an exit after %j', async (log, cause) => {
  const nodes = new MariadbNodes();
  nodes.set('a/mariadb.log', log);
  expect(await nodes.use('a', (server) => server.exitCause())).toContain(cause);
});

/** The first primary has ended at 10, and the second has written up to 20. */
test.each([
  ['a prefix', '0-1-8', 'contained'],
  ['the same data', '0-1-10,0-2-20', 'contained'],
  ['a commit that the new primary never received', '0-1-11', 'diverged'],
  ['a write of its own', '0-1-10,0-7-11', 'diverged'],
  ['a write in another domain', '0-1-10,1-1-1', 'diverged'],
])('a primary judges a server with %s', (_name, own, relation) => {
  expect(isContained(parseGtids(own), parseGtids('0-1-10,0-2-20'))).toBe(relation === 'contained');
});

test('transactions of an unrecorded promotion, or on a standby, do not count for the position', () => {
  const record = parseRecord(`term=3 ids=${lineage}`);
  for (const id of [lineage + 1, lineage - 1])
    expect(recordedPosition(parseGtids(`0-${lineage}-10,0-${id}-12`), { record })).toEqual({ term: 3, offset: 10 });
});

test('option files cannot weaken the settings that the guarantee depends on', () => {
  const weak = new Map(Object.entries({ 'sync-binlog': '0', 'sync-relay-log': '0', 'read-only': 'OFF' }));
  const durable = ['--sync-binlog=1', '--sync-relay-log=1', '--innodb-flush-log-at-trx-commit=1'];
  expect(serverArguments(readSettings({}), weak)).toEqual(
    expect.arrayContaining([...durable, '--read-only', '--skip-slave-start', '--skip-relay-log-recovery']),
  );
});

test.for([
  ['has it', 'none', 'diverged'],
  ['lacks another one', 'shop/other.ibd', 'diverged'],
  ['lacks it too', 'shop/orders.frm shop/orders.ibd', 'contained'],
  ['may lack it', 'shop/a.ibd ...', 'contained'],
] as const)('a standby that starts without a table, when the primary %s', async ([, published, relation]) => {
  const nodes = await replicating('b');
  nodes.server('b').tables.push('SYS_FOREIGN', 'shop/#sql-alter-1', 'shop/orders');
  nodes.set('db-lost-files@a', published);
  nodes.set('run-b/mariadb-db/starting', '');
  await nodes.use('b', checkFiles);
  rmSync(`${nodes.work}/run-b/mariadb-db/starting`);
  expect(nodes.get('db-lost-files@b')).toBe('shop/orders.frm shop/orders.ibd');
  expect((await nodes.use('b', observe)).upstream).toBe(relation === 'diverged' ? '' : 'a');
  expect((await compare(nodes, 'b')).relation).toBe(relation);
});

test('a file that has only just disappeared from a running standby is not lost yet', async () => {
  const nodes = await replicating('b');
  nodes.server('b').tables.push('shop/orders');
  nodes.set('db-lost-files@a', 'none');
  await nodes.use('b', checkFiles);
  expect((await compare(nodes, 'b')).relation).toBe('contained');
});

test('a restarted standby waits for the last primary, and names the command that overrides that', async () => {
  const nodes = await replicating('b');
  lose(nodes, 'a');
  nodes.server('b').threads.clear();
  await nodes.act('b', tendStandby);
  expect(nodes.get('replication-db@b')).toMatch(/^broken: waiting for a, .* service promote db b$/u);
});

test.for([
  ['none', false],
  ['shop/orders.ibd', false],
  ['shop/other.ibd', true],
  ['shop/orders.ibd ...', true],
] as const)('old data may be the only copy of a table, if the primary lacks "%s": %s', async ([published, isHeld]) => {
  const nodes = await replicating('b');
  nodes.server('b').tables.push('shop/orders');
  nodes.set('db-lost-files@a', published);
  await nodes.use('b', checkFiles);
  expect(await nodes.use('b', (server) => hasFilesLostBy(server, 'a'))).toBe(isHeld);
});
