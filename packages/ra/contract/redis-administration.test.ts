/** `ocf:systole:redis` under each shell, and with the data and settings that administrators give it. */
import {
  appendFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { shells } from '../../../test/support/shells.ts';
import { a, b, hasRedis, Pair, password } from './redis-pair.ts';

for (const shell of shells)
  test(
    `a planned move loses nothing under ${shell.name}`,
    { ...skipIf(hasRedis.unmet, shell.unmet), timeout: 120_000 },
    async () => {
      const pair = await Pair.open('', { shell: shell.name });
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

describe('a pair of servers', { ...skipIf(hasRedis.unmet), timeout: 120_000 }, () => {
  test('waits for all servers at first, loads their snapshots despite appendonly, and keeps the data that loses', async () => {
    const pair = await Pair.open('appendonly yes');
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

  test.for([
    ['its primary is restored from a snapshot', b],
    ['both disks are intact, and only the primary has the last write', a],
  ] as const)('promotes the newest append-only file after a power cut, if %s', async ([, winner]) => {
    const pair = await Pair.open('appendonly yes\nappendfsync always');
    const [disk, snapshot] = [join(pair.work, a), join(pair.work, 'snapshot')];
    await pair.replicate();
    await pair.redis(a, 'SET', 'first', '1');
    await pair.monitorUntil(() => [a, b].every((node) => existsSync(join(pair.work, node, 'systole-position'))));
    cpSync(disk, snapshot, { recursive: true, preserveTimestamps: true });
    await pair.redis(a, 'SET', 'second', '1');
    await until('the key is replicated', async () => (await pair.redis(b, 'GET', 'second')) === '1', 30_000);
    // The replica's recorded offset is now ahead of the primary's.
    await pair.must(b, 'monitor');
    await pair.crash(b);
    // The write is accepted as if the replica's loss had not been noticed yet.
    await pair.redis(a, 'CONFIG', 'SET', 'min-replicas-to-write', '0');
    await pair.redis(a, 'SET', 'unreplicated', '1');
    await pair.crash(a);
    for (const node of [a, b]) await pair.must(node, 'stop');
    if (winner === b) {
      rmSync(disk, { recursive: true });
      renameSync(snapshot, disk);
    }
    for (const node of [a, b]) await pair.must(node, 'start');
    expect((await pair.act(winner === a ? b : a, 'promote')).code).toBe(1);
    await pair.must(winner, 'promote');
    expect(await pair.redis(winner, 'DBSIZE')).toBe(winner === a ? '3' : '2');
  });

  test('reports a primary that is full or busy as degraded, and a frozen one as failed', async () => {
    const pair = await Pair.open('busy-reply-threshold 10');
    await pair.replicate();
    const pid = Number(/process_id:(\d+)/u.exec(await pair.redis(a, 'INFO', 'server'))?.[1]);
    const script = pair.redis(a, 'EVAL', 'while true do end', '0');
    await until('the script runs', async () => (await pair.redis(a, 'PING')).startsWith('BUSY'), 30_000);
    const busy = await pair.act(a, 'monitor');
    await pair.redis(a, 'SCRIPT', 'KILL');
    await script;
    // The replica has the only connection.
    await pair.redis(a, 'CONFIG', 'SET', 'maxclients', '1');
    const full = await pair.act(a, 'monitor');
    process.kill(pid, 'SIGSTOP');
    const frozen = await pair.act(a, 'monitor');
    expect([busy, full, frozen].map(({ code, stderr }) => `${code} ${stderr}`)).toEqual([
      expect.stringMatching(/^191 .*busy/u),
      expect.stringMatching(/^191 .*maxclients/u),
      expect.stringMatching(/^9 .*does not respond/u),
    ]);
  });

  test.for(['', 'appendonly yes'])(
    'a primary at maxclients becomes a replica without a failure: %j',
    async (settings) => {
      const pair = await Pair.open(settings);
      await pair.replicate();
      await pair.redis(a, 'SET', 'last', '1');
      await pair.redis(a, 'CONFIG', 'SET', 'maxclients', '1');
      await pair.must(a, 'demote', 'monitor');
      await pair.must(b, 'promote');
      await pair.monitorUntil(
        () => pair.attribute('replication-db', a) === 'in-sync' && pair.attribute('db-position', a) === '',
      );
      expect(await pair.redis(b, 'GET', 'last')).toBe('1');
    },
  );

  test.for(['*', 'appendonlydir/*.manifest', 'appendonlydir'])(
    'a server that has lost %s is not promoted for the position that it had stored',
    async (lost) => {
      const pair = await Pair.open('appendonly yes\nsave ""');
      await pair.seed(a, 'old');
      await pair.replicate();
      await pair.redis(a, 'SET', 'new', '1');
      await pair.redis(a, 'WAIT', '1', '0');
      await pair.monitorUntil(() => [a, b].every((node) => existsSync(join(pair.work, node, 'systole-position'))));
      await pair.must(a, 'demote', 'stop');
      await pair.must(b, 'stop');
      for (const path of globSync(join(pair.work, a, lost))) rmSync(path, { recursive: true });
      for (const node of [a, b]) await pair.must(node, 'start');
      await until('it has a new file', async () => (await pair.redis(a, 'INFO')).includes('aof_rewrite_in_progress:0'));
      for (const node of [a, b, a, b]) await pair.must(node, 'monitor');
      expect((await pair.act(a, 'promote')).stderr).toContain('has newer data');
      await pair.must(b, 'promote');
      await pair.monitorUntil(() => pair.attribute('replication-db', a) === 'in-sync');
      expect(await pair.redis(a, 'GET', 'new')).toBe('1');
    },
  );

  test('refuses writes while its lost replica could be promoted, and continues once that node is fenced', async () => {
    const pair = await Pair.open('');
    await pair.replicate();
    expect(await pair.redis(a, 'SET', 'before', '1')).toBe('OK');
    writeFileSync(join(pair.work, `${b}.unclean`), '');
    await pair.crash(b);
    await until('writes are refused', async () => (await pair.redis(a, 'SET', 'x', '1')) !== 'OK', 30_000);
    expect(await pair.act(a, 'monitor')).toMatchObject({ code: 191, stderr: expect.stringContaining('fenced') });
    expect(await pair.redis(a, 'SET', 'during', '1')).toContain('NOREPLICAS');
    rmSync(join(pair.work, `${b}.unclean`));
    expect((await pair.act(a, 'monitor')).code).toBe(8);
    expect(await pair.redis(a, 'SET', 'after', '1')).toBe('OK');
  });

  test('keeps the last server that cannot save running, and stops it once it can', async () => {
    const pair = await Pair.open('');
    await pair.replicate();
    await pair.redis(a, 'SET', 'unsaved', '1');
    await pair.must(a, 'demote');
    const snapshots = [a, b].map((node) => join(pair.work, node, 'dump.rdb'));
    for (const path of snapshots) {
      rmSync(path, { force: true });
      mkdirSync(path);
    }
    await pair.must(b, 'stop');
    expect(await pair.act(a, 'stop')).toMatchObject({ code: 1, stderr: expect.stringContaining('refused to stop: ') });
    for (const path of snapshots) rmSync(path, { recursive: true });
    await pair.must(a, 'stop', 'start');
    expect(await pair.redis(a, 'GET', 'unsaved')).toBe('1');
  });

  test('enables the append-only file for existing data, which then survives a crash', async () => {
    const pair = await Pair.open('appendonly no');
    await pair.seed(a, 'old');
    pair.parameters['appendonly'] = 'true';
    await pair.replicate();
    await pair.monitorUntil(() => readFileSync(join(pair.work, `${a}.conf`), 'utf8').endsWith('appendonly yes\n'));
    await pair.redis(a, 'SET', 'new', '1');
    await pair.crash(a);
    await pair.must(a, 'stop', 'start');
    expect(await pair.redis(a, 'MGET', 'old', 'new')).toBe('1\n1');
  });

  test('works without the default user, and saves its data although SHUTDOWN is disabled', async () => {
    const user = `masteruser admin\nuser admin on ${JSON.stringify(`>${password}`)} ~* &* +@all\nuser default off`;
    const pair = await Pair.open(`rename-command SHUTDOWN ""\n${user}`, { login: ['--user', 'admin'] });
    await pair.replicate();
    await pair.redis(a, 'SET', 'last', '1');
    await pair.must(a, 'stop', 'start');
    expect(await pair.redis(a, 'GET', 'last')).toBe('1');
  });

  test('reports refused writes and a rejected password without a restart, and reveals no password', async () => {
    const pair = await Pair.open('');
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
