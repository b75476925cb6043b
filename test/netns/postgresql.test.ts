/** `ocf:systole:pgsql` on real daemons and servers: no acknowledged row is lost, and redundancy returns without an operator. */
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sleep, until } from '../lab/command.ts';
import { needs, skipIf } from '../support/needs.ts';
import { data, noPair, PostgresqlPair } from './postgresql-pair.ts';
import { programs, wrapperConfiguration } from './postgresql.ts';

const timeout = 600_000;
const postmaster = `$(head -n 1 ${data}/postmaster.pid)`;

describe('the PostgreSQL pair', { ...skipIf(noPair), timeout }, () => {
  test('regains its standby after a switchover and after a power cut', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary: first, standby: second } = await pair.expectRedundancy();

    await pair.lab.systole(first, 'resource', 'move', 'database', second);
    await pair.expectRedundancy(second);
    expect(pair.lab.log.filter(({ event }) => event === 'resource.failed')).toEqual([]);

    await pair.lab.powerOff(second);
    await pair.expectRedundancy(first);
    expect(pair.lab.power.log.some(({ node }) => node === second)).toBe(true);
  });
});

describe('the PostgreSQL pair', { ...skipIf(noPair), timeout }, () => {
  test('restarts a killed server in place, tolerates a full one, and replaces a hung one', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    const startTime = (): Promise<string> => pair.sql(primary, 'SELECT pg_postmaster_start_time()');

    const before = await startTime();
    await pair.sh(primary, `kill -KILL ${postmaster}`);
    await until('the server has restarted', async () => ![before, ''].includes(await startTime()), timeout, 500);
    await pair.expectRedundancy(primary);

    // While every connection is taken, the primary must still notice that its standby is gone.
    const restarted = await startTime();
    const sleeper = `${programs}/psql -h /run/postgresql -U postgres -c 'SELECT pg_sleep(600)'`;
    await pair.sh(primary, `for i in $(seq 110); do ${sleeper} >/dev/null 2>&1 & done`);
    await until('all connections are taken', async () => (await startTime()) === '', timeout, 500);
    await pair.breakReplication(standby);
    await pair.sh(primary, `pkill -P ${postmaster} -f SELECT`);
    await pair.repairReplication(standby);
    await pair.expectRedundancy(primary);
    expect(await startTime()).toBe(restarted);

    await pair.sh(primary, `kill -STOP ${postmaster} $(pgrep -P ${postmaster})`);
    await pair.expectRedundancy(standby);
  });

  test('fails over to a standby whose configuration file has an error, and reports it', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    await pair.lab.systole(primary, 'configure', 'property', 'fencing-action=off');
    await pair.sh(standby, `echo typo >>${data}/postgresql.conf`);
    await pair.lab.powerOff(primary);
    await pair.expectNoLoss();
    await pair.untilPrints(standby, 'status full', /postgresql.conf or a file that it includes has an error/);
    expect(await pair.sql(standby, "SELECT source FROM pg_settings WHERE name = 'max_wal_size'")).toBe(
      'configuration file',
    );

    await pair.sh(standby, `sed -i 's/^typo$/work_mem = 5MB/' ${data}/postgresql.conf`);
    await until('the file is used', async () => (await pair.sql(standby, 'SHOW work_mem')) === '5MB', timeout, 500);
  });

  test('fails over to a standby that has lost one database, keeps the other copy, and repairs it on request', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    await pair.sql(primary, 'CREATE DATABASE other');
    const oid = await pair.sql(primary, "SELECT oid FROM pg_database WHERE datname = 'other'");
    const directory = `${data}/base/${oid}`;
    const loseDatabase = async (): Promise<void> => {
      const isTracked = `grep -q base/${oid}/ /var/lib/pgsql/systole-pgsql/databases`;
      // The standby may create a file in the directory while it is being removed.
      const remove = `mv ${directory} ${data}/lost; rm -r ${data}/lost`;
      await pair.sh(standby, `until ${isTracked}; do sleep 1; done; ${remove}`);
      await pair.untilReplication(standby, /broken.*lost the database files.*service rejoin/);
    };

    await loseDatabase();
    expect(await pair.lab.trySystole(primary, ['resource', 'move', 'database', standby])).toMatchObject({ code: 1 });
    expect(await pair.lab.systole(standby, '--force', 'postgresql', 'rejoin')).toContain('is the synchronous standby');
    await pair.expectRedundancy(primary);
    await pair.untilReplication(standby, /in-sync/);
    expect(await pair.lab.trySystole(primary, ['--force', 'postgresql', 'rejoin'])).toMatchObject({ code: 1 });

    await loseDatabase();
    await pair.lab.systole(primary, 'configure', 'property', 'fencing-action=off');
    await pair.lab.powerOff(primary);
    await pair.expectNoLoss();
    await pair.untilPrints(standby, 'status', /has lost files of tables/);
    await pair.cluster.boot(primary);
    await pair.untilReplication(primary, /in-sync|broken.*has lost files/);
    expect(await pair.sh(primary, `cat ${directory}/PG_VERSION`)).toContain('15');
  });

  test('reports an outage, and keeps its roles, while both servers reject all clients', async () => {
    await using pair = await PostgresqlPair.open();
    await pair.expectRedundancy();
    const editRules = (edit: string): Promise<unknown> =>
      Promise.all(
        pair.lab.nodes.map((node) => pair.sh(node, `sed -i '${edit}' ${data}/pg_hba.conf; kill -HUP ${postmaster}`)),
      );
    const promotions = (): number =>
      pair.lab.log.filter((line) => line.event === 'operation.done' && line['operation'] === 'promote').length;

    // The agent must have seen rules that admit clients.
    for (const node of pair.lab.nodes) {
      const flag = join(dirname(await pair.sql(node, 'SHOW config_file')), 'accepting');
      await pair.sh(node, `until [ -e ${flag} ]; do sleep 1; done`);
    }
    await editRules('1i host all all all reject');
    await pair.untilPrints('n1', 'status', /is failing requests[^]*Would not survive.*pg_hba.conf rejects all clients/);
    // The first server to notice may hand over to the other, which must then keep the role.
    await sleep(15_000);
    const before = promotions();
    await sleep(15_000);
    expect(before).toBeGreaterThan(0);
    expect(promotions()).toBe(before);

    await editRules('1d');
    await pair.expectRedundancy();
  });

  test('acknowledges nothing alone in a split brain that the standby wins, and rewinds the loser', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    await pair.lab.systole(primary, 'configure', 'property', 'priority-fencing-delay=0');
    // The standby needs long enough for the primary to miss it, and the primary needs longer still.
    const delays = `${primary}:15s;${standby}:120s`;
    await pair.lab.systole(primary, '--wait', 'resource', 'param', 'power', 'set', 'pcmk_delay_base', delays);
    await pair.lab.network.block(primary, standby);
    await pair.lab.network.block(standby, primary);
    await pair.cluster.runsOn('address', standby, primary);
    await pair.lab.network.unblock();
    await pair.expectRedundancy(standby);
    expect(await pair.serverLog(primary)).toContain('rewinding to the timeline');
    expect(await pair.serverLog(primary)).not.toContain('copying the data');
  });

  test('copies the data again if the WAL is gone, or if a rewind was interrupted', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    for (const setting of ['max_slot_wal_keep_size', 'wal_keep_size'])
      await pair.sql(primary, `ALTER SYSTEM SET ${setting} = '16MB'`);
    for (const node of [primary, standby]) await pair.sh(node, 'install -d -o postgres /var/lib/pgsql/space');
    await pair.sql(primary, "CREATE TABLESPACE space LOCATION '/var/lib/pgsql/space'");
    await pair.sql(primary, 'CREATE TABLE elsewhere TABLESPACE space AS SELECT 1');
    await pair.breakReplication(standby);
    await pair.untilReplication(standby, /broken.*cannot connect to the primary/);
    for (let segment = 0; segment < 6; segment++)
      await pair.sql(primary, "SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal(); CHECKPOINT");
    await pair.repairReplication(standby);
    await pair.expectRedundancy(primary);
    expect(await pair.serverLog(standby)).toContain('because it cannot continue from its position');

    await pair.lab.systole(primary, '--wait', 'node', 'standby', standby);
    await pair.sh(standby, `touch /var/lib/pgsql/systole-pgsql/rewinding; rm -r ${data}/base/*`);
    await pair.sh(standby, `mv ${data}/pg_wal /var/lib/pgsql/wal; ln -s /var/lib/pgsql/wal ${data}/pg_wal`);
    await pair.lab.systole(primary, 'node', 'online', standby);
    await pair.expectRedundancy(primary);
    await pair.lab.systole(primary, 'resource', 'move', 'database', standby);
    await pair.expectRedundancy(standby);
    expect(await pair.sql(standby, 'TABLE elsewhere')).toBe('1');
    expect(await pair.sh(standby, `readlink ${data}/pg_wal`)).toMatch(/^\/var\/lib\/pgsql\/wal\s*$/);
  });

  test('loses nothing if the primary is restored or rolled back, or the standby is promoted by hand', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary: first, standby: second } = await pair.expectRedundancy();
    const restore = async (node: string, more = ''): Promise<void> => {
      const backup = `${programs}/pg_basebackup -h 10.77.0.100 -U postgres -c fast -D /var/lib/pgsql/backup`;
      await pair.sh(
        node,
        `cd /; cp -a /var/lib/pgsql/systole-pgsql /var/lib/pgsql/saved; runuser -u postgres -- ${backup}`,
      );
      await pair.expectNoLoss();
      await pair.lab.systole(node, '--wait', 'resource', 'stop', 'database');
      await pair.sh(node, `find ${data} -mindepth 1 -delete; cp -a /var/lib/pgsql/backup/. ${data}; ${more}`);
      await pair.lab.systole(node, 'resource', 'start', 'database');
    };
    await restore(first);
    await pair.expectRedundancy(second);
    // A snapshot of the machine includes the agent's own record.
    await restore(second, 'cp -aT /var/lib/pgsql/saved /var/lib/pgsql/systole-pgsql');
    await pair.expectRedundancy(first);

    await pair.sql(second, 'SELECT pg_promote(false)');
    await pair.untilPrints(first, 'status full', /promoted outside the cluster/);
    await pair.expectRedundancy(first);
  });

  test('does not promote a standby that starts alone with an outdated CIB', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    await pair.lab.systole(primary, 'configure', 'property', 'fencing-action=off');
    await pair.lab.powerOff(standby);
    await pair.untilPrints(primary, 'service show database', new RegExp(`${standby} outdated`));
    await pair.expectNoLoss();
    await pair.lab.powerOff(primary);

    await pair.cluster.boot(standby);
    await pair.untilPrints(standby, 'status', /quorum proceed/);
    await pair.lab.systole(standby, '--force', 'quorum', 'proceed');
    await pair.untilReplication(standby, /has not been seen since this node started/);
    expect(await pair.sql(standby, 'SELECT pg_is_in_recovery()')).toBe('t');
  });

  test('promotes a stale standby only on request, and then keeps the data of the former primary', async () => {
    await using pair = await PostgresqlPair.open();
    const { primary, standby } = await pair.expectRedundancy();
    await pair.breakReplication(standby);
    await pair.sql(primary, 'CREATE TABLE only_here AS SELECT 1');
    await pair.lab.systole(standby, 'configure', 'property', 'fencing-action=off');
    await pair.lab.powerOff(primary);
    const isFenced = async (): Promise<boolean> =>
      !/Promoted|UNCLEAN/.test(await pair.lab.systole(standby, 'resource', 'status'));
    await pair.lab.until(`${primary} is fenced`, isFenced);
    await pair.repairReplication(standby);
    await pair.untilReplication(standby, /there is no primary.*service promote/);
    expect(await pair.sql(standby, 'SELECT pg_is_in_recovery()')).toBe('t');

    expect(await pair.lab.trySystole(standby, ['postgresql', 'rejoin'])).toMatchObject({ code: 1 });
    const unconfirmed = await pair.lab.trySystole(standby, ['postgresql', 'promote']);
    expect(unconfirmed.stderr).toMatch(/ends at \d{4}-.* will be lost/);
    await pair.lab.systole(standby, '--force', 'postgresql', 'promote');
    expect(await pair.sql(standby, 'SELECT pg_is_in_recovery()')).toBe('f');

    await pair.cluster.boot(primary);
    await pair.untilReplication(primary, /may have acknowledged transactions.*service rejoin/);
    expect(await pair.sql(primary, 'SELECT pg_is_in_recovery(), * FROM only_here')).toBe('t|1');
    expect(await pair.lab.systole(primary, '--force', 'postgresql', 'rejoin')).toContain('is the synchronous standby');
  });
});

const noWrapper = needs('/usr/lib/ocf/resource.d/heartbeat/pgsql').unmet;

describe('a pair with rep_mode', { ...skipIf(noPair, noWrapper), timeout }, () => {
  test('keeps its data when automatic rejoin is enabled', async () => {
    await using pair = await PostgresqlPair.open(wrapperConfiguration);
    const { primary: first } = await pair.expectRedundancy();
    expect((await pair.lab.trySystole(first, ['verify'])).stdout).toContain('systole postgresql setup');

    await pair.lab.systole(first, '--force', 'postgresql', 'setup');
    const { primary, standby } = await pair.expectRedundancy();
    expect((await pair.lab.trySystole(first, ['verify'])).stdout).not.toContain('rep_mode');
    await pair.lab.powerOff(primary);
    await pair.expectRedundancy(standby);
  });
});
