/** The actions of `ocf:systole:redis`, with a stand-in for the server. The contract tests use real servers. */
import { globSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { closed, computes, fullId, info, type Node, open, replica, silent } from './redis-node.ts';

const ignoresTerm = 'trap "" TERM; echo; exec sleep 600';

describe('before it follows a primary, a server', () => {
  const situation = (id: string, offset: number) => ({
    'db-position@a': 'primary',
    'a.INFO': info({
      role: 'master',
      master_replid: fullId('new'),
      master_replid2: fullId('old'),
      second_repl_offset: 201,
    }),
    '127.0.0.1.INFO': info({ ...replica, master_replid: fullId(id), master_repl_offset: offset }),
  });
  const kept = ({ work }: Node) =>
    globSync('data/systole-*/dump.rdb', { cwd: work }).map((path) => path.split('/')[1]?.replace(/\d.*/u, ''));
  const follows = (node: Node) => node.read('commands')?.includes('REPLICAOF a 6379');

  test.for([
    ['keeps nothing if the primary has all its data', 'old', 200, []],
    ['keeps the writes that the primary lacks', 'old', 201, ['systole-last-failover']],
    ['keeps a data set that no primary wrote', 'other', 7, ['systole-kept-']],
  ] as const)('%s', async ([, id, offset, directories]) => {
    const node = await open(situation(id, offset));
    expect((await node.act('monitor')).status).toBe(0);
    expect([kept(node), follows(node)]).toEqual([directories, true]);
  });

  test('keeps its data if the primary does not respond', async () => {
    const node = await open({ ...situation('old', 200), 'a.INFO': silent });
    await node.act('monitor');
    expect(kept(node)).toEqual(['systole-last-failover']);
  });

  test('reports the writes of the last failover, and logs when it replaces them', async () => {
    const node = await open({ ...situation('old', 201), 'data/systole-last-failover/dump.rdb': 'earlier' });
    expect((await node.act('monitor')).stderr).toMatch(/^replaced \S+systole-last-failover from 20/mu);
    expect(node.read('db-kept@b')).toMatch(/^\d+:\S+\/systole-last-failover$/u);
  });

  test('permanently keeps the writes that a forced promotion has discarded', async () => {
    const node = await open({ ...situation('old', 201), record: 'term=2 offset=200 in-sync=a ids=new,old forced=2' });
    await node.act('monitor');
    expect([kept(node), follows(node)]).toEqual([['systole-kept-'], true]);
  });

  test('keeps a data set once, and reports it until it is deleted', async () => {
    const node = await open(situation('other', 7));
    await node.act('monitor');
    node.write('cp', '#!/bin/sh\nexit 1');
    await node.act('monitor');
    const [directory = ''] = globSync(`${node.work}/data/systole-kept-*`);
    expect([node.read('db-kept@b')?.replace(/^\d+:/u, ''), node.read('replication-db@b')]).toEqual([
      directory,
      'catching-up: synchronizing with a',
    ]);
    rmSync(directory, { recursive: true });
    await node.act('monitor');
    expect(node.read('db-kept@b')).toBeUndefined();
  });

  test('stops at three kept data sets, and follows once one is deleted', async () => {
    const earlier = Object.fromEntries([1, 2, 3].map((one) => [`data/systole-kept-${one}Z/dump.rdb`, 'old']));
    const node = await open({ ...situation('other', 7), ...earlier });
    await node.act('monitor');
    expect([follows(node), kept(node).length]).toEqual([false, 3]);
    expect(node.read('replication-db@b')).toMatch(/^broken: .*3 earlier data sets are already kept/u);
    rmSync(`${node.work}/data/systole-kept-1Z`, { recursive: true });
    await node.act('monitor');
    expect([follows(node), kept(node).length]).toEqual([true, 3]);
  });

  const failures = [
    ['du', 'echo 9000000000000 total'],
    ...['mkdir', 'cp', 'mv', 'sync'].map((tool) => [tool, 'exit 1']),
  ];
  test.for(failures)('does not follow if %s prevents it from keeping a data set', async ([tool = '', script]) => {
    const node = await open({ ...situation('other', 7), [tool]: `#!/bin/sh\n${script}` });
    await node.act('monitor');
    expect([follows(node), node.read('score@b')]).toEqual([false, '-INFINITY']);
    expect(node.read('replication-db@b')).toMatch(/^broken: this server has other data than a/u);
  });

  test('follows even if it cannot keep the writes of a failover', async () => {
    const node = await open({ ...situation('old', 201), cp: '#!/bin/sh\nexit 1' });
    expect((await node.act('monitor')).stderr).toContain('cannot keep the writes');
    expect(follows(node)).toBe(true);
  });
});

test.for([
  ['a failed full copy has erased its data', 0, 0, '0 0 snapshot'],
  ['the primary has deleted all keys', 0, 1, '2 300 memory'],
  ['an interrupted transfer has left its data intact', 1, 0, '2 300 memory'],
] as const)('the position of a replica after %s', async ([, keys, backlog, position]) => {
  const own = { ...replica, master_replid: fullId('new'), master_repl_offset: 300 };
  const node = await open({
    '127.0.0.1.INFO': info({ ...own, repl_backlog_active: 1 }),
    'run/redis-db/synchronized': '',
  });
  await node.act('monitor');
  node.write('127.0.0.1.INFO', info({ ...own, db0: `keys=${keys}`, repl_backlog_active: backlog }));
  await node.act('monitor');
  expect([node.read('db-position@b'), node.read('score@b')]).toEqual([
    position,
    backlog + keys > 0 ? '100' : '-INFINITY',
  ]);
});

test.for([
  ['alone', {}, [0, 0, 190, 190]],
  ['beside another one that needs copies', { 'replication-db@c': 'catching-up' }, [0, 0, 0, 190]],
] as const)('a replica reports full copies that keep failing, %s', async ([, files, codes]) => {
  const node = await open({
    'db-position@a': 'primary',
    'run/redis-db/following': '0',
    '127.0.0.1.INFO': info({ ...replica, master_host: 'a', master_port: 6379, master_sync_in_progress: 1 }),
    ...files,
  });
  const results = [];
  for (const copies of [10, 12, 13, 16]) {
    node.write('a.INFO', info({ role: 'master', master_replid: fullId('new'), sync_full: copies }));
    results.push((await node.act('monitor')).status);
  }
  expect(results).toEqual(codes);
});

describe('the position of an append-only file', () => {
  const restarted = {
    ...replica,
    master_replid: fullId('fresh'),
    aof_enabled: 1,
    aof_current_size: 649,
    aof_base_size: 89,
  };

  test.for([
    ['includes what was appended since it was recorded', 'new 300 1\n500', 0, '2 360 aof'],
    ['is the recorded one if the file has shrunk', 'new 300 1\n600', 0, '2 300 aof'],
    ['is the recorded one after a rewrite', 'new 300 1\n500', 2 ** 32 - 1, '2 300 aof'],
    ['is the recorded one if an earlier release has recorded it', 'new 300 1', 0, '2 300 aof'],
  ] as const)('%s', async ([, recorded, rewrittenAt, position]) => {
    const manifest = 'data/appendonlydir/appendonly.aof.manifest';
    const node = await open({ '127.0.0.1.INFO': info(restarted), 'data/systole-position': recorded, [manifest]: '' });
    utimesSync(join(node.work, manifest), rewrittenAt, rewrittenAt);
    await node.act('monitor');
    expect(node.read('db-position@b')).toBe(position);
  });
});

describe('a replica that follows a primary', () => {
  const linked = { master_host: 'a', master_link_status: 'up', master_last_io_seconds_ago: 1 };

  test.for([
    ['is in the record', 'a,b', {}, '100', 'in-sync'],
    ['is not in the record', 'a', {}, '-INFINITY', 'catching-up: synchronizing with a'],
    ['is loading a copy', 'a,b', { loading: 1 }, '-INFINITY', 'catching-up: copying the data from a'],
    ['cannot save its data', 'a,b', { rdb_last_bgsave_status: 'err' }, '-INFINITY', 'broken: '],
  ] as const)('%s', async ([, members, fields, score, report]) => {
    const node = await open({
      'db-position@a': 'primary',
      'score@b': '50',
      'run/redis-db/following': '0',
      record: `term=2 offset=100 in-sync=${members} ids=new`,
      '127.0.0.1.INFO': info({ ...replica, ...linked, ...fields }),
    });
    await node.act('monitor');
    expect([node.read('score@b'), node.read('replication-db@b')]).toEqual([score, expect.stringContaining(report)]);
  });

  test.for([
    ['stays while the link works', {}, {}, false],
    ['detaches when the link is down', { master_link_status: 'down' }, {}, true],
    ['detaches when the link is silent', { master_last_io_seconds_ago: 12 }, {}, true],
    ['detaches from a server that is not the recorded primary', { master_host: 'c' }, {}, true],
    ['detaches from a primary that is starting again', {}, { 'db-position@a': 'loading' }, true],
    ['detaches if its promotion is forced', {}, { 'request@b': 'promote' }, true],
  ] as const)('without an announced primary, %s', async ([, fields, files, isDetached]) => {
    const node = await open({
      'run/redis-db/following': '0',
      '127.0.0.1.INFO': info({ ...replica, ...linked, ...fields }),
      ...files,
    });
    await node.act('monitor');
    expect(node.read('commands')?.includes('REPLICAOF')).toBe(isDetached);
  });
});

test.for([
  ['has confirmed the writes up to the previous monitor', 'offset=500,lag=0', 'b,a'],
  ['has further fields, as with Valkey', 'type=replica,offset=500,lag=0,more=1', 'b,a'],
  ['is behind', 'offset=499,lag=0', 'b'],
  ['has fallen silent', 'offset=500,lag=3', 'b'],
] as const)('a primary judges a replica that %s', async ([, state, members]) => {
  const fields = { role: 'master', master_replid: fullId('new'), master_repl_offset: 600 };
  const node = await open({
    'run/redis-db/promoted': '',
    'run/redis-db/offset': '500',
    'replication-db@a': 'catching-up',
    record: 'term=2 offset=100 in-sync=b ids=new',
    '127.0.0.1.INFO': info({ ...fields, slave0: `ip=a,port=6379,state=online,${state}` }),
    '127.0.0.1.SETRANGE': '0',
  });
  expect((await node.act('monitor')).status).toBe(8);
  expect(node.read('record')).toContain(`in-sync=${members} `);
});

test('the first promotion waits only for the servers that can start', async () => {
  const node = await open({
    '127.0.0.1.INFO': info({ ...replica, master_replid: fullId('fresh') }),
    record: 'none',
    'db-position@a': '0 0 snapshot',
  });
  expect((await node.act('promote')).stderr).toContain('waiting for all 3 servers');
  expect(node.read('commands')).not.toContain('NO ONE');
  await node.act('notify', { notify_type: 'post', notify_operation: 'start', expected_instances: '2' });
  await node.act('monitor');
  expect(node.read('score@b')).toBe('100');
});

describe('a server that does not answer the agent', () => {
  const full = '-ERR max number of clients reached';
  const busy = '-BUSY Redis is busy running a script';
  const hung = silent;
  const primary = { 'run/redis-db/promoted': '', record: 'term=2 offset=9 in-sync=b ids=new' };

  test.for([
    [full, 191, 'has reached maxclients'],
    [closed, 191, 'closes new connections'],
    ['-NOAUTH', 191, "rejects the agent's password"],
    [busy, 191, 'unavailable: Redis is busy'],
    [hung, 9, 'does not respond'],
  ] as const)('%s: the monitor of a primary returns %i', async ([script, status, cause]) => {
    const node = await open({ ...primary, '127.0.0.1.INFO': script });
    expect(await node.act('monitor')).toMatchObject({ status, stderr: expect.stringContaining(cause) });
  });

  test('has failed as a primary that has been busy for too long, but not as a replica', async () => {
    const files = { '127.0.0.1.INFO': busy, 'run/redis-db/busy': '-60000' };
    expect((await (await open({ ...files, ...primary })).act('monitor')).status).toBe(9);
    const node = await open(files);
    expect([(await node.act('monitor')).status, node.read('score@b')]).toEqual([190, '-INFINITY']);
  });

  test('is busy if it computes while the query times out', async () => {
    const node = await open({ '127.0.0.1.INFO': computes }, 'echo; while :; do :; done');
    expect(await node.act('monitor')).toMatchObject({ status: 190, stderr: expect.stringContaining('busy') });
  });

  test('still removes a replica that has lost its link from the record', async () => {
    const node = await open({
      ...primary,
      '127.0.0.1.INFO': full,
      record: 'term=2 offset=9 in-sync=b,a,c ids=new,old',
      'replication-db@a': 'broken: cannot replicate',
      'replication-db@c': 'in-sync',
      'run/redis-db/in-sync.a': '-60000',
      'run/redis-db/in-sync.c': '-60000',
    });
    await node.act('monitor');
    expect(node.read('record')).toBe('term=2 offset=9 in-sync=b,c ids=new,old');
  });

  test('leaves the record of another primary alone', async () => {
    const node = await open({ 'run/redis-db/promoted': '', '127.0.0.1.INFO': full });
    expect((await node.act('monitor')).stderr).not.toContain('cannot update');
    expect(node.read('record')).toBe('term=2 offset=100 in-sync=a,b ids=new,old');
  });

  test.for([
    ['a full server gracefully', full, {}, 'SIGTERM'],
    ['a busy server gracefully', busy, {}, 'SIGTERM'],
    ['a hung server immediately', hung, {}, 'SIGKILL'],
    ['a hung server gracefully if it has the only current copy', hung, primary, 'SIGTERM'],
  ] as const)('the stop ends %s', async ([, script, files, signal]) => {
    const node = await open({ ...files, '127.0.0.1.INFO': script });
    expect([(await node.act('stop')).status, await node.signal()]).toEqual([0, signal]);
  });

  test('the demotion does not restart a full server that is about to be stopped', async () => {
    const node = await open({ ...primary, '127.0.0.1.INFO': full });
    expect([(await node.act('demote', { notify_stop_uname: 'a b' })).status, await node.signal()]).toEqual([
      0,
      'SIGTERM',
    ]);
    expect(node.read('run/redis-db/pid')).toBeUndefined();
  });

  test('the stop reports a shutdown that it had to abort', async () => {
    const node = await open({ '127.0.0.1.INFO': full }, ignoresTerm);
    const { status, stderr } = await node.act('stop', { timeout: '100' });
    expect([status, stderr, await node.signal()]).toEqual([0, expect.stringContaining('was killed'), 'SIGKILL']);
  });
});
