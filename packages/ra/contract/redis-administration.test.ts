/** `ocf:systole:redis` under each shell, and with the data and settings that administrators give it. */
import { appendFileSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { shells } from '../../../test/support/shells.ts';
import { a, b, hasRedis, Pair, password } from './redis-pair.ts';

for (const shell of shells)
  test(
    `a planned move loses nothing under ${shell.name}`,
    { ...skipIf(hasRedis.unmet, shell.unmet), timeout: 120_000 },
    async () => {
      const pair = await Pair.open(shell.name, '');
      await pair.replicate();
      await pair.redis(a, 'SET', 'last', '1');
      await pair.must(a, 'demote');
      expect(await pair.redis(a, 'SET', 'late', '1')).toContain('READONLY');
      await pair.must(b, 'promote');
      expect(await pair.redis(b, 'GET', 'last')).toBe('1');
      await pair.monitorUntil(
        () => pair.attribute('replication-db', a) === 'in-sync' && pair.attribute('db-position', a) === '',
      );
    },
  );

describe('a pair of servers', { ...skipIf(hasRedis.unmet, needs('dash').unmet), timeout: 120_000 }, () => {
  test('waits for all servers at first, loads their snapshots despite appendonly, and keeps the data that loses', async () => {
    const pair = await Pair.open('dash', 'appendonly yes');
    await pair.seed(a, 'one', 'two');
    await pair.seed(b, 'other');
    const snapshot = readFileSync(join(pair.work, b, 'dump.rdb'));
    await pair.must(b, 'start');
    expect((await pair.act(b, 'promote')).stderr).toContain('waiting for all 2 servers');
    await pair.replicate();
    expect([await pair.redis(b, 'GET', 'two'), await pair.redis(b, 'GET', 'other')]).toEqual(['1', '']);
    expect(await pair.redis(a, 'INFO', 'persistence')).toContain('aof_enabled:1');
    expect(globSync(`${pair.work}/*/systole-kept-*/dump.rdb`).map((file) => readFileSync(file))).toEqual([snapshot]);
  });

  test('works without the default user, and saves its data although SHUTDOWN is disabled', async () => {
    const user = `masteruser admin\nuser admin on ${JSON.stringify(`>${password}`)} ~* &* +@all\nuser default off`;
    const pair = await Pair.open('dash', `rename-command SHUTDOWN ""\n${user}`, ['--user', 'admin']);
    await pair.replicate();
    await pair.redis(a, 'SET', 'last', '1');
    await pair.must(a, 'stop', 'start');
    expect(await pair.redis(a, 'GET', 'last')).toBe('1');
  });

  test('reports refused writes and a rejected password without a restart, and reveals no password', async () => {
    const pair = await Pair.open('dash', '');
    await pair.must(b, 'start');
    await pair.must(a, 'start', 'promote');
    await pair.must(b, 'stop');
    await pair.redis(a, 'CONFIG', 'SET', 'maxmemory', '1');
    expect(await pair.act(a, 'monitor')).toMatchObject({
      code: 191,
      stderr: expect.stringContaining('unavailable: ') as string,
    });
    appendFileSync(join(pair.work, 'secret.conf'), 'requirepass hunter2\n');
    const rejected = await pair.act(a, 'monitor');
    appendFileSync(join(pair.work, `${b}.conf`), 'requirepass hunter2 typo\n');
    const invalid = await pair.act(b, 'start');
    expect([rejected.code, invalid.code]).toEqual([191, 1]);
    expect(invalid.stderr).toContain('invalid configuration');
    expect(rejected.stderr + invalid.stderr).not.toContain('hunter2');
  });
});
