/** The backup drivers on real servers and tools, without a cluster. The servers have only Unix sockets, or ports on the loopback address. */
import { mkdtempSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { loadCluster, saveCluster, testCluster } from '@systole/machine/backups/cluster';
import { formatKey, newKey } from '@systole/machine/backups/key-file';
import { guarded } from '@systole/machine/backups/mariadb';
import type { BinaryLogs } from '@systole/machine/backups/mariadb-binlog';
import { ServiceBackups } from '@systole/machine/backups/operations';
import { retainPostgresqlLog } from '@systole/machine/backups/postgresql';
import { pipe, run, start as startProgram } from '@systole/machine/backups/programs';
import { Repository } from '@systole/machine/backups/repository';
import { Restic } from '@systole/machine/backups/restic';
import { runFileSync } from '@systole/machine/system/run-file';
import { copyIds } from '@systole/machine/volume/disks';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { refuseWhileWritten } from '../../packages/cli/src/commands/backup/from-location.ts';
import { Context } from '../../packages/cli/src/shell/context.ts';
import { readOptions } from '../../packages/cli/src/shell/options.ts';
import { configured, quietTerminal } from '../../packages/cli/test/support.ts';
import { prepareS3Server, s3Login } from '../lab/s3-server.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { blocksIn } from './manual-steps.ts';

const bin = '/usr/lib/postgresql/15/bin';
const dayMs = 86_400_000;

/** A directory with a file system of its own for the location. `cleanUp` stops the servers. */
async function openSite(cleanUp = 'true') {
  const root = mkdtempSync('/var/tmp/backups-');
  const sh = async (script: string, user = 'root'): Promise<string> =>
    (await run(['bash', '-ec', script], { cwd: root, user })).trim();
  await sh('chmod 1777 .; mkdir location; mount -t tmpfs -o size=400m,mode=755 location location');
  const key = newKey();
  const target = (kind: BackupTarget['kind'], more: Partial<BackupTarget>): BackupTarget => ({
    service: 'shop',
    kind,
    location: `${root}/location`,
    keepMs: dayMs,
    resource: 'shop',
    parameters: {},
    paths: [],
    mounts: [],
    ...more,
  });
  const open = (...args: Parameters<typeof target>) => ServiceBackups.open(target(...args), key);
  /** Restores a copy, and returns the output of `query` with the command that connects to it. */
  const read = async (backups: ServiceBackups, at: number | undefined, query: string): Promise<string> => {
    const directory = `${root}/copy`;
    await backups.restore(await backups.plan(at), directory);
    try {
      return await sh(`${(await backups.driver.serve?.(directory)) ?? ''} ${query}`);
    } finally {
      await backups.driver.stopServing?.(directory);
    }
  };
  /** Runs a block of the reference, with the key file and these variables. */
  const byHand = (heading: string, index: number, variables: Readonly<Record<string, string>>, user?: string) => {
    const all = Object.entries({ service: `${root}/location/services/shop`, ...variables });
    const block = blocksIn('docs/reference/backups.md', heading)[index] ?? expect.unreachable();
    return sh(['set -a', formatKey(key), ...all.map(([name, value]) => `${name}='${value}'`), block].join('\n'), user);
  };
  const close = () => sh(`${cleanUp}; umount location || true; rm -rf ${root}`);
  return { root, key, sh, target, open, read, byHand, [Symbol.asyncDispose]: async () => void (await close()) };
}

/** A whole second that is later than every commit so far, and earlier than the next. */
async function nextSecond(): Promise<number> {
  const time = Math.ceil((Date.now() + 1) / 1000) * 1000;
  await sleep(time - Date.now() + 10);
  return time;
}

describe('backup tools', { ...skipIf(notHere, needs('restic').unmet), timeout: 500_000 }, () => {
  test('files: a restore keeps the present data, and a missing mount or another key is an error', async () => {
    await using site = await openSite();
    const { root, sh } = site;
    const files = { paths: [`${root}/wiki`] };
    await sh('mkdir -m 750 wiki; chown nobody wiki; echo one >wiki/.page');
    const backups = await site.open('files', files);
    expect(await backups.archive()).toMatchObject({ needsBackup: 'first', periods: [] });
    await backups.takeBackup();
    const first = await nextSecond();
    await sh('echo two >wiki/.page; touch wiki/new');
    await backups.takeBackup();
    expect(await backups.archive()).not.toHaveProperty('isInconsistent');
    expect(await site.read(backups, first, `cat copy${root}/wiki/.page`)).toBe('one');
    await site.byHand('Directories and Redis', 0, { snapshot: (await backups.plan(first)).backup.snapshot });
    expect(await sh(`cat restored${root}/wiki/.page`)).toBe('one');
    await expect(backups.plan(first - dayMs)).rejects.toThrow('can be restored only to a time from');

    await backups.driver.stage(await backups.plan(first), 'ID');
    for (const _ of ['once', 'again']) await backups.install('ID');
    expect(await sh('ls -A wiki; cat wiki/.page wiki.before-restore-ID/.page; stat -c %U%a wiki')).toBe(
      '.page\none\ntwo\nnobody750',
    );

    await sh('(while [ ! -e enough ] && [ -d wiki ]; do date +%N >wiki/busy; sleep 0.1; done) >/dev/null 2>&1 &');
    await backups.takeBackup().finally(() => sh('touch enough'));
    const report = await backups.archive();
    expect(report).toMatchObject({ isInconsistent: true });
    expect(await sh('grep -rl two location || true')).toBe('');

    await backups.expire('', Date.now() + 100 * dayMs);
    expect(await sh('ls location/services/shop/data/snapshots | wc -l')).toBe('1');
    await backups.test(`${root}/test`);
    // restic's cache on this machine still has the intact files.
    await sh('shred --exact --force location/services/shop/data/index/*');
    await expect(backups.test(`${root}/test`)).rejects.toThrow('restic failed');

    await expect((await ServiceBackups.open(site.target('files', files), newKey())).archive()).rejects.toThrow(
      'another backup key',
    );
    await expect((await site.open('files', { ...files, mounts: [`${root}/wiki`] })).archive()).rejects.toThrow(
      'wiki is not mounted',
    );
    await expect(site.open('files', { ...files, location: '/absent/backups' })).rejects.toThrow(
      'is on the root file system',
    );
  });

  test('files: a directory that has lost its files does not become the latest backup', async () => {
    await using site = await openSite();
    const { root, sh } = site;
    await sh('mkdir wiki spool; echo one >wiki/page');
    const backups = await site.open('files', { paths: [`${root}/spool`, `${root}/wiki`] });
    await backups.archive();
    await backups.takeBackup();
    await sh('mv wiki away; mkdir -p wiki/lost+found wiki/cache; touch wiki/lost+found/1');
    await expect(backups.takeBackup()).rejects.toThrow('wiki is empty, but had files');
    await backups.archive();
    expect(await site.read(backups, undefined, `cat copy${root}/wiki/page`)).toBe('one');
    await sh('touch wiki/.keep');
    await backups.takeBackup();
  });

  test('after a failed test, the next backup reuses nothing, and the damaged repository expires as a whole', async () => {
    await using site = await openSite();
    const { root, sh, key } = site;
    await sh('mkdir wiki; head -c 1M /dev/urandom >wiki/page');
    const backups = await site.open('files', { paths: [`${root}/wiki`] });
    await backups.archive();
    await backups.takeBackup();
    await backups.archive();
    await sh('find location/services/shop/data/data -size +500k -exec shred --exact --force {} +');
    await expect(backups.test(`${root}/test`)).rejects.toThrow('restic failed');
    expect(await backups.archive()).toMatchObject({ needsBackup: 'damage' });
    await backups.takeBackup();
    const report = await backups.archive();
    expect([report.needsBackup, typeof report.suspectBefore]).toEqual([undefined, 'number']);
    await backups.test(`${root}/test`);
    expect(await sh('ls location/services/shop')).toMatch(/^catalog\ndata\ndata-\d+$/u);
    await backups.expire('', Date.now() + 100 * dayMs);
    expect(await sh('ls location/services/shop')).toMatch(/^catalog\ndata-\d+$/u);
    await site.read(backups, undefined, `cmp wiki/page copy${root}/wiki/page`);

    const input = { location: `${root}/location`, shell: ['sh', '-c', 'echo saved >"$1"'] };
    await saveCluster({ ...input, keepMs: dayMs }, key);
    await sh('shred --exact --force location/cluster/data/data/*/*');
    await expect(testCluster(input, key)).rejects.toThrow('has now been saved again');
    expect(String(await loadCluster(input.location, key))).toBe('saved\n');
  });

  test('a disk that still has a copy of a volume is found by its ID', skipIf(needs('drbdmeta').unmet), async () => {
    await using site = await openSite('losetup --detach "$(cat device)"');
    await site.sh(`truncate -s 64M disk; losetup --find --show disk >device
      for command in create-md 'write-dev-uuid 0A2B3C4D5E6F7081'; do drbdmeta --force 199 v08 $(cat device) internal $command; done`);
    expect(copyIds()).toContain('0A2B3C4D5E6F7081');
  });

  test(
    'PostgreSQL: a restore follows the failover, and omits the discarded tail',
    skipIf(needs('pgbackrest', `${bin}/postgres`).unmet),
    async () => {
      await using site = await openSite(
        `for d in a b restored; do runuser -u postgres -- ${bin}/pg_ctl -D $d -m immediate stop || true; done`,
      );
      const { root } = site;
      const ports = { a: '5501', b: '5502' };
      const sh = (script: string) => site.sh(`PATH=${bin}:$PATH; export PGHOST=${root}; ${script}`, 'postgres');
      const sql = (node: 'a' | 'b', text: string) => sh(`psql -XAtq -p ${ports[node]} -c "${text}"`);
      const start = (node: 'a' | 'b') =>
        sh(
          `pg_ctl -s -D ${node} -l ${node}.log -o '-p ${ports[node]} -k ${root} -c listen_addresses= -c fsync=off' start`,
        );
      const targetOf = (node: 'a' | 'b') =>
        site.target('postgresql', {
          parameters: { pgctl: `${bin}/pg_ctl`, pgdata: `${root}/${node}`, pgport: ports[node], socketdir: root },
        });
      const [a, b] = [await site.open('postgresql', targetOf('a')), await site.open('postgresql', targetOf('b'))];
      const rows = (at?: number) => site.read(b, at, `-XAtc "SELECT string_agg(name, ' ' ORDER BY id) FROM orders"`);
      const insert = (node: 'a' | 'b', name: string) => sql(node, `INSERT INTO orders (name) VALUES ('${name}')`);
      await sh('initdb -N -D a');
      await start('a');
      await sql('a', 'CREATE TABLE orders (id serial, name text)');
      await sh(`pg_basebackup -p ${ports.a} -D b -R -N -c fast`);
      await start('b');
      for (const node of ['a', 'b'] as const) retainPostgresqlLog(targetOf(node), undefined);
      await a.archive();
      await a.takeBackup();
      await insert('a', 'early');
      const { position } = await a.archive();
      expect((await a.archive()).position, 'an idle server uploads nothing').toBe(position);
      expect(await rows()).toBe('early');

      const early = await nextSecond();
      await insert('a', 'shared');
      await expect.poll(() => sql('b', 'SELECT count(*) FROM orders'), { timeout: 30_000 }).toBe('2');
      await sh('pg_ctl -s -D b promote');
      await insert('a', 'discarded');
      await a.archive();
      await insert('b', 'late');
      const late = await nextSecond();
      await sql('b', 'DROP TABLE orders; CREATE TABLE orders (id serial, name text)');
      expect((await b.archive()).periods).toHaveLength(1);
      await a.archive();
      expect([await rows(early), await rows(late), await rows()]).toEqual(['early', 'early shared late', '']);

      const time = new Date(late).toISOString().replace('T', ' ').replace('.000Z', '+00');
      const variables = { series: (await b.plan(late)).backup.series, time, PATH: `${bin}:/usr/bin:/bin` };
      await site.byHand('PostgreSQL', 0, variables, 'postgres');
      const restored = (text: string) => sh(`psql -XAt -p 5433 -c "${text}"`);
      await expect.poll(() => restored('SELECT pg_is_in_recovery()'), { timeout: 60_000 }).toBe('f');
      expect(await restored("SELECT string_agg(name, ' ' ORDER BY id) FROM orders")).toBe('early shared late');

      await b.takeBackup();
      await b.archive();
      await b.expire('', Date.now() + 100 * dayMs);
      expect(await site.sh('ls -d location/services/shop/pgbackrest/backup/*/*F | wc -l')).toBe('1');
      await b.test(`${root}/test`);

      await insert('b', 'lost');
      await sql('b', "SELECT pg_drop_replication_slot('systole_backup')");
      for (const _ of [1, 2]) await sql('b', 'SELECT pg_switch_wal(); CHECKPOINT');
      expect(await b.archive()).toMatchObject({ needsBackup: 'gap' });

      await b.driver.stage(await b.plan(undefined), 'ID');
      await expect(b.install('ID')).rejects.toThrow('still running');
      await sh('pg_ctl -s -D b stop');
      await b.install('ID');
      await start('b');
      expect(await sql('b', 'SELECT count(*) FROM orders')).toBe('0');
      expect(await sh('cat b.before-restore-ID/PG_VERSION; grep -c recovery b/postgresql.auto.conf || true')).toBe(
        '15\n0',
      );
    },
  );

  test(
    'MariaDB: a restore follows the failover, and omits the discarded tail',
    skipIf(needs('mariadbd', 'mariadb-backup').unmet),
    async () => {
      await using site = await openSite(
        'for d in a b restored; do mariadb-admin -S $PWD/$d/socket shutdown || true; done',
      );
      const { root, sh } = site;
      const ids = { a: 0xf000_0001, b: 0xf000_0002 };
      const sql = (node: 'a' | 'b', text: string) => sh(`mariadb --defaults-file=${node}.cnf -BNe "${text}"`);
      const start = async (node: 'a' | 'b'): Promise<ServiceBackups> => {
        await sh(`printf '[client-server]\\nsocket=${root}/${node}/socket\\n[mysqld]\\ndatadir=${root}/${node}\\nskip-networking\\nlog-bin=mariadb-bin\\nbinlog-format=ROW
innodb-log-file-size=8M\\nserver-id=${ids[node]}\\n' >${node}.cnf
        setsid mariadbd --defaults-file=${node}.cnf --user=mysql >${node}.log 2>&1 &
        timeout 100 sh -c 'until mariadb-admin --defaults-file=${node}.cnf ping; do sleep 0.2; done'
        install -d -o mysql ${node}/.systole; (cat ${node}.cnf; printf '[mariadb-backup]\\nuser=mysql\\n') >${node}/.systole/client.cnf`);
        return await site.open('mariadb', { parameters: { config: `${root}/${node}.cnf` } });
      };
      const insert = (node: 'a' | 'b', name: string) => sql(node, `INSERT INTO shop.orders (name) VALUES ('${name}')`);
      await sh(
        `mariadb-install-db --no-defaults --user=mysql --datadir=${root}/a --innodb-log-file-size=8M --skip-test-db`,
      );
      const a = await start('a');
      const rows = (at?: number) =>
        site.read(a, at, `-BNe "SELECT group_concat(name ORDER BY id SEPARATOR ' ') FROM shop.orders"`);
      await sql('a', 'CREATE DATABASE shop; CREATE TABLE shop.orders (id SERIAL, name TEXT)');
      await a.archive();
      await a.takeBackup();
      await insert('a', 'early');
      await a.archive();
      await sql('a', 'FLUSH BINARY LOGS; CREATE USER app');
      const early = await nextSecond();
      await insert('a', 'shared');

      await sh('mariadb-admin --defaults-file=a.cnf shutdown; cp -a a b');
      await start('a');
      const b = await start('b');
      await insert('a', 'discarded');
      await insert('a', 'discarded');
      await a.archive();
      await insert('b', 'late');
      const late = await nextSecond();
      await sql('b', 'DELETE FROM shop.orders');
      expect((await b.archive()).periods).toHaveLength(1);
      await a.archive();
      expect([await rows(early), await rows(late), await rows()]).toEqual(['early', 'early shared late', 'NULL']);

      await sql('b', "INSERT INTO shop.orders (name) VALUES ('new')");
      await b.archive();
      const { backup: full, terms } = await b.plan(undefined);
      const logs = terms.map(({ details }) => details as BinaryLogs);
      await site.byHand('MariaDB', 0, { snapshot: full.snapshot });
      const connect = `mariadb --no-defaults -S ${root}/restored/socket`;
      await vi.waitFor(() => sh(`${connect} -e 'DO 1'`), { timeout: 60_000, interval: 500 });
      for (const [index, { files, start: first, end }] of logs.entries())
        await site.byHand('MariaDB', 1, {
          snapshots: [...new Set(files.map(({ snapshot }) => snapshot))].join(' '),
          start: index === 0 ? (full.details['gtids'] ?? '') : first,
          stop: logs[index + 1]?.start ?? end,
        });
      expect(await sh(`${connect} -BNe 'SELECT id, name FROM shop.orders'`)).toBe('4\tnew');
      await sql('b', 'DELETE FROM shop.orders');

      await b.takeBackup();
      await b.expire('', Date.now() + 100 * dayMs);
      await insert('b', 'last');
      await b.archive();
      await b.test(`${root}/test`);
      expect(await rows()).toBe('last');

      await insert('b', 'lost');
      await sql('b', 'FLUSH BINARY LOGS; DO SLEEP(2); PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY');
      expect(await b.archive()).toMatchObject({ needsBackup: 'gap' });

      // A backup whose output is not read must release the commits that it blocks.
      const client = ['mariadb', `--defaults-file=${root}/b.cnf`, '--quick', '-BNe'];
      const query = (text: string) =>
        runFileSync('mariadb', [...client.slice(1), text])
          .stdout.split('\n')
          .filter(Boolean);
      const backup = startProgram([
        ...client,
        'BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT; SELECT seq FROM mysql.seq_1_to_999999999',
      ]);
      const stalled = expect(pipe(guarded(backup, { query }), startProgram(['sleep', '300']))).rejects.toThrow(
        'commits were waiting',
      );
      await expect.poll(() => backup.child.stdout.isPaused(), { timeout: 30_000 }).toBe(true);
      await Promise.all([insert('b', 'waiting'), stalled]);
    },
  );

  test('Redis: each upload can be restored, also after a rewrite', skipIf(needs('redis-server').unmet), async () => {
    await using site = await openSite('redis-cli -s $PWD/redis/socket SHUTDOWN || true');
    const { root, sh } = site;
    const redis = (command: string) => sh(`redis-cli -e -s redis/socket ${command}`);
    const start = () =>
      sh('redis-server redis.conf; timeout 30 sh -c "until redis-cli -e -s redis/socket PING; do sleep 0.1; done"');
    await sh(`install -d -o redis redis
      printf 'port 0\\nunixsocket ${root}/redis/socket\\ndir ${root}/redis\\nappendonly yes\\nappendfsync always\\ndaemonize yes\\npidfile ${root}/redis/pid\\n' >redis.conf`);
    await site.sh(
      'redis-server redis.conf; timeout 30 sh -c "until redis-cli -e -s redis/socket PING; do sleep 0.1; done"',
      'redis',
    );
    const backups = await site.open('redis', { parameters: { config: `${root}/redis.conf` } });
    await redis('SET state first');
    await backups.archive();
    await backups.takeBackup();
    const first = await nextSecond();
    await redis('SET state second');
    await backups.archive();
    const second = await nextSecond();
    await redis('FLUSHALL');
    await redis('BGREWRITEAOF');
    await backups.archive();
    const states: string[] = [];
    for (const at of [first, second, undefined]) states.push(await site.read(backups, at, 'GET state'));
    expect(states).toEqual(['first', 'second', '']);
    await site.byHand('Directories and Redis', 0, { snapshot: (await backups.plan(first)).backup.snapshot });
    expect(await sh('cat restored/appendonlydir/*.aof')).toContain('first');

    await backups.driver.stage(await backups.plan(second), 'ID');
    await redis('SHUTDOWN');
    for (const _ of ['once', 'again']) await backups.install('ID');
    await sh('sed -i /^appendonly/d redis.conf; ls redis/systole-kept-ID/appendonlydir');
    await start();
    expect(await redis('GET state')).toBe('second');
  });

  test('a whole restore is refused while another cluster uploads', async () => {
    await using site = await openSite();
    const backups = await site.open('files', { paths: [site.root] });
    const configuration = configured(`primitive shop systemd:shop meta backup=${site.root}/location`);
    const check = () =>
      refuseWhileWritten(new Context(readOptions([]).options, quietTerminal, '/nowhere'), configuration, site.key);
    await check();
    await backups.archive();
    await Promise.all([expect(check()).rejects.toThrow('still writing'), sleep(2000).then(() => backups.archive())]);
  });

  test('a stream that ends early is not saved, and a mount point keeps its replaced data inside', async () => {
    await using site = await openSite('umount volume');
    const { root, sh } = site;
    const restic = new Restic(await Repository.open(`${root}/location`, newKey(), 'other'), 'data');
    await expect(restic.saveStream('dump', () => startProgram(['sh', '-c', 'echo part; exit 1']))).rejects.toThrow(
      'sh failed',
    );
    expect(await sh('ls location/services/other/data/snapshots')).toBe('');

    await sh('mkdir volume; mount -t tmpfs -o size=400m volume volume; mkdir volume/lost+found; echo one >volume/page');
    const backups = await site.open('files', { paths: [`${root}/volume`], mounts: [`${root}/volume`] });
    await backups.archive();
    await backups.takeBackup();
    await backups.archive();
    await sh('echo two >volume/page');
    await backups.driver.stage(await backups.plan(undefined), 'ID');
    await backups.install('ID');
    expect(await sh('cd volume; ls -A; cat page .systole-before-restore-ID/page')).toBe(
      '.systole-before-restore-ID\nlost+found\npage\none\ntwo',
    );
  });

  test(
    'S3: both tools write, restore and expire',
    skipIf(needs('weed', 'pgbackrest', `${bin}/postgres`).unmet),
    async () => {
      await using site = await openSite(`runuser -u postgres -- ${bin}/pg_ctl -D a -m immediate stop || true`);
      const { root } = site;
      const { argv, certificate, endpoint, createBucket } = await prepareS3Server(root, '127.0.0.1', 'localhost');
      const server = startProgram(argv, { cwd: root });
      server.child.stdout.resume();
      vi.stubEnv('SSL_CERT_FILE', certificate);
      onTestFinished(() => {
        server.child.kill('SIGKILL');
        vi.unstubAllEnvs();
      });
      await site.sh(
        `mkdir wiki; touch wiki/page; ${bin}/initdb -N -D a; ${bin}/pg_ctl -D a -l a.log -o '-k ${root} -c listen_addresses= -c fsync=off' start`,
        'postgres',
      );
      await vi.waitFor(() => site.sh(createBucket), { timeout: 120_000, interval: 1000 });
      const [key, location] = [{ ...newKey(), s3: { ...s3Login, endpoint } }, 's3://bucket/shop'];
      const files = site.target('files', { location, service: 'wiki', paths: [`${root}/wiki`] });
      const database = site.target('postgresql', {
        location,
        parameters: { pgctl: `${bin}/pg_ctl`, pgdata: `${root}/a`, socketdir: root },
      });
      retainPostgresqlLog(database, undefined);
      for (const target of [files, database]) {
        const backups = await ServiceBackups.open(target, key);
        for (const step of ['archive', 'takeBackup', 'takeBackup', 'archive'] as const) await backups[step]();
        await backups.expire('', Date.now() + 100 * dayMs);
        await backups.test(`${root}/test`);
        expect(await backups.archive()).toMatchObject({ lastTestAt: expect.any(Number) as number });
        expect((await (await Repository.open(location, key, target.service)).catalog()).backups).toHaveLength(1);
      }
      const wrong = await ServiceBackups.open(files, { ...key, s3: { ...key.s3, secretAccessKey: 'wrong' } });
      await expect(wrong.archive()).rejects.toThrow('status 403');
    },
  );
});
