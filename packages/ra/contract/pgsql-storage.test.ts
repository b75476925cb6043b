/** `ocf:systole:pgsql` with real servers and a scripted cluster: unmounted and restored disks, WAL archives, and busy servers. */
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { LocalPair, type Node, nodes, programs } from './local-pair.ts';

const unmet = needs('root', 'unshare', 'setpriv', `${programs}/postgres`).unmet;
const options = { ...skipIf(unmet), timeout: 400_000 };

const snapshot = (pair: LocalPair, node: Node): Promise<string> =>
  pair.sh(node, 'mkdir /var/lib/snapshot; cp -a /var/lib/pgsql $DATA /var/lib/snapshot');

const rollBack = (pair: LocalPair, node: Node): Promise<string> =>
  pair.sh(node, 'rm -r /var/lib/pgsql $DATA; mv /var/lib/snapshot/* /var/lib');

async function beginWithTablespace(pair: LocalPair): Promise<void> {
  for (const node of nodes) await pair.sh(node, 'owner mkdir /var/lib/space');
  await pair.standAlone(
    'n1',
    "CREATE TABLESPACE space LOCATION '/var/lib/space'",
    'CREATE TABLE invoices TABLESPACE space AS SELECT 1 AS n',
  );
  await pair.begin();
}

/** Waits until n2 has replayed all of the WAL, and a monitor has seen the result. */
async function untilReplayed(pair: LocalPair): Promise<void> {
  const end = await pair.sql('n1', "SELECT pg_logical_emit_message(true, 'flush', '')");
  const hasReplayed = `SELECT pg_last_wal_replay_lsn() >= '${end}'`;
  await pair.monitorUntil('n2 has replayed', async () => (await pair.sql('n2', hasReplayed)) === 't');
  await pair.perform('n2 monitor');
}

describe('directories', options, () => {
  test('a standby does not start without its tablespace disk, and continues when it is mounted', async () => {
    await using pair = await LocalPair.open();
    await pair.sh('n2', 'owner mkdir /var/lib/disk');
    pair.mounts.n2 = 'owner mkdir -p /var/lib/space; mount --bind /var/lib/disk /var/lib/space';
    await pair.sh('n1', 'owner mkdir /var/lib/space');
    await pair.standAlone('n1', "CREATE TABLESPACE space LOCATION '/var/lib/space'");
    await pair.begin();
    await pair.perform('n2 stop');
    const mount = pair.mounts.n2;
    pair.mounts.n2 = '';
    await pair.perform('n2 start');
    await pair.untilAttribute('n2', 'replication-db', /^broken: \/var\/lib\/space is not mounted/);
    await pair.sql('n1', 'CREATE TABLE invoices TABLESPACE space AS SELECT 1');
    expect(await pair.sh('n2', 'ls -A /var/lib/space')).toBe('');
    pair.mounts.n2 = mount;
    await pair.untilInSync('n2');
    expect(await pair.sql('n2', 'TABLE invoices')).toBe('1');
    expect(pair.log('n2').match(/copying the data/g)).toHaveLength(1);
  });

  test('a tablespace from an older snapshot is not promoted, and is copied again', async () => {
    await using pair = await LocalPair.open();
    await beginWithTablespace(pair);
    await pair.sh('n1', 'cp -a /var/lib/space /var/lib/older');
    await pair.sql('n1', 'INSERT INTO invoices VALUES (2)');
    await pair.perform('n1 demote', 'n1 stop');
    await pair.sh('n1', 'rm -r /var/lib/space; mv /var/lib/older /var/lib/space');
    await pair.perform('n1 start');
    expect((await pair.act('n1', 'promote')).stderr).toContain('is not the one that the server last used');
    await pair.perform('n2 promote');
    await pair.untilInSync('n1');
    expect(await pair.sql('n1', 'SELECT sum(n) FROM invoices')).toBe('3');
  });

  test('a former primary is not rewound while it has a table that the new one has lost', async () => {
    await using pair = await LocalPair.open();
    await beginWithTablespace(pair);
    const file = await pair.sql('n1', "SELECT pg_relation_filepath('invoices')");
    await pair.sh('n2', `rm $DATA/${file}`);
    await pair.failOverWithLostCommit();
    await pair.perform('n1 start');
    await pair.untilAttribute('n1', 'replication-db', /^broken: n2 has lost files of tables/);
    expect([pair.attribute('n2', 'db-lost-files'), await pair.sql('n1', 'TABLE invoices')]).toEqual([file, '1']);
    await pair.sql('n2', 'DROP TABLE invoices');
    await pair.untilInSync('n1');
  });

  test('a standby that has lost a database is not promoted until it has rejoined', async () => {
    await using pair = await LocalPair.open();
    await beginWithTablespace(pair);
    await pair.sql('n1', 'CREATE DATABASE app TABLESPACE space');
    await untilReplayed(pair);
    for (const path of ['base', 'base/5', 'pg_tblspc/*/PG_*/[0-9]*']) {
      await pair.sh('n2', `rm -r $DATA/${path}`);
      expect((await pair.act('n2', 'promote')).stderr).toContain('it has lost the database files in');
      await pair.untilAttribute('n2', 'db-data-status', /DISCONNECT/);
      await pair.untilAttribute('n2', 'replication-db', /^broken: it has lost the database files.*service rejoin/);
      await pair.sql('n1', 'INSERT INTO invoices VALUES (1)');
      pair.setStatus('n2', 'REJOIN');
      await pair.untilInSync('n2');
    }
    expect(await pair.sql('n2', 'SELECT sum(n) FROM invoices', '\\connect app')).toBe('4');
  });

  test('a standby that has lost the file of a table is broken until it has rejoined', async () => {
    await using pair = await LocalPair.open();
    await beginWithTablespace(pair);
    await pair.sql('n1', 'CREATE TABLE orders AS SELECT 1 AS n');
    await untilReplayed(pair);
    const file = await pair.sql('n1', "SELECT pg_relation_filepath('orders')");
    await pair.sh('n2', `rm $DATA/${file}`);
    await pair.untilAttribute('n2', 'replication-db', new RegExp(`^broken: it has lost the file .*${file} .*rejoin`));
    expect([pair.attribute('n2', 'db-data-status'), pair.attribute('n2', 'master-db')]).toEqual([
      'STREAMING|SYNC',
      '1',
    ]);
    pair.setStatus('n2', 'REJOIN');
    await pair.untilInSync('n2');
    expect(await pair.sql('n2', 'TABLE orders')).toBe('1');
  });

  test('a former primary is broken while checkpoints fail on a last resort that has lost a database', async () => {
    await using pair = await LocalPair.open();
    await beginWithTablespace(pair);
    await pair.sql('n1', 'CREATE DATABASE app', '\\connect app', 'CREATE TABLE orders AS SELECT 1');
    await untilReplayed(pair);
    await pair.sh(
      'n2',
      `rm -r $DATA/base/${await pair.sql('n1', "SELECT oid FROM pg_database WHERE datname = 'app'")}`,
    );
    await pair.untilAttribute('n2', 'replication-db', /^broken/);
    await pair.crash('n1');
    await pair.perform('n2 promote', 'n1 start');
    await pair.untilAttribute('n1', 'replication-db', /^broken: .*checkpoints fail on n2.*dump those on n1 first/);
    expect(await pair.sql('n1', '\\connect app', 'TABLE orders')).toBe('1');
    await pair.sql('n2', 'DROP DATABASE app');
    await pair.untilInSync('n1');
  });

  test('a standby stays in sync while databases are created, moved and dropped', async () => {
    await using pair = await LocalPair.open();
    await beginWithTablespace(pair);
    for (const statement of [
      'CREATE DATABASE app',
      'ALTER DATABASE app SET TABLESPACE space',
      'ALTER DATABASE app SET TABLESPACE pg_default',
      'DROP DATABASE app',
    ]) {
      await pair.sql('n1', statement);
      await untilReplayed(pair);
      expect(pair.attribute('n2', 'replication-db')).toBe('in-sync');
    }
    await pair.perform('n1 demote', 'n2 promote');
  });

  test('a copy that does not fit beside the old data replaces it', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.perform('n2 stop');
    await pair.untilAttribute('n2', 'db-data-status', /DISCONNECT/);
    await pair.sql('n1', "SELECT pg_drop_replication_slot('systole_standby')", 'CREATE TABLE orders AS SELECT 1');
    const fill = "SELECT pg_logical_emit_message(false, 'fill', ''), pg_switch_wal()";
    await pair.sql('n1', 'ALTER SYSTEM SET wal_keep_size = 0', 'SELECT pg_reload_conf()');
    // A reload is asynchronous, but the postmaster passes it to the checkpointer before it accepts another session.
    await pair.sql('n1', fill, fill, 'CHECKPOINT');
    pair.replaceCommand(
      'df',
      `[ $NODE = n1 ] && exec /bin/df "$@"; printf 'header\\ndisk 60000 43000 17000 72%% /\\n'`,
    );
    await pair.perform('n2 start');
    await pair.untilInSync('n2');
    expect(pair.log('n2')).toContain('deleting the old data first');
    expect(await pair.sql('n2', 'TABLE orders')).toBe('1');
    await pair.untilAttribute('n2', 'db-low-space', /^131072:\/var\/lib\/n2$/);
  });
});

describe('a cold start', options, () => {
  test.for([
    ['n1', 'n2'],
    ['n2', 'n1'],
  ] as const)('does not promote %s from a snapshot that is newer than the checkpoint', async ([restored, intact]) => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.sql('n1', 'CREATE TABLE orders (n int)');
    await snapshot(pair, restored);
    await pair.sql('n1', 'INSERT INTO orders VALUES (1)');
    await pair.act('n1', 'monitor');
    for (const node of nodes) await pair.crash(node);
    await rollBack(pair, restored);
    await pair.perform('n1 start', 'n2 start');
    expect((await pair.act(restored, 'promote')).stderr).toContain('lacks WAL that');
    await pair.perform(`${intact} promote`);
    expect(await pair.sql(intact, 'TABLE orders')).toBe('1');
    await pair.untilInSync(restored);
  });

  test.for(nodes)('promotes %s if both disks are intact', async (node) => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.sql(
      'n1',
      "SELECT pg_logical_emit_message(true, 'long', repeat('x', 2500000))",
      'SELECT pg_switch_wal()',
    );
    await pair.act('n1', 'monitor');
    for (const one of nodes) await pair.crash(one);
    await pair.perform('n1 start', 'n2 start', `${node} promote`);
    expect(pair.attribute(node === 'n1' ? 'n2' : 'n1', 'db-shared-wal')).toMatch(/^\d+:1:\d+$/);
  });
});

describe('with a restore_command', options, () => {
  const unsent = ['SET synchronous_commit = local', 'CREATE TABLE unsent AS SELECT generate_series(1, 2000)'];
  const restore = "restore_command = 'cp $WORK/archive/%f %p'";

  async function diverge(pair: LocalPair, file: string, before: string, after: string): Promise<void> {
    await pair.sh('n1', 'install -d -o postgres $WORK/archive');
    const archive = `"archive_mode = on" "archive_command = 'cp %p $WORK/archive/%f'"`;
    await pair.sh('n1', `printf '%s\\n' ${archive} >>$DATA/postgresql.conf; echo "${restore}" >>$DATA/${file}`);
    await pair.begin();
    const end = await pair.sql('n1', `SELECT FROM ${before}`, 'SELECT pg_current_wal_flush_lsn()');
    const hasReplayed = `SELECT pg_last_wal_replay_lsn() >= '${end}'`;
    await pair.monitorUntil('n2 has replayed', async () => (await pair.sql('n2', hasReplayed)) === 't');
    await pair.perform('n2 stop');
    await pair.sql('n1', ...unsent, after);
    await pair.crash('n1');
    await pair.perform('n2 start', 'n2 promote');
    const segment = await pair.sql(
      'n2',
      'CREATE TABLE later AS SELECT generate_series(1, 20000)',
      'SELECT pg_walfile_name(pg_switch_wal())',
    );
    await pair.monitorUntil('n2 has archived', async () => (await pair.sh('n2', 'ls $WORK/archive')).includes(segment));
  }

  async function expectRejoined(pair: LocalPair): Promise<void> {
    await pair.perform('n1 start');
    await pair.untilInSync('n1');
    expect(await pair.sql('n1', "SELECT count(*), to_regclass('unsent') FROM later")).toBe('20000|');
    expect(await pair.sql('n1', 'SHOW restore_command')).toContain('/archive/%f');
  }

  test.for([
    ['inside a segment', 'postgresql.conf', 'now()', 'SELECT'],
    ['at the end of a segment', 'postgresql.auto.conf', 'pg_switch_wal()', 'SELECT'],
    ['before a checkpoint', 'postgresql.auto.conf', 'now()', 'CHECKPOINT'],
  ] as const)('a former primary that has forked %s is rewound', async ([, file, before, after]) => {
    await using pair = await LocalPair.open();
    await diverge(pair, file, before, after);
    await expectRejoined(pair);
    expect(pair.log('n1')).toContain('rewinding to the timeline');
    expect(pair.log('n1')).not.toContain('copying the data');
  });

  test('a former primary that has already fetched the wrong timeline is copied', async () => {
    await using pair = await LocalPair.open();
    await diverge(pair, 'postgresql.conf', 'now()', 'CHECKPOINT');
    await pair.sh('n1', 'owner cp $WORK/archive/00000002.history $DATA/pg_wal');
    await expectRejoined(pair);
  });
});

describe('a running pair', options, () => {
  test('a planned stop disconnects a stalled replication client, and reports an abort', async () => {
    await using pair = await LocalPair.open();
    await pair.sh('n1', 'echo wal_level = logical >>$DATA/postgresql.conf');
    await pair.begin();
    await pair.sql('n1', "SELECT pg_create_logical_replication_slot('feed', 'test_decoding')");
    const client = await pair.sh(
      'n1',
      'setpriv --reuid postgres pg_recvlogical -d postgres -U postgres -S feed --start --no-loop -f - >/dev/null 2>&1 & echo $!',
    );
    const isActive = "SELECT active FROM pg_replication_slots WHERE slot_name = 'feed'";
    await pair.monitorUntil('the client streams', async () => (await pair.sql('n1', isActive)) === 't');
    await pair.sh('n1', `kill -STOP ${client}`);
    try {
      await pair.sql('n1', 'CREATE UNLOGGED TABLE sessions AS SELECT 1');
      await pair.restart();
    } finally {
      await pair.sh('n1', `kill -KILL ${client}`);
    }
    expect([await pair.sql('n1', 'TABLE sessions'), pair.attribute('n1', 'db-aborted-shutdown')]).toEqual(['1', '']);

    await pair.sh(
      'n1',
      `kill -STOP ${await pair.sql('n1', "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")}`,
    );
    expect(await pair.act('n1', 'demote', { CRM_meta_timeout: '8000' })).toMatchObject({ code: 0 });
    expect(pair.attribute('n1', 'db-aborted-shutdown')).toMatch(/^demote /);
  });

  test('a primary without free connections is degraded, and still supervises its standby', async () => {
    await using pair = await LocalPair.open();
    await pair.sh('n1', 'echo max_connections = 5 >>$DATA/postgresql.conf');
    await pair.begin();
    await pair.monitorUntil('all connections are in use', async () => {
      for (const _ of [1, 2, 3]) await pair.sqlInBackground('n1', 'SELECT pg_sleep(600)');
      return (await pair.sh('n1', 'owner psql -l >/dev/null 2>&1 || echo $?')) === '2';
    });
    expect(await pair.act('n1', 'monitor')).toMatchObject({
      code: 191,
      stderr: expect.stringContaining('max_connections'),
    });
    await pair.perform('n2 stop');
    await pair.untilAttribute('n2', 'db-data-status', /DISCONNECT/);
    await pair.perform('n2 start');
    await pair.untilInSync('n2');
  });

  test('a standby that has never admitted clients is broken, and fails them after a failover', async () => {
    await using pair = await LocalPair.open();
    const addRule = (node: Node, rule: string): Promise<string> =>
      pair.sh(node, `echo 'host ${rule} samenet scram-sha-256' >>$DATA/pg_hba.conf`);
    await addRule('n1', 'replication,postgres replicator');
    await pair.begin();
    await addRule('n1', 'all all');
    await pair.sql('n1', 'SELECT pg_reload_conf()');
    await pair.untilAttribute('n2', 'replication-db', /^broken.*pg_hba.conf rejects all clients/);
    await pair.crash('n1');
    await pair.perform('n2 promote');
    expect(await pair.act('n2', 'monitor')).toMatchObject({
      code: 191,
      stderr: expect.stringContaining('unavailable: pg_hba.conf rejects all clients'),
    });
    await addRule('n2', 'all all');
    await pair.sql('n2', 'SELECT pg_reload_conf()');
    await pair.monitorUntil('n2 admits clients', async () => (await pair.act('n2', 'monitor')).code === 8);
  });

  test('missing libraries and the settings of ALTER SYSTEM are published', async () => {
    await using pair = await LocalPair.open();
    await pair.standAlone(
      'n1',
      'CREATE DATABASE app',
      '\\connect app',
      'CREATE EXTENSION hstore',
      "UPDATE pg_proc SET probin = '$libdir/gone' WHERE proname = 'akeys'",
    );
    await pair.begin();
    await pair.sql(
      'n1',
      "ALTER SYSTEM SET archive_command = 'send --password secret'",
      'ALTER SYSTEM SET work_mem = 77',
    );
    await pair.sql('n2', "ALTER SYSTEM SET shared_preload_libraries = 'auto_explain', 'absent'");
    await pair.untilAttribute(
      'n1',
      'db-file-settings',
      /^\+archive_command=#\w{4} .* shared_buffers=8MB .*\+work_mem=77$/,
    );
    await pair.untilAttribute('n2', 'db-missing-libraries', /^absent gone$/);
  });
});
