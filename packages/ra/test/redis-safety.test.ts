/** When `ocf:systole:redis` lets a primary acknowledge writes, and when it refuses to stop a server. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { exits, fullId, info, type Node, open, replica, silent } from './redis-node.ts';

const record = 'record';
const members = (nodes: string) => ({ [record]: `term=2 offset=100 in-sync=${nodes} ids=new` });
const streaming = (node: string, lag = 0) => `ip=${node},port=6379,state=online,offset=600,lag=${lag}`;
const minimums = (node: Node) => node.read('commands')?.match(/(?<=min-replicas-to-write )\d+/gu) ?? [];

describe('a primary', () => {
  const primary = (fields: object, files: Readonly<Record<string, string>> = {}) =>
    open({
      'run/redis-db/promoted': '',
      '127.0.0.1.INFO': info({ role: 'master', master_replid: fullId('new'), master_repl_offset: 600, ...fields }),
      '127.0.0.1.SETRANGE': '0',
      ...members('b,a'),
      ...files,
    });
  // The replica was in sync a moment ago, so max_lag has not passed.
  const awaiting = { 'run/redis-db/awaited': 'a', 'run/redis-db/in-sync.a': '9000000000000' };
  const guarded = { ...awaiting, 'run/redis-db/gate': '1' };
  const gate = (count: number, lagS: number) => ({
    '127.0.0.1.CONFIG': `min-replicas-to-write,${count},min-replicas-max-lag,${lagS}`,
  });
  const cutOff = { 'cut-off': '' };

  test.for([
    ['needs its only replica', { slave0: streaming('a') }, {}, ['1']],
    ['needs one of two replicas', { slave0: streaming('a'), slave1: streaming('c') }, members('b,a,c'), ['1']],
    ['does not need a replica that is not in sync', { slave0: streaming('a') }, members('b'), []],
    ['keeps needing a replica that is late', { slave0: streaming('a', 4) }, awaiting, []],
    ['continues without a replica that is silent', { slave0: streaming('a', 5) }, awaiting, ['0']],
    ['continues without a replica that is lost', {}, awaiting, ['0']],
    ['waits until the node of a lost replica is fenced', {}, { ...awaiting, 'a.unclean': '' }, []],
    ['waits until the cluster has recorded the loss', {}, { ...awaiting, ...cutOff }, []],
    ['stops if it is cut off before a replica has connected', {}, { 'a.unclean': '' }, ['1']],
    ['ignores a minimum in its file', {}, { ...awaiting, 'redis.conf': 'min-replicas-to-write 1' }, ['0']],
    ['removes a minimum that it has not set', {}, { ...members('b'), ...gate(1, 4) }, ['0']],
    ['restores a minimum that a client has removed', { slave0: streaming('a') }, { ...guarded, ...gate(0, 4) }, ['1']],
    ['restores its limit of silence', { slave0: streaming('a') }, { ...guarded, ...gate(1, 0) }, ['1']],
    ['does not repeat its settings', { slave0: streaming('a') }, { ...guarded, ...gate(1, 4) }, []],
  ] as const)('%s', async ([, fields, files, expected]) => {
    const node = await primary(fields, files);
    expect([(await node.act('monitor')).status, minimums(node)]).toEqual([8, expected]);
  });

  test('refuses writes while the record cannot be changed, and names a replica that has exceeded max_lag', async () => {
    const behind = { slave0: 'ip=a,port=6379,state=online,offset=1,lag=0' };
    const node = await primary(behind, { ...awaiting, ...cutOff, 'run/redis-db/in-sync.a': '-60000' });
    await node.act('monitor');
    expect(minimums(node)).toEqual(['1000']);
    rmSync(join(node.work, 'cut-off'));
    await node.act('monitor');
    expect([minimums(node), node.read(record)]).toEqual([['1000', '0'], expect.stringContaining('in-sync=b ')]);
  });

  test('applies its minimum again after an interrupted change', async () => {
    const node = await primary({}, { ...awaiting, '127.0.0.1.CONFIG': silent });
    await node.act('monitor');
    node.write('127.0.0.1.CONFIG', 'OK');
    node.write('replication-db@a', 'catching-up');
    node.write('127.0.0.1.INFO', info({ role: 'master', master_replid: fullId('new'), slave0: streaming('a') }));
    await node.act('monitor');
    expect(minimums(node)).toEqual(['1']);
  });

  test('completes a promotion that was interrupted before it was recorded', async () => {
    const node = await primary({}, { [record]: 'term=1 offset=9 in-sync=a,b ids=old' });
    expect((await node.act('promote')).status).toBe(0);
    expect(node.read(record)).toBe('term=2 offset=600 in-sync=b ids=new,old');
  });

  test('asks a replica for its offset in a switchover, instead of waiting for its confirmation', async () => {
    const own = info({ ...replica, master_replid: fullId('new'), master_repl_offset: 600 });
    const node = await primary({ slave0: 'ip=a,port=6379,state=online,offset=1,lag=0' }, { 'a.INFO': own });
    expect((await node.act('demote')).status).toBe(0);
    expect(node.read(record)).toContain('in-sync=b,a ');
  });

  test('never continues alone while it is strict', async () => {
    const node = await primary({}, { ...members('b'), ...gate(0, 10) });
    await node.act('monitor', {}, { strict: 'true' });
    node.write('127.0.0.1.CONFIG', gate(1, 4)['127.0.0.1.CONFIG']);
    await node.act('monitor', {}, { strict: 'true' });
    expect(minimums(node)).toEqual(['1']);
    await node.act('monitor');
    expect(minimums(node)).toEqual(['1', '0']);
  });

  test('is degraded if it cannot be made to wait for its replica', async () => {
    const node = await primary({ slave0: streaming('a') }, { '127.0.0.1.CONFIG': '-ERR unknown command' });
    expect(await node.act('monitor')).toMatchObject({
      status: 191,
      stderr: expect.stringContaining('allow CONFIG SET'),
    });
  });

  test('releases a replica before its planned stop, and needs it again afterwards', async () => {
    const node = await primary({ slave0: streaming('a') }, { ...awaiting, 'replication-db@a': 'in-sync' });
    await node.act('notify', { notify_type: 'pre', notify_operation: 'stop', notify_stop_uname: 'a' });
    await node.act('monitor');
    expect([minimums(node), node.read(record)]).toEqual([['0'], expect.stringContaining('in-sync=b ')]);
    await node.act('notify', { notify_type: 'post', notify_operation: 'stop', notify_stop_uname: 'a' });
    await node.act('monitor');
    expect(minimums(node)).toEqual(['0', '1']);
  });

  test('does not inherit the minimum from an earlier promotion', async () => {
    const server = info({ ...replica, master_replid: fullId('new'), master_repl_offset: 600 });
    const node = await open({
      ...awaiting,
      '127.0.0.1.INFO': server,
      'run/redis-db/synchronized': '',
      'a.unclean': '',
    });
    expect([(await node.act('promote')).status, minimums(node)]).toEqual([0, ['0']]);
  });
});

describe('the stop of a server that cannot save', () => {
  const stop = async (files: Readonly<Record<string, string>>, stopping: string, fields = {}) => {
    const node = await open({
      'run/redis-db/synchronized': '',
      '127.0.0.1.INFO': info({ ...replica, ...fields }),
      '127.0.0.1.SHUTDOWN': '-ERR Errors trying to SHUTDOWN. Check logs.',
      ...files,
    });
    const { status, stderr } = await node.act('stop', { notify_stop_uname: stopping, timeout: '2000' });
    return { node, status, stderr };
  };

  test.for([
    ['no other server runs', {}, 'b', {}],
    ['the other server is not in sync', { 'db-position@a': '1 5 memory', ...members('b') }, 'b', {}],
    ['the other server has restarted', { 'db-position@a': '2 5 snapshot' }, 'b', {}],
    ['the other server cannot save either', { 'db-saved@a': 'no', 'db-position@a': 'primary' }, 'b', {}],
    ['the other server is still stopping', { 'replication-db@a': 'in-sync' }, 'a b', {}],
    ['only its own report says that it is in sync', { 'db-position@b': '2 5 memory' }, 'b', {}],
    ['its append-only file is incomplete', {}, 'b', { aof_enabled: 1, aof_rewrite_scheduled: 1 }],
    ['it cannot write its append-only file', {}, 'b', { aof_enabled: 1, aof_last_write_status: 'err' }],
  ] as const)('is refused if %s', async ([, files, stopping, fields]) => {
    const { node, status, stderr } = await stop(files, stopping, fields);
    expect([status, node.read('db-saved@b')]).toEqual([1, 'no']);
    expect(stderr).toContain('ocf-exit-reason:refused to stop: no other server has this data');
    expect((await node.act('monitor')).status).toBe('aof_last_write_status' in fields ? 190 : 0);
  });

  test.for([
    ['the primary keeps running', { 'db-position@a': 'primary' }, 'b', {}],
    ['a replica that is in sync keeps running', { 'replication-db@a': 'in-sync' }, 'b', {}],
    ['a replica that was in sync awaits its promotion', { 'db-position@a': '2 5 memory' }, 'b', {}],
    ['the other server has saved the data', { 'db-saved@a': 'yes' }, 'a b', {}],
    ['its append-only file has the data', {}, 'b', { aof_enabled: 1, rdb_last_bgsave_status: 'err' }],
  ] as const)('kills it if %s', async ([, files, stopping, fields]) => {
    const { node, status } = await stop(files, stopping, fields);
    expect([status, await node.signal()]).toEqual([0, 'SIGKILL']);
  });
});

test("the statistics of Redis 8 are not taken for databases' sizes", async () => {
  const fields = { ...replica, db0: 'expires=0,keys=3', db0_distrib_strings_sizes: '4=1', db12: 'keys=4' };
  const node = await open({ '127.0.0.1.INFO': info(fields) });
  expect([(await node.act('monitor')).status, node.read('db-position@b')]).toEqual([0, '0 7 snapshot']);
});

test('a reply that cannot be parsed does not fail the stop, or kill the server', async () => {
  const node = await open({ '127.0.0.1.INFO': 'another format' });
  expect([(await node.act('stop')).status, await node.signal()]).toEqual([0, 'SIGTERM']);
});

test.for([
  ['is off', {}, 'CONFIG SET appendonly yes', false],
  ['is being written', { aof_enabled: 1, aof_rewrite_in_progress: 1 }, undefined, false],
  ['is complete', { aof_enabled: 1 }, undefined, true],
] as const)('with the parameter appendonly, and a file that %s', async ([, fields, command, isConfigured]) => {
  const node = await open({ '127.0.0.1.INFO': info({ ...replica, ...fields }) });
  for (const _ of [1, 2]) await node.act('monitor', {}, { appendonly: 'true' });
  expect(node.read('commands')?.match(/^CONFIG.*/mu)?.[0]).toBe(command);
  expect(node.read('redis.conf')?.match(/^appendonly yes$/gmu)?.length).toBe(isConfigured ? 1 : undefined);
});

describe('after a failed write to the append-only file', () => {
  const aof = (fields: object = {}) =>
    info({ ...replica, aof_enabled: 1, aof_last_write_status: 'ok', aof_last_bgrewrite_status: 'ok', ...fields });
  const files = {
    '127.0.0.1.INFO': aof({ aof_last_write_status: 'err' }),
    '127.0.0.1.BGREWRITEAOF': 'Background append only file rewriting started',
    '127.0.0.1.SHUTDOWN': exits,
    'run/redis-db/synchronized': '',
    ...members('b'),
  };
  const orders = (node: Node) => node.read('commands')?.match(/BGREWRITEAOF|SHUTDOWN/gu) ?? [];
  test.for([
    ['a second time', '1 9000000000000000', ['BGREWRITEAOF']],
    ['no fourth time', '3 9000000000000000', []],
    ['a fourth time if the disk has gained space', '3 0', ['BGREWRITEAOF']],
  ] as const)('a rewrite that has failed is tried %s', async ([, attempts, expected]) => {
    const marks = { 'run/redis-db/aof-damaged': '-9000000', 'run/redis-db/aof-rewrites': attempts };
    const node = await open({ ...files, ...marks, '127.0.0.1.INFO': aof({ aof_last_bgrewrite_status: 'err' }) });
    expect([(await node.act('monitor')).status, orders(node)]).toEqual([190, expected]);
  });

  const monitor = async (node: Node, fields: object) => {
    node.write('127.0.0.1.INFO', aof(fields));
    return (await node.act('monitor')).status;
  };

  test('the server is degraded until one rewrite has succeeded', async () => {
    const node = await open(files);
    expect([(await node.act('monitor')).status, orders(node)]).toEqual([190, []]);
    const states = [{}, { aof_rewrite_in_progress: 1 }, { aof_last_bgrewrite_status: 'err' }, {}];
    const codes: number[] = [];
    for (const fields of states) codes.push(await monitor(node, fields));
    expect(codes).toEqual([190, 190, 190, 0]);
    expect(orders(node)).toEqual(['BGREWRITEAOF']);
  });

  test.for([
    [{}, 0, ['BGREWRITEAOF', 'SHUTDOWN']],
    [{ aof_last_bgrewrite_status: 'err' }, 1, ['BGREWRITEAOF']],
    [{ aof_last_write_status: 'err' }, 1, []],
  ] as const)('the last copy stops only after a rewrite: %j', async ([fields, status, expected]) => {
    const node = await open(files);
    await node.act('monitor');
    node.write('127.0.0.1.INFO', aof(fields));
    expect([(await node.act('stop')).status, orders(node)]).toEqual([status, expected]);
  });
});
