/** Which server `ocf:systole:redis` promotes, and which data it keeps. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run, until } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { a, b, hasRedis, Pair } from './redis-pair.ts';

const agents = join(import.meta.dirname, '../agents');

/** `servers` are separated by commas. The record has term 5 and offset 100, and there are three instances. */
test.each([
  ['the highest offset', 'a b c', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['any of equal replicas', 'a b c', 'b 5 200 memory, c 5 200 memory', 'b c'],
  ['the later term, whatever its offset', 'a b c', 'b 4 900 memory, c 5 200 memory', 'c'],
  ['no stale replica', 'a', 'b 5 50 memory, c 0 0 snapshot', ''],
  ['a replica that has only just caught up', 'a b', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['no replica that has restarted, while the primary is missing', 'a b', 'b 5 200 snapshot', ''],
  ['a replica, not a primary that has restarted empty', 'a b', 'a 0 0 snapshot, b 5 200 memory', 'b'],
  ['a replica, not a primary whose log may lack its end', 'a b', 'a 5 200 aof, b 5 200 memory', 'b'],
  ['neither an empty primary nor a stale replica', 'a', 'a 0 0 snapshot, b 5 50 memory, c 0 0 snapshot', ''],
  ['no primary with old data, while a replica is missing', 'a', 'a 5 20 snapshot, b 0 0 snapshot', ''],
  ['a primary with old data, if there is none newer', 'a', 'a 5 20 snapshot, b 0 0 snapshot, c 4 9 snapshot', 'a'],
  ['a lone primary that has kept its data', 'a', 'a 5 100 aof', 'a'],
  ['no restarted server, while another is loading', 'a', 'a 5 100 aof, b loading', ''],
  ['the newest snapshot after a cold start', 'a b c', 'a 5 110 snapshot, b 5 130 snapshot, c 0 0 snapshot', 'b'],
  ["the primary's log after a cold start", 'a b c', 'a 5 130 aof, b 5 130 aof, c 5 120 aof', 'a'],
  ["a replica's log, if the primary's is shorter", 'a b c', 'a 5 110 aof, b 5 130 aof, c 5 120 aof', 'b'],
  ["the primary's log, if it was ahead of a replica that left", 'a', 'a 5 100 aof, b 5 114 aof, c 5 9 aof', 'a'],
  ['neither a restored primary nor a replica that left', 'a', 'a 5 50 aof, b 5 90 aof, c 5 9 aof', ''],
  ['the server that has data at the first start', '', 'a 0 0 snapshot, b 0 7 snapshot, c 0 0 snapshot', 'b'],
  ['no empty server at the first start, while another is missing', '', 'b 0 0 snapshot, c 0 0 snapshot', ''],
  ['no server with data at the first start, while another is missing', '', 'a 0 7 snapshot, b 0 0 snapshot', ''],
])('the election chooses %s', async (_name, members, servers, expected) => {
  const lines = servers.split(', ');
  const record = members === '' ? '-v term=0 -v floor=0' : '-v term=5 -v floor=100';
  const script = `echo "$1" | awk -f ${agents}/redis/election.awk ${record} -v expected=3 -v members="$2" -v self="$3"`;
  const chosen: string[] = [];
  for (const [node = '', term] of lines.map((line) => line.split(' ')))
    if (term !== 'loading' && (await run(['sh', '-c', script, 'sh', lines.join('\n'), members, node])) === '')
      chosen.push(node);
  expect(chosen.join(' ')).toBe(expected);
});

/** The primary's ID is `new`. It took over from `old` after offset 200. */
test.each([
  ['no data', 'other 0 0 snapshot', 0, 'replace'],
  ['data that this primary wrote', 'new 5 900 aof', 1, 'replace'],
  ['data from before the failover', 'old 4 200 memory', 1, 'replace'],
  ['writes that the primary never received', 'old 4 201 memory', 1, 'writes'],
  ['an append-only file that may be ahead of its recorded offset', 'old 4 100 aof', 1, 'writes'],
  ['data of an earlier primary', 'older 3 100 snapshot', 1, 'writes'],
  ['data from before the cluster', 'other 0 7 snapshot', 1, 'dataset'],
])('before it follows a primary, a server judges %s', async (_name, position, keys, verdict) => {
  const values = ['id', 'term', 'offset', 'source'].map((name, index) => `-v ${name}=${position.split(' ')[index]}`);
  const judge = (info: string): Promise<string> =>
    run(['sh', '-c', `printf '${info}' | awk -f ${agents}/redis/keep.awk -v keys=${keys} ${values.join(' ')}`]);
  const info = 'master_replid:new123\r\nmaster_replid2:old123\r\nsecond_repl_offset:201\r\n';
  expect((await judge(info)).trim()).toBe(verdict);
  // Nothing is proven to be on a primary that does not respond.
  expect((await judge('')).trim() === 'replace').toBe(keys === 0);
});

describe('a pair of servers', { ...skipIf(hasRedis.unmet, needs('dash').unmet), timeout: 120_000 }, () => {
  test('waits for the primary and its append-only file if the replica is stale', async () => {
    const pair = await Pair.open('dash', 'appendonly yes');
    await pair.replicate();
    await pair.breakReplication();
    expect((await pair.act(b, 'promote')).stderr).toContain('it was not in sync');
    await pair.must(a, 'start', 'promote');
    expect(await pair.redis(a, 'GET', 'new')).toBe('1');
  });

  test('waits for an operator if the primary is empty and the replica is stale', async () => {
    const pair = await Pair.open('dash', '');
    await pair.replicate();
    await pair.breakReplication();
    await pair.must(a, 'start');
    expect((await pair.act(a, 'promote')).stderr).toContain(`${b} has newer data`);
    expect([a, b].map((node) => pair.attribute('score', node))).toEqual(['-INFINITY', '-INFINITY']);
    writeFileSync(join(pair.work, `db-data-status@${b}`), 'FORCED');
    await pair.must(b, 'promote');
    expect([await pair.redis(b, 'GET', 'old'), pair.attribute('db-data-status', b)]).toEqual(['1', '']);
  });

  test('holds back writes while it waits for the replica in a planned move', async () => {
    const pair = await Pair.open('dash', '');
    await pair.replicate();
    const replica = Number(/process_id:(\d+)/.exec(await pair.redis(b, 'INFO', 'server'))?.[1]);
    process.kill(replica, 'SIGSTOP');
    await pair.redis(a, 'SET', 'unconfirmed', '1');
    await pair.redis(a, 'CONFIG', 'RESETSTAT');
    const demotion = pair.must(a, 'demote');
    const infoCalls = async () =>
      Number(/cmdstat_info:calls=(\d+)/.exec(await pair.redis(a, 'INFO', 'commandstats'))?.[1]);
    let own = 0;
    await until('the agent waits', async () => (await infoCalls()) - own++ >= 3, 30_000);
    const reply = await pair.redis(a, 'SET', 'late', '1');
    process.kill(replica, 'SIGCONT');
    await demotion;
    expect(reply).toContain('READONLY');
  });
});
