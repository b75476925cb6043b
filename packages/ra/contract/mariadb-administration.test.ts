/** `ocf:systole:mariadb` with real servers that have many clients, other settings than the defaults, and an administrator. */
import { appendFileSync, readdirSync, rmSync, truncateSync, statSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { run } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { a, b, c, hasMariadb, Servers } from './mariadb-servers.ts';

const reasonOf = async (servers: Servers, node: string): Promise<string> =>
  (await servers.act(node, 'monitor')).reason ?? '';

/** Certificates from an intermediate authority, of which the second node's has expired, and a key for the tables and logs. */
async function hardened(nodes: readonly string[]): Promise<Servers> {
  const servers = await Servers.open(nodes);
  const { work } = servers;
  const script = `cd "$0"; mkdir tls; cd tls
key() { echo -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=$1 -keyout $1.key; }
openssl req -x509 $(key root) -out root.pem
openssl req -x509 $(key chain) -out chain.pem -CA root.pem -CAkey root.key
openssl req $(key ${a}) | openssl x509 -req -days 1 -CA chain.pem -CAkey chain.key -out ${a}.pem
openssl req $(key ${b}) | openssl x509 -req -days 0 -CA chain.pem -CAkey chain.key -out ${b}.pem
echo "1;$(openssl rand -hex 32)" >keys; chown -R mysql .`;
  await run(['sh', '-ec', script, work]);
  const options = (
    node: string,
  ) => `ssl-ca=${work}/tls/chain.pem ssl-cert=${work}/tls/${node}.pem ssl-key=${work}/tls/${node}.key
    plugin-load-add=file_key_management file-key-management-filename=${work}/tls/keys innodb-encrypt-tables=ON innodb-encrypt-log=ON
    encrypt-binlog=ON plugin-load-add=simple_password_check sql-safe-updates=ON max-join-size=100000 default-password-lifetime=1
    sql-mode=ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES completion-type=CHAIN enforce-storage-engine=InnoDB character-set-server=latin1
    transaction-isolation=SERIALIZABLE lower-case-table-names=1 binlog-row-image=MINIMAL log-bin-compress=ON log-bin-compress-min-len=10`;
  for (const node of nodes) appendFileSync(`${work}/${node}.cnf`, `${options(node).replaceAll(/\s+/gu, '\n')}\n`);
  return servers;
}

describe('MariaDB servers', { ...skipIf(hasMariadb.unmet), timeout: 300_000 }, () => {
  test('confirm no commit of a waiting group when they refuse writes, are demoted or are stopped', async () => {
    const servers = await Servers.replicating([a, b]);
    Object.assign(servers.parameters, { strict: 'true', max_lag: '1' });
    await servers.crash(b);
    const refused = await servers.waitingGroup(a, 32);
    await servers.monitorUntil([], 'it is read-only', async () => (await reasonOf(servers, a)).includes('strict mode'));
    expect(await refused.successes).toBe(0);

    const demoted = await servers.waitingGroup(a, 32, 'admin');
    await servers.must(a, 'demote');
    expect(await demoted.successes).toBe(0);
    await expect(servers.insert(a, 1, 'admin')).rejects.toThrow('READ ONLY');

    await servers.must(a, 'promote');
    const stopped = await servers.waitingGroup(a, 32);
    await servers.sql(a, 'SET GLOBAL max_connections = 32');
    await servers.must(a, 'stop');
    expect(await stopped.successes).toBe(0);
  });

  test('switch over under administrators that keep writing, without a lost write or a copy', async () => {
    const servers = await Servers.replicating([a, b]);
    const [started, load] = [servers.processOf(a), new AbortController()];
    let acknowledged = 0;
    const writers = Array.from({ length: 8 }, async () => {
      while (!load.signal.aborted) await servers.insert(a, 1, 'admin').then(() => (acknowledged += 1), String);
    });
    using slow = servers.client(a, 'admin');
    const statement = slow.query('INSERT INTO orders SELECT SLEEP(60)').catch(String);
    await servers.monitorUntil([a, b], 'they write', () => acknowledged > 50);
    await servers.must(a, 'demote', { notify_promote_uname: b });
    await servers.must(b, 'promote');
    load.abort();
    await Promise.all([...writers, statement]);
    expect(await servers.rows(b)).toBeGreaterThanOrEqual(acknowledged);
    await servers.untilInSync(b, a);
    expect([servers.processOf(a), servers.kept(a)]).toEqual([started, []]);
  });

  test('replicate, recover and fail over with hardened settings', async () => {
    const servers = await hardened([a, b]);
    await Promise.all([a, b].map((node) => servers.must(node, 'start')));
    await servers.sql(
      a,
      `SET GLOBAL strict_password_validation = OFF, GLOBAL simple_password_check_minimal_length = 0,
      GLOBAL simple_password_check_digits = 0, GLOBAL simple_password_check_letters_same_case = 0, GLOBAL simple_password_check_other_characters = 0`,
    );
    await servers.sql(a, 'SET GLOBAL simple_password_check_minimal_length = 0');
    await servers.createShop(a);
    for (const host of [a, b, '127.0.0.1']) await servers.sql(a, `CREATE USER ''@'${host}' IDENTIFIED BY 'anonymous'`);
    for (const host of [a, b, '127.0.0.1'])
      await servers.sql(a, `GRANT ALL ON shop.* TO app@'${host}' IDENTIFIED BY 'secret'`);
    await servers.must(a, 'promote');
    await servers.untilInSync(a, b);
    expect(await servers.act(a, 'monitor')).toEqual({ code: 8 });
    expect(await servers.sql(b, 'SHOW SLAVE STATUS')).toMatchObject([
      { Master_SSL_CA_File: expect.stringContaining('trusted.pem') },
    ]);
    await servers.sql(b, 'STOP SLAVE SQL_THREAD');
    await servers.insert(a, 10);
    for (const node of [a, b]) await servers.crash(node);
    await servers.must(b, 'start');
    servers.force(b);
    await servers.must(b, 'promote');
    expect(await servers.rows(b)).toBe(10);
    await servers.must(a, 'start');
    await servers.untilInSync(b, a);
    expect(await servers.act(b, 'monitor')).toEqual({ code: 8 });
  });

  test('do not promote the shorter relay log when the primary returns empty', async () => {
    const servers = await Servers.replicating([a, b, c]);
    await servers.sql(b, 'STOP SLAVE IO_THREAD');
    await servers.sql(c, 'STOP SLAVE SQL_THREAD');
    await servers.insert(a, 20);
    for (const node of [a, b, c]) await servers.crash(node);
    rmSync(`${servers.work}/${a}`, { recursive: true });
    const relayLog = readdirSync(`${servers.work}/${c}`)
      .filter((name) => /relay\.\d/u.test(name))
      .toSorted()
      .at(-1);
    truncateSync(`${servers.work}/${c}/${relayLog}`, statSync(`${servers.work}/${c}/${relayLog}`).size - 5);
    await Promise.all([a, b, c].map((node) => servers.must(node, 'start')));
    for (const node of [a, b, c]) expect((await servers.act(node, 'promote')).code).toBe(1);
    expect(await servers.rows(c)).toBe(19);
    servers.parameters['strict'] = 'true';
    expect((await servers.act(b, 'promote')).reason).toContain(`${c} has newer data`);
    await servers.must(c, 'promote');
  });

  test('continue from their data after a power cut has left the binary log ahead of it', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.insert(a, 5);
    await servers.untilInSync(a, b);
    const [data, early] = [`${servers.work}/${b}`, `${servers.work}/early`];
    await servers.crash(b);
    await run(['cp', '-a', data, early]);
    await servers.must(b, 'start');
    await servers.untilInSync(a, b);
    await servers.insert(a, 5);
    await servers.monitorUntil([a, b], 'it has applied them', async () => (await servers.rows(b)) === 10);
    await servers.crash(b);
    await run([
      'sh',
      '-ec',
      'cp -a "$0"/mariadb-bin.* "$1"; rm -r "$0"; mv "$1" "$0"; rm "$2"',
      data,
      early,
      `${servers.work}/run-${b}/mariadb-unsynced-db`,
    ]);
    await servers.must(b, 'start');
    const started = servers.processOf(b);
    await servers.untilInSync(a, b);
    await servers.monitorUntil([a, b], 'it has applied them again', async () => (await servers.rows(b)) === 10);
    expect([servers.processOf(b), servers.kept(b)]).toEqual([started, []]);
  });

  test('report what keeps clients from writing, and recover from maintenance statements', async () => {
    const servers = await Servers.replicating([a, b]);
    const started = servers.processOf(b);
    using admin = servers.client(b, 'admin');
    for (const statement of ['FLUSH PRIVILEGES', 'ANALYZE TABLE orders', 'FLUSH LOGS']) await admin.query(statement);
    await servers.insert(a, 2);
    await servers.untilInSync(a, b);
    expect([await servers.rows(b), servers.processOf(b)]).toEqual([2, started]);

    await servers.sql(a, 'SET GLOBAL read_only = ON, GLOBAL sync_binlog = 0');
    expect(await reasonOf(servers, a)).toMatch(/^unavailable: .*read-only/u);
    await servers.sql(a, 'SET GLOBAL read_only = OFF');
    await servers.sql(a, 'DROP USER systole_check@localhost');
    expect([await reasonOf(servers, a), await servers.sql(a, 'SELECT @@sync_binlog AS n')]).toEqual(['', [{ n: '1' }]]);

    await servers.sql(a, 'RESET MASTER');
    await servers.monitorUntil([a, b], 'a new term begins', () => servers.record.term === 2);
    await servers.insert(a);
    await servers.untilInSync(a, b);
    expect(await servers.rows(b)).toBe(3);
  });

  test('switch over after a restored dump has replaced the stored accounts', async () => {
    const servers = await Servers.replicating([a, b]);
    using admin = servers.client(a, 'admin');
    await admin.query(`DELETE FROM mysql.global_priv WHERE user = 'systole_agent'`);
    const isRestored = async (node: string) =>
      (await servers.sql(node, `SELECT 1 FROM mysql.global_priv WHERE user = 'systole_agent'`)).length === 1;
    await servers.monitorUntil(
      [a, b],
      'the account is stored again',
      async () => (await isRestored(a)) && (await isRestored(b)),
    );
    await admin.query('FLUSH PRIVILEGES');
    await admin.query(`INSERT INTO mysql.global_priv VALUES ('%', 'systole_replica_${a}', '{}')`);
    await servers.must(a, 'demote');
    await servers.must(b, 'promote');
    await servers.untilInSync(b, a);
  });

  test.for([
    ["XA START 'x'; INSERT INTO orders VALUES (); XA END 'x'; XA PREPARE 'x'", "XA COMMIT 'x'", 'XA RECOVER'],
    ['CREATE USER gone', 'DROP USER gone', "SELECT user FROM mysql.global_priv WHERE user = 'gone'"],
  ] as const)('agree after %s, if the primary crashes during %s', async ([before, last, leftovers]) => {
    const servers = await Servers.replicating([a, b]);
    const signal = (node: string, name: NodeJS.Signals) =>
      servers.withServer(node, ({ instance }) => Promise.resolve(instance.signal(name)));
    using admin = servers.client(a, 'admin');
    for (const statement of before.split('; ')) await admin.query(statement);
    await signal(b, 'SIGSTOP');
    const outcome = admin.query(last).catch(String);
    const isWaiting = async () =>
      (await servers.sql(a, 'SHOW PROCESSLIST')).some((row) => /semi-sync ACK/u.test(row['State'] ?? ''));
    await servers.monitorUntil([], 'it waits', isWaiting);
    await signal(a, 'SIGSTOP');
    await signal(b, 'SIGCONT');
    await servers.monitorUntil([], 'the standby has it', async () => (await servers.sql(b, leftovers)).length === 0);
    await servers.crash(a);
    await outcome;
    await servers.must(b, 'promote');
    await servers.must(a, 'start');
    await servers.untilInSync(b, a);
    expect([await servers.rows(a), await servers.sql(a, leftovers)]).toEqual([await servers.rows(b), []]);
  });

  test('stop copying a standby that a MEMORY table keeps breaking, until the table is converted', async () => {
    const servers = await Servers.replicating([a, b]);
    using app = servers.client(a);
    await app.query('CREATE TABLE visits (id INT PRIMARY KEY, hits INT) ENGINE = MEMORY');
    await app.query('INSERT INTO visits VALUES (1, 0)');
    await servers.monitorUntil(
      [a, b],
      'it is reported',
      () => servers.attribute('db-weak-tables', a)?.includes('shop.visits (MEMORY)') === true,
    );
    await servers.must(b, 'stop');
    await servers.untilInSync(a);
    await servers.must(b, 'start');
    await servers.monitorUntil([a, b], 'it stops', async () => {
      await servers.act(a, 'monitor');
      void app.query('UPDATE visits SET hits = hits + 1').catch(String);
      return /visits.*stopped after 2 copies/u.test(servers.attribute('replication-db', b) ?? '');
    });
    expect(servers.kept(b)).toHaveLength(1);
    await servers.untilInSync(a);
    await app.query('ALTER TABLE visits ENGINE = InnoDB');
    await servers.untilInSync(a, b);
  });
});
