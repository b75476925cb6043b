/** What the monitor of `ocf:systole:redis` publishes about its server's data, which decides the next promotion. */
import { globSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { fullId, info, type Node, open, replica } from './redis-node.ts';

const record = 'record';
const synchronized = { 'run/redis-db/synchronized': '' };
const stored = (text: string) => ({ 'data/systole-position': text });
const unknownId = { master_replid: fullId('fresh') };
const withAof = { aof_enabled: 1, aof_current_size: 40 };
const empty = { db0: 'keys=0,expires=0' };

async function monitored(fields: object, files: Readonly<Record<string, string>> = {}): Promise<Node> {
  const server = { ...replica, master_replid: fullId('new'), master_repl_offset: 150, ...fields };
  const node = await open({ '127.0.0.1.INFO': info(server), '127.0.0.1.SETRANGE': '0', ...files });
  expect((await node.act('monitor')).stderr).not.toMatch(/cannot update|cannot write|rm:/u);
  return node;
}

const vote = (node: Node): string => `${node.read('score@b')} ${node.read('replication-db@b')}`;
const orders = (node: Node): readonly string[] => node.read('commands')?.match(/^(?:REPLICAOF|CONFIG SET).*/gmu) ?? [];

describe('without a primary', () => {
  test.for([
    ['has kept running', {}, synchronized, '2 150 memory'],
    ['still has its link', { master_link_status: 'up' }, {}, '2 150 memory'],
    ['is from an earlier term', { master_replid: fullId('old') }, synchronized, '1 150 memory'],
    ['has an ID that the primary did not record', unknownId, synchronized, '2 150 memory'],
    [
      'has such an ID, but was not in sync',
      unknownId,
      { ...synchronized, [record]: 'term=2 in-sync=a' },
      '0 150 memory',
    ],
    ['has restarted', {}, {}, '2 150 snapshot'],
    ['has data from before the cluster', unknownId, stored('new 300 1'), '0 151 snapshot'],
    ['is in a rebuilt cluster', { ...unknownId, ...withAof }, stored('later 300 1'), '0 300 snapshot'],
    ['has lost its keys', { ...unknownId, ...withAof, ...empty }, stored('new 300 1'), '0 0 snapshot'],
    ['never had keys', { ...unknownId, ...withAof, ...empty }, stored('old 300 0'), '1 300 aof'],
    ['has a damaged position file', { ...unknownId, ...withAof }, stored('new x 1'), '0 151 snapshot'],
    ['is loading', { loading: 1 }, {}, 'loading'],
  ] as const)('a server that %s publishes its position', async ([, fields, files, position]) => {
    const node = await monitored(fields, files);
    expect([node.read('db-position@b'), orders(node)]).toEqual([position, []]);
  });

  test.for([
    [{ master_host: 'a' }, {}],
    [{}, { 'run/redis-db/following': '0' }],
  ] as const)('replication stops first, so that the position is final: %j', async ([fields, files]) => {
    const node = await monitored(fields, files);
    expect([orders(node), node.read('run/redis-db/following')]).toEqual([['REPLICAOF 127.0.0.1 0'], undefined]);
  });

  test('a server that refuses to stop replicating has no position', async () => {
    const node = await open({
      '127.0.0.1.INFO': info({ ...replica, master_host: 'a' }),
      '127.0.0.1.REPLICAOF': '-ERR',
    });
    await node.act('monitor');
    expect([node.read('db-position@b'), node.read('score@b')]).toEqual([undefined, undefined]);
  });

  test.for([
    ['has everything', {}, synchronized, /^100 in-sync$/u],
    ['is forced', {}, { 'request@b': 'promote' }, /^1000 in-sync$/u],
    ['is forced while loading', { loading: 1 }, { 'request@b': 'promote' }, /^-INFINITY catching-up: it is loading/u],
    ['is behind', {}, { 'db-position@a': '2 151 memory' }, /^-INFINITY catching-up: a has newer data$/u],
    ['waits for a peer to load', {}, { 'db-position@a': 'loading' }, /^-INFINITY catching-up: waiting for a to load/u],
    ['waits for a stopped peer', {}, {}, /^-INFINITY broken: waiting for a.* service promote db b$/u],
    [
      'is stale beside a current replica',
      {},
      {
        [record]: 'term=2 offset=100 in-sync=c,a ids=new,old',
        'db-position@a': '2 200 memory',
        'replication-db@a': 'in-sync',
      },
      /^-INFINITY broken: it was not in sync.*; a has the current data$/u,
    ],
    [
      'has lost writes',
      { master_repl_offset: 99 },
      { 'db-position@a': '2 9 snapshot' },
      /^-INFINITY broken: it has restarted/u,
    ],
    ['is new', {}, { [record]: 'none' }, /^-INFINITY catching-up: waiting for all 3.*set clone-max/u],
  ] as const)('a server that %s has a score and a reason', async ([, fields, files, expected]) => {
    expect(vote(await monitored(fields, files))).toMatch(expected);
  });

  test('a suggested command names the service, if the database has one', async () => {
    const node = await monitored({}, {});
    await node.act('monitor', { systole_service: 'cache' });
    expect(vote(node)).toMatch(/ service promote cache b$/u);
  });
});

describe('with a primary', () => {
  const primary = { 'db-position@a': 'primary' };
  const following = { ...primary, ...synchronized, 'run/redis-db/following': '-600000' };
  const linked = { master_host: 'a', master_link_status: 'up', master_last_io_seconds_ago: 1 };

  test('a replica that has connected leaves the election, and stores its position', async () => {
    const leftovers = { 'db-position@b': '2 1 memory', 'request@b': 'promote', 'run/redis-db/kept': '' };
    const node = await monitored(
      { ...linked, ...withAof },
      { ...primary, ...leftovers, 'run/redis-db/without-aof': '' },
    );
    expect(orders(node)).toEqual(['CONFIG SET appendonly yes', 'REPLICAOF a 6379']);
    expect(Object.keys(leftovers).filter((path) => node.read(path) !== undefined)).toEqual([]);
    expect([vote(node), node.read('data/systole-position')]).toEqual(['100 in-sync', 'new 150 1\n40']);
  });

  test.for([
    { aof_enabled: 0 },
    { aof_rewrite_in_progress: 1 },
    { aof_last_write_status: 'err' },
    { master_link_status: 'down' },
  ])('no position is stored that the append-only file may lack: %j', async (fields) => {
    const node = await monitored({ ...linked, ...withAof, ...fields }, following);
    expect([node.read('data/systole-position'), orders(node)]).toEqual([undefined, []]);
  });

  test('a replica of the previous primary follows the new one', async () => {
    expect(orders(await monitored({ ...linked, ...empty, master_host: 'c' }, following))).toEqual(['REPLICAOF a 6379']);
  });

  test('a requested rejoin waits until the primary has released the replica, and then keeps its data', async () => {
    const asked = {
      ...following,
      'request@b': 'rejoin',
      'a.INFO': info({ role: 'master', master_replid: fullId('new'), master_repl_offset: 200 }),
    };
    const member = await monitored(linked, asked);
    expect([orders(member), member.read('request@b')]).toEqual([[], 'rejoin']);
    const released = await monitored(linked, { ...asked, record: 'term=2 offset=100 in-sync=a ids=new,old' });
    expect(released.read('commands')).toMatch(/MULTI\nREPLICAOF NO ONE\nREPLICAOF .*\nEXEC\nREPLICAOF a 6379/u);
    expect(released.read('request@b')).toBeUndefined();
    expect(globSync(`${released.work}/data/systole-kept-*/dump.rdb`)).toHaveLength(1);
  });

  test('a server finishes loading its own data first', async () => {
    const node = await monitored({ loading: 1 }, primary);
    expect([node.read('db-position@b'), orders(node)]).toEqual(['loading', []]);
  });

  const log = { 'run/redis-db/output': '1:S 01 Jan 2026 00:00:00.000 # Unable to AUTH to MASTER' };
  const dropped = { ...following, [record]: 'term=2 in-sync=a ids=new' };
  test.for([
    ['has lost its link', {}, following, /^100 broken.*\d0s.*cannot replicate from a: no response/u],
    ['is refused', {}, { ...following, ...log }, /^100 broken.*check masterauth/u],
    ['has not connected since its start', {}, { ...primary, 'run/redis-db/following': '0' }, /^-INFINITY /u],
    ['receives nothing', { ...linked, master_last_io_seconds_ago: 12 }, dropped, /^-INFINITY broken/u],
    ['receives only pings', { ...linked, master_last_io_seconds_ago: 11 }, dropped, /^-INFINITY catching-up/u],
  ] as const)('a replica that %s has a score and a reason', async ([, fields, files, expected]) => {
    expect(vote(await monitored({ master_host: 'a', ...fields }, files))).toMatch(expected);
  });
});

describe('a primary', () => {
  const promoted = { 'run/redis-db/promoted': '', [record]: 'term=2 offset=100 in-sync=b ids=new' };
  const withReplica = { role: 'master', slave0: 'ip=a,port=6379,state=online,offset=150,lag=2' };

  test('begins a term with each new replication ID', async () => {
    const node = await monitored({ role: 'master', ...unknownId }, promoted);
    expect([record, 'db-position@b', 'score@b', 'run/redis-db/offset'].map(node.read)).toEqual([
      'term=3 offset=150 in-sync=b ids=fresh,new',
      'primary',
      '1000',
      '150',
    ]);
  });

  test('does not record a client that only claims to be a replica, and still stores its own position', async () => {
    const node = await monitored({ ...withReplica, ...withAof }, promoted);
    expect([node.read(record), node.read('data/systole-position')]).toEqual([promoted[record], 'new 150 1\n40']);
  });

  test('keeps a recorded replica whose agent has not reported yet', async () => {
    const both = 'term=2 offset=100 in-sync=b,a ids=new';
    expect((await monitored(withReplica, { ...promoted, [record]: both })).read(record)).toBe(both);
  });
});

describe("the primary's address comes from the daemon", () => {
  const primary = info({ role: 'master', master_replid: fullId('new'), master_repl_offset: 150 });
  const files = { ...synchronized, 'db-position@a': 'primary', 'a.address': '192.0.2.1', '192.0.2.1.INFO': primary };
  const following = { ...files, 'run/redis-db/following': '0' };
  const linkedTo = (host: string) => ({ master_host: host, master_port: 6379, master_link_status: 'up' });
  const links = (node: Node): readonly string[] => orders(node).filter((one) => one.startsWith('REPLICAOF'));

  test('a replica connects to it, and recognizes it afterwards', async () => {
    const node = await monitored({}, files);
    node.write('127.0.0.1.INFO', info({ ...replica, master_replid: fullId('new'), ...linkedTo('192.0.2.1') }));
    await node.act('monitor');
    expect([links(node), node.read('replication-db@b')]).toEqual([['REPLICAOF 192.0.2.1 6379'], 'in-sync']);
  });

  test.for([
    ['a former address', '192.0.2.9', { 'run/redis-db/node-at.192.0.2.9': 'a' }],
    ["the node's name", 'a', {}],
  ] as const)('a link to %s moves there, and the replica stays in sync', async ([, host, marks]) => {
    const node = await monitored(linkedTo(host), { ...following, ...marks });
    expect([links(node), node.read('replication-db@b')]).toEqual([['REPLICAOF 192.0.2.1 6379'], 'in-sync']);
  });

  test('a working link is kept while that address does not respond', async () => {
    expect(links(await monitored(linkedTo('a'), { ...following, '192.0.2.1.INFO': '(silent)' }))).toEqual([]);
  });
});
