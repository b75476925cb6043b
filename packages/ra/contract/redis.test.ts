/** Which server `ocf:systole:redis` promotes, and which data it keeps. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run, until } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { a, b, hasRedis, Pair } from './redis-pair.ts';

describe('a pair of servers', { ...skipIf(hasRedis.unmet), timeout: 120_000 }, () => {
  test('waits for the primary and its append-only file if the replica is stale', async () => {
    const pair = await Pair.open('appendonly yes');
    await pair.replicate();
    await pair.breakReplication();
    expect((await pair.act(b, 'promote')).stderr).toContain('it was not in sync');
    await pair.must(a, 'start', 'promote');
    expect(await pair.redis(a, 'GET', 'new')).toBe('1');
  });

  test('waits for an operator if the primary is empty and the replica is stale', async () => {
    const pair = await Pair.open('');
    await pair.replicate();
    await pair.breakReplication();
    await pair.must(a, 'start');
    expect((await pair.act(a, 'promote')).stderr).toContain(`${b} has newer data`);
    expect([a, b].map((node) => pair.attribute('score', node))).toEqual(['-INFINITY', '-INFINITY']);
    writeFileSync(join(pair.work, `request@${b}`), 'promote');
    await pair.must(b, 'promote');
    expect([await pair.redis(b, 'GET', 'old'), pair.attribute('request', b)]).toEqual(['1', '']);
  });

  test('moves its link to TLS and to its own account without a full copy, and publishes a lag', async () => {
    const pair = await Pair.open('');
    await pair.replicate();
    const credentials = join(pair.work, 'credentials');
    mkdirSync(credentials);
    writeFileSync(join(credentials, 'password'), 'shared\n');
    const request =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test -keyout key.pem -out certificate.pem';
    await run(['sh', '-c', `cd "$0" && openssl ${request}`, credentials]);
    Object.assign(pair.parameters, { credentials, tls: 'true' });
    const link = async () => /master_port:(\d+)\s+master_link_status:up/.exec(await pair.redis(b, 'INFO'))?.[1];
    const plainPort = Number(await link());
    await pair.must(b, 'monitor');
    expect(await link(), 'the primary has no TLS port yet').toBe(String(plainPort));
    await until(
      'that is reported',
      async () => (await pair.act(b, 'monitor')).stderr.includes('open that port'),
      30_000,
      200,
    );

    await pair.act(a, 'monitor');
    await pair.must(b, 'monitor');
    await until('the link is encrypted', async () => Math.abs(Number(await link()) - plainPort) === 10_000, 30_000);
    expect(await pair.redis(a, 'CLIENT', 'LIST', 'TYPE', 'replica')).toContain('user=systole');
    expect(await pair.redis(a, 'INFO', 'stats')).toContain('sync_full:1');

    const replica = Number(/process_id:(\d+)/.exec(await pair.redis(b, 'INFO', 'server'))?.[1]);
    process.kill(replica, 'SIGSTOP');
    const isBehind = async () => (await pair.act(a, 'monitor'), pair.attribute('db-lag', a).startsWith(`${b}=`));
    await until('the lag is published', isBehind, 30_000, 200).finally(() => process.kill(replica, 'SIGCONT'));
    await pair.monitorUntil(() => pair.attribute('db-lag', a) === '');
  });

  test('holds back writes while it waits for the replica in a planned move', async () => {
    const pair = await Pair.open('');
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
