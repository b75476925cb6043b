/** `ocf:systole:pgsql` with real servers and a scripted cluster: what an administrator does loses no data and no files. */
import { describe, expect, test } from 'vitest';
import { until } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { LocalPair, type Node, nodes, programs } from './local-pair.ts';

const unmet = needs('root', 'unshare', 'setpriv', `${programs}/postgres`).unmet;
const options = { ...skipIf(unmet), timeout: 400_000 };

const configure = (pair: LocalPair, node: Node, line: string): Promise<string> =>
  pair.sh(node, `echo "${line}" >>$DATA/postgresql.conf`);

const shows = (pair: LocalPair, node: Node, name: string, value: string): Promise<void> =>
  pair.monitorUntil(`${name} is ${value}`, async () => (await pair.sql(node, `SHOW ${name}`).catch(String)) === value);

const archiving = ['archive_mode = on', "archive_command = 'cp %p $WORK/archive/%f'"];

describe('two standbys', options, () => {
  const isAsynchronous = (trio: LocalPair, node: Node): Promise<void> =>
    trio.untilAttribute(node, 'replication-db', /^asynchronous/);
  const slots = (trio: LocalPair, node: Node): Promise<string> =>
    trio.sql(
      node,
      "SELECT string_agg(regexp_replace(slot_name, '_\\d+$', ''), ' ' ORDER BY slot_name) FROM pg_replication_slots",
    );

  test('a pair gains one that is ahead after a failover, takes over, and becomes a pair again', async () => {
    await using trio = await LocalPair.open(['n1', 'n2', 'n3']);
    trio.parameters['node_list'] = 'n1 n2';
    await trio.begin();
    trio.parameters['node_list'] = 'n1 n2 n3';
    await trio.perform('n1 reload-agent', 'n2 reload-agent');
    await trio.untilInSync('n2');
    await trio.perform('n3 start');
    await isAsynchronous(trio, 'n3');
    await trio.sql('n1', 'CREATE TABLE orders AS SELECT 1');
    await trio.monitorUntil(
      'each has a slot',
      async () => (await slots(trio, 'n1')) === 'systole_standby_n2 systole_standby_n3',
    );

    await trio.perform('n2 stop');
    await trio.sql('n1', 'SET synchronous_commit = local', 'INSERT INTO orders VALUES (2)');
    await until('n3 is ahead', async () => (await trio.sql('n3', 'SELECT count(*) FROM orders')) === '2');
    await trio.crash('n1');
    expect((await trio.act('n3', 'promote')).stderr).toContain('it may lack acknowledged transactions');
    await trio.perform('n2 start', 'n2 promote');
    await trio.sql('n2', 'INSERT INTO orders VALUES (3)');
    await trio.untilInSync('n3');
    expect(trio.log('n3')).toMatch(/kept the WAL that n2 lacks[^]*rewinding to the timeline of n2/);
    expect(trio.log('n3')).not.toContain('pg_rewind failed');
    await trio.perform('n1 start');
    await isAsynchronous(trio, 'n1');

    const switchover = { CRM_meta_notify_demote_uname: 'n2', CRM_meta_notify_promote_uname: 'n1' };
    await trio.act('n2', 'notify', { ...switchover, CRM_meta_notify_type: 'pre', CRM_meta_notify_operation: 'demote' });
    await trio.sql('n2', 'INSERT INTO orders VALUES (4)');
    await trio.act('n2', 'demote', switchover);
    await trio.perform('n1 promote');
    expect(await trio.sql('n1', 'TABLE orders')).toBe('1\n3\n4');
    const reports = (): string =>
      (['n2', 'n3'] as const)
        .map((node) => trio.attribute(node, 'replication-db'))
        .toSorted()
        .join();
    await trio.monitorUntil('both standbys work', () => reports() === 'asynchronous,in-sync');

    const [lost, left] =
      trio.attribute('n2', 'replication-db') === 'in-sync' ? (['n2', 'n3'] as const) : (['n3', 'n2'] as const);
    await trio.crash(lost);
    await trio.untilInSync(left);
    expect(await trio.sql('n1', 'INSERT INTO orders VALUES (5)', 'SHOW synchronous_standby_names')).toBe(`"${left}"`);
    trio.parameters['node_list'] = `n1 ${left}`;
    await trio.perform('n1 reload-agent', `${left} reload-agent`);
    await trio.monitorUntil('one slot is left', async () => (await slots(trio, 'n1')) === 'systole_standby');
    await trio.untilInSync(left);
    expect([await trio.sql(left, 'TABLE orders'), await slots(trio, left)]).toEqual(['1\n3\n4\n5', '']);
  });
});

describe('settings', options, () => {
  test("the defaults of other sessions do not affect the agent's", async () => {
    await using pair = await LocalPair.open();
    await pair.standAlone('n1', 'CREATE ROLE auditor', 'ALTER ROLE postgres IN DATABASE postgres SET role = auditor');
    const lines = [
      'default_transaction_isolation = serializable',
      'default_transaction_read_only = on',
      'standard_conforming_strings = off',
      'idle_session_timeout = 1ms',
      'statement_timeout = 1ms',
    ];
    for (const line of lines) await configure(pair, 'n1', line);
    await pair.begin();
    await pair.crash('n1');
    await pair.perform('n2 promote', 'n1 start');
    await pair.untilInSync('n1');
    expect(pair.log('n1')).not.toContain('copying the data');
    const monitors = [await pair.act('n1', 'monitor'), await pair.act('n2', 'monitor')];
    expect(monitors.map(({ code }) => code)).toEqual([0, 8]);
  });

  test('a restart keeps unlogged tables, and raises and lowers the limits on both nodes', async () => {
    await using pair = await LocalPair.open();
    await pair.standAlone(
      'n1',
      'CREATE UNLOGGED TABLE cache AS SELECT 1',
      "ALTER SYSTEM SET recovery_target_name = 'old'",
    );
    await pair.begin();
    await pair.sql('n1', 'ALTER SYSTEM SET max_connections = 150', "ALTER SYSTEM SET shared_buffers = '9MB'");
    await pair.untilAttribute('n1', 'db-pending-restart', /^max_connections shared_buffers$/);
    expect(pair.attribute('n1', 'db-settings')).toContain('max_connections=150 max_locks_per_transaction=64');
    await pair.restart();
    await shows(pair, 'n2', 'max_connections', '150');

    await pair.sql('n1', 'ALTER SYSTEM RESET max_connections');
    for (const node of nodes) await configure(pair, node, 'max_connections = 50');
    await pair.restart();
    for (const node of nodes) await shows(pair, node, 'max_connections', '50');
    await pair.untilInSync('n2');
    await pair.untilAttribute('n2', 'db-settings', /max_connections=50 /);
    expect(await pair.sql('n1', 'TABLE cache')).toBe('1');
    const leftovers = nodes.flatMap((node) =>
      ['db-pending-restart', 'db-kept'].map((name) => pair.attribute(node, name)),
    );
    expect(leftovers.join('')).toBe('');
  });

  test('a primary that cannot restart leaves its standby current', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await configure(pair, 'n1', "shared_preload_libraries = 'missing'");
    await pair.perform('n1 demote', 'n1 stop', 'n1 start');
    expect((await pair.act('n1', 'promote')).stderr).toMatch(/the server did not start: .*missing/);
    await pair.perform('n1 demote', 'n1 stop');
    expect((await pair.act('n1', 'start')).code).toBe(1);
    await pair.perform('n2 promote');
  });

  test('stricter rules are no fault, but rejecting every client is', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    const monitorWith = async (...rules: readonly string[]): Promise<number | null> => {
      const lines = ['local all all trust', 'local replication all trust', ...rules].join('\\n');
      await pair.sh('n1', `printf '${lines}\\n' >$DATA/pg_hba.conf`);
      await pair.sql('n1', 'SELECT pg_reload_conf(), pg_sleep(0.5)');
      return (await pair.act('n1', 'monitor')).code;
    };
    const application = 'host app app 192.0.2.0/24 scram-sha-256';
    expect(await monitorWith('host all all all scram-sha-256')).toBe(8);
    expect(await monitorWith('hostnossl all all all reject', application, 'host all all all reject')).toBe(8);
    expect(await monitorWith('host all all 192.0.2.7/32 reject', 'host all all ::/0 reject', application)).toBe(8);
    expect(await monitorWith('host all all all reject', application)).toBe(191);
    expect(await monitorWith(application)).toBe(8);
    expect(await monitorWith('host all all 192.0.0.0/16 reject', application)).toBe(191);
  });

  test('with strict_sync, commits wait until the parameter is removed', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    pair.parameters['strict_sync'] = 'true';
    await pair.perform('n1 reload-agent', 'n1 demote', 'n1 stop', 'n2 promote');
    await pair.sqlInBackground('n2', 'CREATE TABLE orders ()');
    const isWaiting = async (): Promise<boolean> =>
      (await pair.sql('n2', "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")) === '1';
    await pair.monitorUntil('the commit waits', isWaiting);
    expect((await pair.act('n2', 'monitor')).stderr).toContain('unavailable: commits are waiting for n1');
    expect(await isWaiting()).toBe(true);
    pair.parameters['strict_sync'] = 'false';
    await pair.perform('n2 reload-agent');
    await pair.monitorUntil('the commit completes', async () => !(await isWaiting()));
  });
});

describe('replay', options, () => {
  test('a standby that has missed commits reports it as soon as it starts or rejoins the cluster', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.perform('n2 stop');
    await pair.untilAttribute('n2', 'db-data-status', /DISCONNECT/);
    await pair.sh('n2', 'attrd_updater -n replication-db -D');
    await pair.perform('n2 start');
    expect(pair.attribute('n2', 'replication-db')).toMatch(/^catching-up/);

    await pair.sh('n2', 'attrd_updater -n replication-db -D');
    await pair.act('n2', 'monitor', { CRM_meta_interval: '0' });
    expect(pair.attribute('n2', 'replication-db')).toMatch(/^catching-up/);
    await pair.untilInSync('n2');
  });

  test('a paused or blocked standby is not in sync, and its promotion replays everything', async () => {
    await using pair = await LocalPair.open();
    await pair.standAlone('n1', 'CREATE TABLE orders (n int)', 'ALTER SYSTEM SET max_standby_streaming_delay = -1');
    await pair.begin();
    await pair.sqlInBackground('n2', 'SELECT pg_sleep(600), count(*) FROM orders');
    await pair.monitorUntil(
      'the query runs',
      async () => (await pair.sql('n2', "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'")) === '1',
    );
    await pair.sql('n1', 'TRUNCATE orders', 'INSERT INTO orders VALUES (1)');
    await pair.untilAttribute('n2', 'replication-db', /^catching-up lag=\d+B: WAL replay is waiting for a query/);
    await pair.sql('n2', 'SELECT pg_wal_replay_pause()');
    await pair.untilAttribute('n2', 'replication-db', /^broken lag=\d+B: WAL replay is paused/);
    await pair.perform('n1 demote', 'n2 promote');
    expect(await pair.sql('n2', 'TABLE orders')).toBe('1');
    await pair.untilInSync('n1');
  });

  test('a standby that cannot replay what it has received is not promoted', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.sql('n2', 'SELECT pg_wal_replay_pause(), pg_sleep(1)');
    await pair.sql('n1', 'CREATE TABLE orders AS SELECT generate_series(1, 30000)');
    const damaged = await pair.sql('n1', 'SELECT pg_walfile_name(pg_current_wal_lsn())');
    await pair.sql('n1', 'SELECT pg_switch_wal()', 'INSERT INTO orders VALUES (0)');
    await pair.crash('n1');
    await pair.sh('n2', `dd if=/dev/zero of=$DATA/pg_wal/${damaged} bs=1M count=1 conv=notrunc`);
    expect((await pair.act('n2', 'promote')).stderr).toMatch(/cannot replay the last \d+ bytes/);
    expect(nodes.map((node) => pair.attribute(node, 'db-data-status'))).toEqual(['LATEST', 'DISCONNECT']);
  });

  test('a recovery target applies to the restore only, and rejoin keeps the later data', async () => {
    await using pair = await LocalPair.open();
    await pair.sh('n1', 'install -d -o postgres $WORK/archive');
    for (const line of archiving) await configure(pair, 'n1', line);
    await pair.begin();
    await pair.sh('n1', 'owner pg_basebackup -c fast -D /var/lib/backup');
    await pair.sql('n1', 'CREATE TABLE orders AS SELECT 1 AS n', "SELECT pg_create_restore_point('before')");
    await pair.sql('n1', 'ALTER TABLE orders RENAME TO mistake');
    await pair.perform('n1 demote', 'n1 stop', 'n2 stop');
    await pair.sh(
      'n1',
      `rm -r $DATA; mv /var/lib/backup $DATA; owner touch $DATA/recovery.signal
      printf '%s\\n' "restore_command = 'cp $WORK/archive/%f %p'" "recovery_target_name = 'before'" \
        "recovery_target_action = 'promote'" "recovery_min_apply_delay = '1h'" >>$DATA/postgresql.auto.conf`,
    );
    await pair.perform('n1 start');
    await pair.untilAttribute('n1', 'replication-db', /there is no primary.*was replaced outside the cluster/);
    pair.setStatus('n1', 'FORCED');
    pair.setStatus('n2', 'REJOIN');
    await pair.begin();
    await pair.sql('n1', 'INSERT INTO orders VALUES (2)');
    await pair.crash('n1');
    await pair.perform('n2 promote', 'n1 start');
    expect(await pair.sql('n2', 'SELECT sum(n) FROM orders')).toBe('3');
    await pair.untilInSync('n1');

    await pair.untilAttribute('n2', 'db-kept', /^\d+:\/var\/lib\/n2.kept$/);
    const readKept = `cd /var/lib/n2.kept/data-*; rm standby.signal; echo 'TABLE mistake' | owner postgres --single -D . postgres`;
    expect(await pair.sh('n2', readKept)).toContain('n = "1"');
    await pair.sh('n2', 'rm -r /var/lib/n2.kept');
    await pair.untilAttribute('n2', 'db-kept', /^$/);
  });
});

describe('replacing data', options, () => {
  test('a copy and a rewind leave foreign files alone, and keep the commits that they discard', async () => {
    await using pair = await LocalPair.open();
    const foreign = (node: Node): string =>
      ['$DATA/dump', '$DATA/pg_wal/dump', '/var/lib/space/dump', '/var/lib/space/PG_14_1/1']
        .map((path) => `${path}-${node}`)
        .join(' ');
    for (const node of nodes)
      await pair.sh(node, `owner mkdir -p /var/lib/space/PG_14_1; owner touch ${foreign(node)}`);
    await pair.sh('n1', 'owner mkdir $DATA/nested; ln -s n1 /var/lib/n2');
    await pair.sh(
      'n2',
      'owner mv $DATA/pg_wal /var/lib/wal; owner ln -s /var/lib/wal $DATA/pg_wal; ln -s n2 /var/lib/n1',
    );
    await pair.standAlone(
      'n1',
      "CREATE TABLESPACE space LOCATION '/var/lib/space'",
      "CREATE TABLESPACE nested LOCATION '/var/lib/n1/nested'",
      'CREATE TABLE one TABLESPACE space AS SELECT 1',
      'CREATE TABLE two TABLESPACE nested AS SELECT 2',
    );
    await pair.begin();
    await pair.sh('n1', 'mkdir -m 700 $DATA/lost+found');
    await pair.failOverWithLostCommit();
    await pair.perform('n1 start');
    await pair.untilInSync('n1');
    expect(pair.log('n1')).toContain('rewinding to the timeline');
    expect(pair.log('n1')).not.toContain('copying the data');
    const expectIntact = async (): Promise<void> => {
      for (const node of nodes) {
        expect(await pair.sql(node, 'SELECT * FROM one a (a), two b (b)')).toBe('1|2');
        expect(await pair.sh(node, `ls ${foreign(node)} >/dev/null; find /var/lib -name '.systole-*'`)).toBe('');
      }
    };
    await expectIntact();
    const listCommits = '$(grep -h pg_waldump /var/lib/n1.kept/wal-*/README) 2>&1 || :';
    expect(await pair.sh('n1', listCommits)).toContain('desc: COMMIT');

    // pg_basebackup must be able to read everything on the primary.
    await pair.sh('n1', 'rmdir $DATA/lost+found');
    await pair.perform('n2 demote', 'n2 stop', 'n1 promote');
    pair.setStatus('n2', 'REJOIN');
    await pair.perform('n2 start');
    await pair.untilInSync('n2');
    await expectIntact();
    expect(pair.log('n2')).not.toContain('systole: kept');
  });

  test('a copy is refused if a tablespace location has the files of another cluster', async () => {
    await using pair = await LocalPair.open();
    for (const node of nodes) await pair.sh(node, 'owner mkdir /var/lib/space');
    await pair.standAlone('n1', "CREATE TABLESPACE space LOCATION '/var/lib/space'");
    const versionDirectory = await pair.sh('n1', 'ls /var/lib/space');
    await pair.sh('n2', `owner mkdir -p /var/lib/space/${versionDirectory}/5`);
    await pair.perform('n1 start', 'n2 start', 'n1 promote');
    await pair.untilAttribute(
      'n2',
      'replication-db',
      new RegExp(`^broken.*${versionDirectory} may belong to another database cluster`),
    );
  });

  test('a former primary is not rewound if the new one lacks a commit that it had confirmed', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.perform('n2 stop');
    await pair.sh('n2', 'cp -a /var/lib/pgsql $DATA $(mktemp -d /var/lib/snapshot.XXX)');
    await pair.perform('n2 start');
    await pair.untilInSync('n2');
    await pair.sql('n1', 'CREATE TABLE orders AS SELECT 1');
    await pair.act('n1', 'monitor');
    await pair.crash('n1');
    await pair.perform('n2 stop');
    await pair.sh('n2', 'rm -r /var/lib/pgsql $DATA; mv /var/lib/snapshot.*/* /var/lib');
    await pair.perform('n2 start', 'n2 promote', 'n1 start');
    await pair.untilAttribute(
      'n1',
      'replication-db',
      /^broken: n1 has acknowledged transactions after .* that n2 lacks/,
    );
    expect(await pair.sql('n1', 'TABLE orders')).toBe('1');
  });

  test('without room to keep its WAL, a former primary waits, and a failed swap reports its cause', async () => {
    await using pair = await LocalPair.open();
    await pair.begin();
    await pair.failOverWithLostCommit();
    pair.replaceCommand('df', "printf 'header\\ndisk 1000000 900000 100000 90%% /\\n'");
    await pair.perform('n1 start');
    await pair.untilAttribute('n1', 'replication-db', /^broken: .*too little free disk space to keep them/);
    expect(await pair.sql('n1', 'TABLE in_flight')).toBe('1');

    pair.replaceCommand('chmod', 'case $1 in u=*) echo "chmod: I/O error" >&2; exit 1 ;; esac; exec /bin/chmod "$@"');
    pair.setStatus('n1', 'REJOIN');
    await pair.untilAttribute('n1', 'replication-db', /^broken: cannot put the new copy in place: chmod: I\/O error/);
    await pair.sh('n1', 'rm $WORK/bin/chmod');
    await pair.untilInSync('n1');
    expect(pair.log('n1')).not.toContain('systole: kept');
  });

  test('a failing archive is reported, and a former primary archives its WAL later', async () => {
    await using pair = await LocalPair.open();
    for (const line of archiving) await configure(pair, 'n1', line);
    await configure(pair, 'n1', 'wal_level = logical');
    await pair.begin();
    await pair.sql('n1', "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')");
    const segment = await pair.sql('n1', 'CREATE TABLE orders ()', 'SELECT pg_walfile_name(pg_switch_wal())');
    await pair.untilAttribute('n1', 'db-archive-failing', /WAL files are waiting/);
    await pair.untilAttribute('n1', 'db-logical-slots', /^feed$/);
    await pair.failOverWithLostCommit();
    await pair.perform('n1 start');
    await pair.untilInSync('n1');
    await pair.untilAttribute('n1', 'db-archive-failing', /WAL files are waiting/);
    await pair.sh('n1', 'install -d -o postgres $WORK/archive');
    await pair.untilAttribute('n1', 'db-archive-failing', /^$/);
    expect(await pair.sh('n1', 'ls $WORK/archive')).toContain(segment);
  });
});
