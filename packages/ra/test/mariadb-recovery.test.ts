/** The `mariadb` agent after restarts, power cuts and an administrator's statements, and the limits of its repairs. */
import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { expect, test } from 'vitest';
import { blockCommits, disconnectClients } from '../agents/mariadb/clients.ts';
import { checkCommit } from '../agents/mariadb/commit-check.ts';
import { countAttempt } from '../agents/mariadb/copy-limit.ts';
import { endsInDoubt } from '../agents/mariadb/crash.ts';
import { enforcePrimarySettings, noteSchema, recoverFromPowerCut, schemaStamp } from '../agents/mariadb/durability.ts';
import { keepOldData, prepareData } from '../agents/mariadb/files.ts';
import { changesNoData } from '../agents/mariadb/own-writes.ts';
import { comparePrepared } from '../agents/mariadb/prepared-xa.ts';
import { stop } from '../agents/mariadb/stop.ts';
import { hasLostLog, notify, promote, renewLineage } from '../src/replication/actions.ts';
import type { Member, Steps } from '../src/replication/member.ts';
import { tendPrimary } from '../src/replication/primary.ts';
import { parseRecord } from '../contract/record-text.ts';
import { tendStandby } from '../src/replication/standby.ts';
import { lineage, type MariadbNodes } from './mariadb-node.ts';
import { compare, createFiles, lose, replicating, restart } from './mariadb-situations.ts';

const syncsOf = (nodes: MariadbNodes, node: string): string =>
  ['sync_binlog', 'sync_relay_log', 'innodb_flush_log_at_trx_commit']
    .map((name) => nodes.server(node).variables.get(name))
    .join();

const beforePromotion = (member: Member): Steps =>
  notify({ ...member, meta: { notify_type: 'pre', notify_operation: 'promote' } });

const keptOn = (nodes: MariadbNodes, node: string): readonly string[] =>
  readdirSync(`${nodes.work}/${node}/.systole`).filter((name) => name.startsWith('kept-'));

test('a standby records that it does not sync, and syncs before it is promoted', async () => {
  const nodes = await replicating('b');
  expect([syncsOf(nodes, 'b'), nodes.get('b/.systole/unsynced')]).toEqual(['0,0,2', expect.any(String)]);
  lose(nodes, 'a');
  await nodes.act('b', promote);
  expect([syncsOf(nodes, 'b'), nodes.get('b/.systole/unsynced')]).toEqual(['1,1,1', undefined]);
  nodes.server('b').variables.set('sync_binlog', '0');
  await nodes.use('b', enforcePrimarySettings);
  expect(syncsOf(nodes, 'b')).toBe('1,1,1');
});

test('a strict standby syncs every write', async () => {
  const nodes = await replicating();
  nodes.parameters['strict'] = 'true';
  await nodes.act('b', tendStandby);
  expect([syncsOf(nodes, 'b'), nodes.get('b/.systole/unsynced')]).toEqual(['1,1,1', undefined]);
});

test('a restarted standby applies its relay log, and counts it in its position meanwhile', async () => {
  const nodes = await replicating('b');
  const b = nodes.server('b');
  restart(nodes, 'b');
  Object.assign(b, { received: 15, isBlocked: true });
  lose(nodes, 'a');
  await nodes.act('b', tendStandby);
  expect([nodes.get('db-position@b'), b.applied]).toEqual(['1 15 snapshot', 10]);
  b.isBlocked = false;
  await nodes.act('b', tendStandby);
  expect([nodes.get('db-position@b'), b.applied]).toEqual(['1 15 snapshot', 15]);
});

test('a relay log with a gap is not applied, and a forced promotion keeps it', async () => {
  const nodes = await replicating('b');
  restart(nodes, 'b');
  Object.assign(nodes.server('b'), { relayStart: 13, received: 15 });
  lose(nodes, 'a');
  await nodes.act('b', tendStandby);
  expect(nodes.get('db-position@b')).toBe('1 15 aof');
  await expect(nodes.act('b', ({ driver }) => driver.promote())).rejects.toThrow('has not applied its relay log');
  nodes.set('request@b', 'promote');
  await nodes.act('b', promote);
  expect([nodes.server('b').applied, keptOn(nodes, 'b')]).toEqual([10, [expect.stringMatching(/-relay-log$/u)]]);
  expect(parseRecord(nodes.record)).toMatchObject({ term: 2, forced: 2 });
});

test.for([
  [15, 'contained'],
  [12, 'diverged'],
] as const)('a relay log that ends at 15, under a primary at %i, is %s', async ([written, relation]) => {
  const nodes = await replicating('b');
  restart(nodes, 'b');
  nodes.server('b').received = 15;
  nodes.server('a').log.set(lineage, written);
  expect((await compare(nodes, 'b')).relation).toBe(relation);
});

test('a standby with a backlog does not delay the promotion of another one', async () => {
  const nodes = await replicating('b', 'c');
  nodes.server('b').received = 15;
  Object.assign(nodes.server('c'), { received: 15, isBlocked: true });
  lose(nodes, 'a');
  await nodes.act('c', beforePromotion);
  await nodes.act('b', promote);
  expect([nodes.get('score@c'), nodes.server('b').isReadOnly]).toEqual(['-INFINITY', false]);
  await nodes.act('c', tendStandby);
  expect(nodes.server('c').upstream).toBe('b');
});

test('a standby that returns with a backlog does not prevent a failover', async () => {
  const nodes = await replicating('b');
  nodes.server('a').log.set(lineage, 20);
  nodes.server('b').received = 20;
  await nodes.act('c', tendStandby);
  await nodes.act('a', tendPrimary);
  await nodes.act('b', tendStandby);
  expect([parseRecord(nodes.record).voters, nodes.get('score@b')]).toEqual([['b', 'c'], '100']);
  lose(nodes, 'a');
  await nodes.act('c', beforePromotion);
  await nodes.act('b', promote);
  expect(nodes.server('b').isReadOnly).toBe(false);
});

test('a standby has no score while a failover would wait for another voter', async () => {
  const nodes = await replicating('b', 'c');
  lose(nodes, 'c');
  await nodes.act('b', tendStandby);
  expect([nodes.get('score@b'), nodes.get('replication-db@b')]).toEqual([
    '-INFINITY',
    expect.stringMatching(/^in-sync: a failover would wait for a, because c /u),
  ]);
  for (const _ of ['exclude it', 'record that']) await nodes.act('a', tendPrimary);
  await nodes.act('b', tendStandby);
  expect([nodes.get('score@b'), nodes.get('replication-db@b')]).toEqual(['100', 'in-sync']);
});

test.for([
  ['shuts down', '\0', false],
  ['crashes during its stop', '\u0001', true],
] as const)(
  'a standby that %s forgets its unsynced writes only if its log is closed',
  async ([, inUseFlag, isUnsynced]) => {
    const nodes = await replicating('b');
    const { pid = 0 } = spawn('sleep', ['60']);
    const startTicks = describeProcesses([pid])[0]?.startTicks;
    await nodes.use('b', (server) => {
      server.instance.marks.set('pid', `${pid} ${startTicks}`);
      nodes.set(`b/${server.layout.binaryLog}.index`, './log.000001\n');
      nodes.set('b/log.000001', inUseFlag.padStart(22, '\0'));
      return stop(server);
    });
    expect(nodes.get('b/.systole/unsynced') !== undefined).toBe(isUnsynced);
  },
);

async function cutPower(nodes: MariadbNodes, applied: number): Promise<void> {
  restart(nodes, 'b');
  rmSync(`${nodes.work}/run-b/mariadb-unsynced-db`);
  nodes.server('b').received = applied;
  await nodes.use('b', recoverFromPowerCut);
}

test.for([8, 12])('after a power cut, a log that ends at 10 is corrected to the data, at %i', async (applied) => {
  const nodes = await replicating('b');
  nodes.server('a').log.set(lineage, 12);
  await cutPower(nodes, applied);
  expect([nodes.server('b').applied, (await compare(nodes, 'b')).relation]).toEqual([applied, 'contained']);
});

test.for([
  [1, 'expired'],
  [2, 'contained'],
] as const)('after a power cut, a standby whose new schema was seen %i times is %s', async ([times, relation]) => {
  const nodes = await replicating('b');
  mkdirSync(`${nodes.work}/b/shop`);
  for (let done = 0; done < times; done += 1)
    await nodes.use('b', async (server) => noteSchema(server, await schemaStamp(server)));
  await cutPower(nodes, 10);
  expect((await compare(nodes, 'b')).relation).toBe(relation);
});

test('a standby needs no copy after FLUSH PRIVILEGES', async () => {
  const nodes = await replicating('b');
  const b = nodes.server('b');
  b.log.set(b.id, 1);
  b.ownStatements.push('flush privileges');
  await nodes.act('b', tendStandby);
  expect([[...b.log], nodes.get('replication-db@b')]).toEqual([[[lineage, 10]], 'in-sync']);
});

test.for([
  ['Query', 'use `a;b`; ANALYZE TABLE t', true],
  ['Query', 'TRUNCATE TABLE `d`.`m` /* generated by server for memory table after a restart */', true],
  ['Query', 'TRUNCATE TABLE m', false],
  ['Query', 'ANALYZE UPDATE t SET a = 1', false],
  ['Query', 'DROP TABLE flush', false],
  ['Table_map', 'table_id: 1 (d.t)', false],
] as const)('the event %s "%s" changes no data: %s', ([type, info, expected]) => {
  expect(changesNoData({ Event_type: type, Info: info })).toBe(expected);
});

test('a standby is copied twice for one error, keeps only its first data, and then names the error', async () => {
  const nodes = await replicating('b');
  nodes.server('b').threads.delete('SQL');
  Object.assign(nodes.server('b'), { sqlError: 1032, received: 11, isBlocked: true });
  nodes.server('a').log.set(lineage, 11);
  for (const relation of ['diverged', 'expired']) {
    expect((await compare(nodes, 'b')).relation).toBe(relation);
    const cause = nodes.get('run-b/mariadb-db/repair')?.trim() ?? '';
    await nodes.use('b', (server) => countAttempt(server, { kind: 'repair', cause }));
  }
  await nodes.act('b', tendStandby);
  expect(nodes.get('replication-db@b')).toMatch(
    /^broken: error 1032 in shop.visits; stopped after 2 copies; .* delete \//u,
  );
  expect(nodes.get('db-position@b')).toBe('loading');
  nodes.set('db-weak-tables@a', 'changed');
  expect((await compare(nodes, 'b')).relation).toBe('diverged');
});

test('only the last discarded writes are kept, and whole data sets are never deleted', async () => {
  const nodes = await replicating();
  const names = [1, 2, 3].flatMap((number) => [`kept-${number}`, `kept-${number}-writes`]);
  createFiles(
    `${nodes.work}/b`,
    Object.fromEntries(['ibdata1', ...names.map((name) => `.systole/${name}/ibdata1`)].map((path) => [path, ''])),
  );
  await nodes.use('b', prepareData);
  expect(keptOn(nodes, 'b').toSorted()).toEqual(names.filter((name) => name !== 'kept-1-writes'));
  expect(await nodes.use('b', (server) => keepOldData(server, 'dataset'))).toContain('delete one');
  expect(await nodes.use('b', (server) => keepOldData(server, 'writes'))).toBeUndefined();
});

test('a primary whose log was reset begins a new term without its standbys', async () => {
  const nodes = await replicating('b');
  const a = nodes.server('a');
  for (const _ of ['leader', 'follower']) a.connect('app');
  a.log.set(lineage, 2);
  await nodes.act('a', function* (member, observed) {
    expect(hasLostLog(member, observed)).toBe(true);
    yield* renewLineage(member);
  });
  await nodes.act('a', tendPrimary);
  expect([parseRecord(nodes.record), a.hasAcknowledgedAlone]).toMatchObject([{ term: 2, members: ['a'] }, false]);
  expect((await compare(nodes, 'b')).relation).toBe('diverged');
});

test.for([
  [undefined, undefined],
  ['ER_OPTION_PREVENTS_STATEMENT', /refuses the writes of ordinary accounts/u],
  ['ER_CON_COUNT_ERROR', /max_connections/u],
  ['ER_LOCK_WAIT_TIMEOUT', undefined],
] as const)("the monitor's commit ends with %s", async ([error, problem]) => {
  const nodes = await replicating('b');
  nodes.server('a').checkError = error;
  expect(await nodes.use('a', checkCommit)).toEqual({
    hasCommitted: error === undefined,
    isPrompt: error === undefined || undefined,
    problem: problem && expect.stringMatching(problem),
  });
});

test.for(['ER_ACCESS_DENIED_ERROR', 'ER_ACCESS_DENIED_NO_PASSWORD_ERROR'])(
  'after %s, the monitor creates its account',
  async (error) => {
    const nodes = await replicating('b');
    nodes.server('a').checkError = error;
    expect(await nodes.use('a', checkCommit)).toEqual({ hasCommitted: true, isPrompt: true });
  },
);

test('a primary whose commits have been blocked for too long says so, until one succeeds', async () => {
  const nodes = await replicating('b');
  nodes.server('a').checkError = 'ER_LOCK_WAIT_TIMEOUT';
  nodes.set('run-a/mariadb-db/uncommitted', '-10000');
  expect((await nodes.use('a', checkCommit)).problem).toMatch(/no commit has succeeded .* a lock/u);
  nodes.server('a').checks += 1;
  expect(await nodes.use('a', checkCommit)).toEqual({ hasCommitted: true });
});

test('disconnecting clients confirms no waiting commit, and spares the standbys', async () => {
  const nodes = await replicating('b');
  const a = nodes.server('a');
  for (const disconnect of [disconnectClients, blockCommits]) {
    for (const _ of ['leader', 'follower']) a.connect('app');
    await nodes.use<unknown>('a', disconnect);
    expect([[...a.connections.values()], a.hasAcknowledgedAlone]).toEqual([['systole_replica_b'], false]);
  }
});

test.for([
  [4, '100', 'in-sync lag=4s'],
  [35, '-INFINITY', 'catching-up lag=30s: applying its backlog [code=intact]'],
] as const)('a standby that is %i s behind in applying has the score %s', async ([backlogS, score, report]) => {
  const nodes = await replicating('b');
  await nodes.act('b', (member, observed, view) => tendStandby(member, { ...observed, backlogS }, view));
  expect([nodes.get('score@b'), nodes.get('replication-db@b')]).toEqual([score, report]);
});

test('a standby that has had a replication filter is not promoted, and needs a copy', async () => {
  const nodes = await replicating('b');
  nodes.server('b').filter = 'shop.%';
  await nodes.act('b', ({ driver }) => driver.observe());
  nodes.server('b').filter = '';
  expect((await compare(nodes, 'b')).relation).toBe('diverged');
  lose(nodes, 'a');
  await expect(nodes.act('b', promote)).rejects.toThrow('cannot be promoted');
});

test.for([
  ['crashed', [], 'expired'],
  ['crashed', ['x'], 'contained'],
  ['stopped', [], 'contained'],
  ['unfinished', ['x'], 'expired'],
] as const)(
  'a %s server with a prepared transaction, under a primary with %j, is %s',
  async ([mark, prepared, relation]) => {
    const nodes = await replicating('b');
    nodes.set(`run-b/mariadb-db/${mark}`, '');
    nodes.server('b').prepared = ['x'];
    nodes.server('a').prepared = prepared;
    expect((await compare(nodes, 'b')).relation).toBe(relation);
  },
);

test.for([
  [['check', 'DROP USER app'], true],
  [['use `shop`; GRANT ALL ON *.* TO app', 'check'], true],
  [["XA COMMIT X'78',X'',1"], true],
  [['DROP USER app', 'check', 'check'], false],
  [['use `shop`; ALTER TABLE orders ADD note TEXT', 'DROP TABLE IF EXISTS `mysql`.`systole_promotion`'], false],
] as const)('a crash after %j leaves the data in doubt: %s', ([statements, expected]) => {
  const events = statements.map((Info) =>
    Info === 'check'
      ? { Event_type: 'Table_map', Info: 'table_id: 1 (mysql.systole_check)' }
      : { Event_type: 'Query', Info },
  );
  expect(endsInDoubt(events)).toBe(expected);
});

test('a standby whose transaction stays prepared after the primary has ended it needs a copy', async () => {
  const nodes = await replicating('b');
  const upstreamAfter = async (...prepared: readonly string[]) => {
    nodes.server('b').prepared = prepared;
    await nodes.use('b', (server) => comparePrepared(server, 'a'));
    return (await nodes.act('b', ({ driver }) => driver.observe())).upstream;
  };
  nodes.server('a').prepared = ['open'];
  expect([await upstreamAfter('open', 'x'), await upstreamAfter('open', 'y'), await upstreamAfter('y')]).toEqual([
    'a',
    'a',
    '',
  ]);
  expect((await compare(nodes, 'b')).relation).toBe('expired');
});

test.for([
  [1397, 'diverged'],
  [1205, 'contained'],
] as const)('a standby that has stopped with the error %i is %s', async ([sqlError, relation]) => {
  const nodes = await replicating('b');
  nodes.server('b').sqlError = sqlError;
  expect((await compare(nodes, 'b')).relation).toBe(relation);
});
