/** `ocf:systole:mariadb` with real servers: full copies, and what becomes of the data that they replace. */
import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { run } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { accept } from '../agents/mariadb/files.ts';
import { unverified } from '../agents/mariadb/settings.ts';
import { a, b, c, hasMariadb, Servers } from './mariadb-servers.ts';

describe('MariaDB servers', { ...skipIf(hasMariadb.unmet), timeout: 300_000 }, () => {
  test('copy data that is not in the binary log, and keep the other data of a standby', async () => {
    const servers = await Servers.open([a, b, c]);
    await Promise.all([a, b, c].map((node) => servers.must(node, 'start')));
    await servers.createShop(a);
    await servers.sql(a, 'INSERT INTO shop.orders VALUES (), ()');
    await servers.sql(c, 'CREATE DATABASE other');
    await servers.sql(c, 'CREATE TABLE other.notes AS SELECT 1');
    await servers.act(a, 'monitor');
    expect((await servers.act(b, 'promote')).reason).toContain('has newer data');
    await servers.must(a, 'promote');
    await servers.untilInSync(a, b, c);
    expect([await servers.rows(b), await servers.rows(c), servers.kept(b)]).toEqual([2, 2, []]);
    expect(existsSync(`${servers.kept(c).join()}/other/notes.ibd`)).toBe(true);
    expect(await servers.sql(c, `SHOW DATABASES WHERE \`Database\` RLIKE 'other|systole'`)).toEqual([]);
    const encrypted = `SELECT DISTINCT ssl_type FROM mysql.user WHERE user LIKE 'systole%' AND host = '%'`;
    expect(await servers.sql(a, encrypted)).toEqual([{ ssl_type: 'ANY' }]);
  });

  test('rebuild a standby after a write to it, and after its part of the log has expired', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.insert(b, 1, 'admin');
    await servers.monitorUntil([a, b], 'its data is kept', () => servers.kept(b).length > 0);
    await servers.untilInSync(a, b);
    expect(await servers.rows(b)).toBe(0);

    await servers.must(b, 'stop');
    await servers.untilInSync(a);
    await servers.insert(a, 4);
    await servers.sql(a, 'FLUSH BINARY LOGS');
    await servers.monitorUntil([a], 'the log is purged', async () => {
      await servers.sql(a, 'PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY');
      return (await servers.sql(a, 'SHOW BINARY LOGS')).length === 1;
    });
    await servers.must(b, 'start');
    await servers.untilInSync(a, b);
    expect([await servers.rows(b), servers.kept(b).length]).toEqual([4, 1]);
  });

  test('replace the data of a standby that has run outside the cluster, although its log matches', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.sql(b, 'INSERT INTO shop.orders VALUES ()');
    await servers.must(b, 'stop');
    await run(['touch', `${servers.work}/${b}/.systole/${unverified}`]);
    await servers.untilInSync(a);
    await servers.must(b, 'start');
    await servers.untilInSync(a, b);
    expect([await servers.rows(b), servers.kept(b).length]).toEqual([0, 1]);
  });

  test('rebuild a standby that has lost the file of a table, while it was running or stopped', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.insert(a, 3);
    await servers.untilInSync(a, b);
    rmSync(`${servers.work}/${b}/shop/orders.ibd`);
    await servers.monitorUntil([a, b], 'it is rebuilt', () => servers.kept(b).length === 1);
    await servers.untilInSync(a, b);
    await servers.must(b, 'stop');
    await servers.untilInSync(a);
    rmSync(`${servers.work}/${b}/shop`, { recursive: true });
    await servers.must(b, 'start');
    await servers.untilInSync(a, b);
    expect([await servers.rows(b), servers.kept(b).length]).toEqual([3, 2]);
  });

  test('find the files of every kind of table, and accept a loss that the primary shares', async () => {
    const servers = await Servers.replicating([a, b]);
    using admin = servers.client(a, 'admin');
    for (const statement of [
      'CREATE DATABASE `Other-ü`',
      'CREATE TABLE `Other-ü`.`a b#c.d/é` (id SERIAL, body TEXT, FULLTEXT (body))',
      'CREATE TABLE con (id INT) PARTITION BY RANGE (id) SUBPARTITION BY HASH (id) (PARTITION `p-1` VALUES LESS THAN (9))',
      'CREATE TEMPORARY TABLE scratch (id INT)',
      'CREATE SEQUENCE numbers',
      'CREATE TABLE discarded (id INT)',
      'ALTER TABLE discarded DISCARD TABLESPACE',
    ])
      await admin.query(statement);
    await servers.sql(a, 'SET GLOBAL innodb_file_per_table = OFF');
    await admin.query('CREATE TABLE shared (id INT)');
    await servers.sql(a, 'SET GLOBAL innodb_file_per_table = ON');
    await servers.sql(a, `CREATE TABLE shop.elsewhere (id INT) DATA DIRECTORY '${servers.work}/tmp-${a}'`);
    const isPublished = () => [a, b].every((node) => servers.attribute('db-lost-files', node) === 'shop/discarded.ibd');
    await servers.monitorUntil([a, b], 'both lack only that file', isPublished);
    await servers.must(b, 'stop');
    await servers.untilInSync(a);
    await servers.must(b, 'start');
    await servers.untilInSync(a, b);
    expect([isPublished(), servers.kept(b)]).toEqual([true, []]);
  });

  test('report a replica outside the cluster that confirms commits', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.sql(b, 'STOP SLAVE');
    await servers.sql(b, `CHANGE MASTER TO MASTER_USER = 'admin', MASTER_PASSWORD = 'secret'`);
    await servers.sql(b, 'START SLAVE');
    const isReported = async () => /outside the cluster/u.test((await servers.act(a, 'monitor')).reason ?? '');
    await servers.monitorUntil([], 'it is reported', isReported);
    for (const statement of ['STOP SLAVE', 'SET GLOBAL rpl_semi_sync_slave_enabled = OFF', 'START SLAVE'])
      await servers.sql(b, statement);
    await servers.monitorUntil([], 'an asynchronous one is not', async () => !(await isReported()));
  });

  test('report why a copy fails, and fail over without the node that needs it', async () => {
    const servers = await Servers.open([a, b, c]);
    await Promise.all([a, b, c].map((node) => servers.must(node, 'start')));
    await servers.createShop(a);
    await servers.must(a, 'promote');
    await servers.untilInSync(a, b);
    await servers.withServer(a, ({ sender }) => sender.kill());
    await servers.monitorUntil(
      [c],
      'it fails',
      () => servers.attribute('replication-db', c)?.startsWith('broken') === true,
    );
    expect(servers.attribute('replication-db', c)).toMatch(
      /cannot copy the data from \S+ cannot connect to port \d+: Connection refused/u,
    );
    await servers.untilInSync(a, b);
    expect(servers.record.voters).toEqual([b]);
    await servers.crash(a);
    await servers.must(b, 'promote');
    await servers.untilInSync(b, c);
  });

  test('complete a replacement of their data that was interrupted', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.insert(a, 2);
    await servers.must(a, 'demote');
    const [state] = await servers.sql(a, 'SELECT @@gtid_binlog_state AS gtids');
    const last = state?.['gtids']?.split('-').at(-1);
    await servers.must(a, 'stop');
    await servers.withServer(b, async (server) => {
      await server.instance.kill();
      await server.script('mkdir ready; cp -a "$1"/* ready', `${servers.work}/${a}`);
      await accept(server, 'kept-1', state?.['gtids'] ?? '');
      await server.script('mkdir kept-1; mv ../mysql ../ibdata1 kept-1');
    });
    await servers.must(b, 'start');
    expect([await servers.rows(b), servers.attribute('db-position', b)]).toEqual([2, `1 ${last} snapshot`]);
    expect(existsSync(`${servers.work}/${b}/.systole/kept-1/shop/orders.ibd`)).toBe(true);
  });

  test('run enabled events on the primary only, also after a switchover', async () => {
    const servers = await Servers.replicating([a, b], 'event-scheduler=ON');
    using admin = servers.client(a, 'admin');
    await admin.query('CREATE EVENT ticks ON SCHEDULE EVERY 1 SECOND DO INSERT INTO orders VALUES ()');
    await admin.query('CREATE EVENT purge_all ON SCHEDULE EVERY 1 SECOND DISABLE DO DROP TABLE orders');
    const events = (node: string) =>
      servers.sql(node, 'SELECT name, status, definer, sql_mode FROM mysql.event ORDER BY name');
    const original = JSON.stringify(await events(a));
    await servers.monitorUntil([a, b], 'the events match', async () => JSON.stringify(await events(b)) === original);
    await servers.must(a, 'demote');
    await servers.must(b, 'promote');
    const before = await servers.rows(b);
    await servers.untilInSync(b, a);
    await servers.monitorUntil([b, a], 'the event runs', async () => (await servers.rows(a)) > before + 1);
    expect(servers.kept(a)).toEqual([]);
  });

  test('explain why they do not start', async () => {
    const servers = await Servers.open([a]);
    await servers.must(a, 'start');
    await run(['mv', `${servers.work}/run-${a}`, `${servers.work}/hidden`]);
    const besideOther = await servers.act(a, 'start');
    await run(['mv', '-T', `${servers.work}/hidden`, `${servers.work}/run-${a}`]);
    expect(besideOther.reason).toContain('another MariaDB server uses');
    await servers.must(a, 'stop');
    appendFileSync(`${servers.work}/${a}.cnf`, 'no-such-option=1\n');
    expect((await servers.act(a, 'start')).reason).toMatch(
      /MariaDB has exited: .*unknown variable 'no-such-option=1'/u,
    );
    appendFileSync(`${servers.work}/${a}.cnf`, 'binlog_ignore_db=shop\n');
    expect(await servers.act(a, 'start')).toMatchObject({ code: 2, reason: /remove binlog-ignore-db/u });
  });
});
