/** The actions of `ocf:systole:pgsql` obey the rules in its design note. The tools are stand-ins. */
import { describe, expect, test } from 'vitest';
import { inOrder, Machine, segment, type State } from './machine.ts';

const sync = 'STREAMING|SYNC';
const waitsForStandby = /^synchronous_standby_names = '"n2"'$/mu;
const statusOf = (machine: Machine, node: string): string => machine.attribute(node, 'db-data-status');

function standby(state: State = {}): Machine {
  const machine = new Machine(sync, 'LATEST');
  machine.write('data/standby.signal', '');
  machine.write('markers/following', '');
  machine.set(state);
  return machine;
}

/** A running primary that waits for its standby. */
function primary(machine = new Machine('LATEST', sync)): Machine {
  machine.withServer().remove('data/standby.signal');
  machine.write('run/pgsql-db/promoted', '');
  return machine;
}

function expectRefused(machine: Machine, cause: string): void {
  const peer = statusOf(machine, 'n2');
  const { code, stderr, calls } = machine.act('promote');
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining(cause) });
  expect([calls.includes('pg_ctl promote'), statusOf(machine, 'n2')]).toEqual([false, peer]);
}

describe('the primary', () => {
  const gone = { stream: '- - - - -' };

  test('excludes a lost standby, and records a sole copy, before commits stop waiting', () => {
    const machine = primary();
    machine.set(gone);
    expect(machine.act('monitor').calls).toMatch(
      inOrder('set n2 db-data-status DISCONNECT', 'sync -d markers/sole', 'kill -HUP'),
    );
    expect(machine.settings).not.toMatch(waitsForStandby);
  });

  test.for([{ peer_unclean: 'true' }, { failing: 'set n2*' }, { failing: 'sync*sole*' }])(
    'keeps waiting with %o',
    (state) => {
      const machine = primary();
      machine.set({ ...gone, ...state });
      expect(machine.act('monitor').code).toBe(191);
      expect(machine.settings).toMatch(waitsForStandby);
    },
  );

  test('gives a standby a second to reconnect before it is excluded', () => {
    const machine = primary();
    machine.set(gone);
    machine.act('monitor');
    expect(machine.seconds).toBeGreaterThanOrEqual(1);
  });

  test('admits a standby only when it has flushed everything before the barrier', () => {
    const machine = primary(new Machine('LATEST', 'DISCONNECT'));
    machine.write('run/pgsql-db/barrier.out', '0/1000500\n');
    machine.act('monitor');
    expect(statusOf(machine, 'n2')).toBe('DISCONNECT');
    machine.set({ stream: '103 streaming sync 0/1000500 2' });
    machine.act('monitor');
    expect(statusOf(machine, 'n2')).toBe(sync);
  });

  test.for([
    [{ refusal: 'tut mir leid, schon zu viele Verbindungen' }, 191, 'max_connections'],
    [{ refusal: 'konnte neuen Prozess nicht starten', readiness: '2' }, 191, 'refuses connections'],
    [{ refusal: 'No such file. Is the server running locally?', readiness: '2' }, 9, 'No such file'],
    [{ refusal: 'the database system is in recovery mode', readiness: '1' }, 191, 'in recovery'],
    [{ free: '100' }, 191, 'is full'],
    [{ refusal: 'timeout-frozen' }, 9, 'does not respond'],
  ] as const)('with %o, a lasting condition gives %i', ([state, code, cause]) => {
    const machine = primary();
    machine.set(state);
    machine.act('monitor');
    machine.wait(20);
    expect(machine.act('monitor')).toMatchObject({ code, stderr: expect.stringContaining(cause) });
  });

  test('is not hung while a lock blocks the monitor', () => {
    const machine = primary();
    machine.set({ refusal: 'timeout' });
    machine.addProcess(104, 'postgres postgres [local] startup waiting');
    expect(machine.act('monitor')).toMatchObject({ code: 191, stderr: expect.stringContaining('lock') });
  });

  test('is not hung while its recovery ends with a long checkpoint', () => {
    const machine = primary();
    machine.set({ refusal: 'the database system is in recovery mode', readiness: '1' });
    machine.addProcess(104, 'startup');
    machine.addProcess(105, 'checkpointer performing end-of-recovery checkpoint');
    const monitorLater = (switches: number): number | null => {
      machine.wait(70);
      machine.write('proc/105/status', `voluntary_ctxt_switches: ${switches}\n`);
      return machine.act('monitor').code;
    };
    expect([1, 2, 2].map((switches) => monitorLater(switches))).toEqual([191, 191, 9]);
  });

  test('publishes the files that it has lost, once the check has succeeded', () => {
    const machine = primary();
    machine.setAttribute('n1', 'db-lost-files', 'checking');
    machine.set({ lost_here: 'base/5/16390', failing: 'psql lost-files' });
    machine.act('report');
    expect(machine.attribute('n1', 'db-lost-files')).toBe('checking');
    machine.set({ failing: 'nothing' });
    machine.wait(60);
    machine.act('report');
    expect(machine.attribute('n1', 'db-lost-files')).toBe('base/5/16390');
  });
});

describe('a planned stop', () => {
  test.for([
    [100, 'none', false],
    [500, 'demote 2025-06-01', true],
  ] as const)('with a checkpoint of %i s and a timeout of 120 s, reports %s', ([seconds, report, isAborted]) => {
    const machine = primary();
    machine.addProcess(101, 'checkpointer performing shutdown checkpoint');
    machine.set({ exits_at: String(1000 + seconds), tick: '10' });
    const { code, calls } = machine.act('demote', { CRM_meta_timeout: '120000' });
    expect([code, calls.includes('kill -QUIT'), machine.attribute('n1', 'db-aborted-shutdown')]).toEqual([
      0,
      isAborted,
      report,
    ]);
    expect(machine.seconds).toBeLessThan(120);
  });

  test('disconnects a replication client that holds it up, but not the standby', () => {
    const machine = primary();
    machine.act('monitor');
    for (const pid of [102, 103]) machine.addProcess(pid, 'walsender');
    expect(machine.act('stop').calls.match(/^kill .*/gmu)).toEqual(['kill -INT 100', 'kill -TERM 102']);
  });
});

describe('a promotion', () => {
  test('begins with a standby, and excludes the other node before it ends recovery', () => {
    const machine = new Machine('LATEST', sync);
    expect(machine.act('start').calls).toMatch(inOrder('touch data/standby.signal', 'pg_ctl start'));
    const { code, calls } = machine.act('promote');
    expect(calls).toMatch(inOrder('set n2 db-data-status DISCONNECT', 'sync -d markers/sole', 'pg_ctl promote'));
    expect([code, machine.attribute('n1', 'db-lost-files')]).toEqual([0, 'checking']);
  });

  test.for([
    [{ replay: '16777984 16778240 idle' }, 'cannot replay the last 256 bytes'],
    [{ members: 'n1' }, 'n2 has not been seen'],
    [{ peer_unclean: 'true', tick: '20' }, 'cannot confirm that n2 will not be promoted'],
    [{ failing: 'set n2*', tick: '20' }, 'cannot confirm that n2 will not be promoted'],
  ] as const)('is refused with %o', ([state, cause]) => {
    expectRefused(standby(state).withServer(), cause);
  });

  test('is refused after an override of quorum', () => {
    const machine = standby().withServer();
    machine.write('run/quorum-overridden', '');
    machine.setAttribute('n2', 'master-db', 'none');
    expectRefused(machine, 'quorum was overridden');
  });

  test('is refused if the control file is older than the record', () => {
    const machine = standby();
    machine.link('markers/record', '1:33554432');
    expectRefused(machine.perform('start'), 'was replaced outside the cluster');
  });

  test.for([false, true])('a recovery target is kept only for a restore: %s', (isRestore) => {
    const machine = new Machine('LATEST', sync);
    machine.write('data/postgresql.auto.conf', "recovery_target_name = 'before'\n");
    if (isRestore) for (const file of ['recovery.signal', 'backup_label']) machine.write(`data/${file}`, '');
    expect(machine.perform('start').read('data/postgresql.auto.conf')?.includes('before')).toBe(isRestore);
  });
});

describe('a cold start', () => {
  const [first, second, later] = [0x1_00_01_00, 0x1_00_03_00, 0x1_00_04_00];

  test('a standby publishes its last record, and a primary the last one that was confirmed', () => {
    const last = new Machine('LATEST', sync);
    last.link('markers/confirmed', String(second + 8));
    const published = [standby(), last].map((one) => one.perform('start').attribute('n1', 'db-shared-wal'));
    expect(published).toEqual([`1:1:${second}`, `1:1:${first}`]);
  });

  test.for([
    [`1:1:${later}`, 'none'],
    ['none', '1000'],
  ] as const)('if the other node has published %s, the start gives the score %s', ([value, score]) => {
    const machine = new Machine('LATEST', sync);
    machine.set({ tick: '5' });
    machine.setAttribute('n2', 'master-db', 'none');
    machine.setAttribute('n2', 'db-shared-wal', value);
    expect(machine.perform('start').attribute('n1', 'master-db')).toBe(score);
  });

  test('a running standby publishes it again before the other node is promoted', () => {
    const machine = standby().withServer();
    machine.writeWal('0/1000400 COMMIT');
    machine.act('notify', {
      CRM_meta_notify_type: 'pre',
      CRM_meta_notify_operation: 'promote',
      CRM_meta_notify_promote_uname: 'n2',
    });
    expect(machine.attribute('n1', 'db-shared-wal')).toBe(`1:1:${later}`);
  });

  test.for([
    ['LATEST', sync, 'db-shared-wal', `1:1:${later}`],
    ['LATEST', sync, 'db-shared-wal', `1:2:${first}`],
    ['LATEST', sync, 'db-checkpoint', `${first}`],
    [sync, 'LATEST', 'db-shared-wal', `1:1:${later}`],
  ] as const)('%s gives way if %s has the %s %s', ([own, peer, name, value]) => {
    const machine = new Machine(own, peer).withServer();
    machine.setAttribute('n2', name, value);
    expectRefused(machine, 'lacks WAL that n2 has');
    expect(statusOf(machine, 'n1')).toBe('DISCONNECT');
  });

  test.for([
    [`1:1:${second}`, 'nothing'],
    [`2:1:${later}`, 'nothing'],
    [`1:1:${later}`, 'pg_waldump*'],
  ] as const)('the last primary is promoted if the other node has %s, and %s fails', ([value, failing]) => {
    const machine = new Machine('LATEST', sync).withServer();
    machine.setAttribute('n2', 'db-shared-wal', value);
    machine.set({ failing });
    expect(machine.act('promote').code).toBe(0);
  });
});

describe('directories', () => {
  const disks = { tablespace: 'ssd', WAL: 'wal', data: 'data' } as const;

  /** Each directory is on its own disk. */
  function spread(machine: Machine): Machine {
    machine.write('ssd/PG_15_1/5/16390', 'rows');
    machine.link('data/pg_tblspc/16389', machine.path('ssd'));
    machine.move('data/pg_wal', 'wal');
    machine.link('data/pg_wal', machine.path('wal'));
    machine.set({ mounts: 'ssd wal data' });
    return machine;
  }

  function unmount(machine: Machine, disk: string): void {
    machine.move(disk, 'device');
    machine.mkdir(disk);
    machine.set({ mounts: 'ssd wal data'.replace(disk, '') });
  }

  function mount(machine: Machine, disk: string): void {
    machine.move('device', disk);
    machine.set({ mounts: 'ssd wal data' });
  }

  test.for(Object.entries(disks))(
    'without the %s disk, nothing starts or is copied until it is mounted',
    ([, disk]) => {
      const machine = spread(standby()).perform('start', 'stop');
      unmount(machine, disk);
      expect(machine.act('start').calls + machine.act('follow').calls).not.toMatch(
        /pg_ctl|pg_basebackup|master-db \d/u,
      );
      expect(machine.report).toContain(`broken: ${machine.path(disk)} is not mounted`);
      mount(machine, disk);
      expect(machine.act('promote').code).toBe(0);
    },
  );

  test('an empty data directory that /etc/fstab lists is not filled with a copy', () => {
    const machine = standby({ fstab: 'data' });
    unmount(machine, 'data');
    expect(machine.perform('start').act('follow').calls).not.toContain('pg_basebackup');
    expect(machine.report).toContain('is not mounted');
  });

  test.for([disks.tablespace, disks.WAL])('an older snapshot of "%s" is not promoted', (disk) => {
    const machine = spread(standby()).perform('start');
    machine.copy(disk, 'snapshot');
    machine.setControl('last_checkpoint=0/1000100');
    machine.act('report');
    machine.remove('proc/100');
    machine.move('snapshot', disk);
    expectRefused(machine.perform('start'), 'is not the one that the server last used');
  });

  /** Takes a snapshot of the WAL disk, and lets a monitor see one more acknowledged commit, without a checkpoint. */
  function commitAfterSnapshot(machine: Machine): Machine {
    machine.act('monitor');
    machine.copy('wal', 'snapshot');
    machine.writeWal('0/1000028 CHECKPOINT', '0/1000100 COMMIT', '0/1000300 COMMIT', '0/1000400 COMMIT');
    machine.set({ replay: '16778496 16778496 idle', stream: '103 streaming sync 0/1000500 2' });
    machine.act('monitor');
    machine.remove('proc/100');
    return machine;
  }

  test.for([
    ['standby', () => spread(standby()).perform('start')],
    ['primary', () => primary(spread(new Machine('LATEST', sync)).perform('start'))],
  ] as const)('a %s whose WAL disk is rolled back by less than a checkpoint is not promoted', ([, arrange]) => {
    const machine = commitAfterSnapshot(arrange());
    machine.move('snapshot', 'wal');
    machine.set({ replay: '16778240 16778240 idle' });
    machine.perform('start').act('monitor');
    expect(machine.perform('stop', 'start').attribute('n1', 'master-db')).toBe('none');
    expectRefused(machine, 'its WAL lacks acknowledged transactions');
  });

  test.for(['is intact', 'was removed after a checkpoint'])(
    'after a power cut, a standby is promoted if its WAL %s',
    (state) => {
      const machine = commitAfterSnapshot(spread(standby()).perform('start'));
      if (state !== 'is intact') {
        machine.setControl('last_checkpoint=0/2000028');
        machine.move(`wal/${segment}`, 'wal/000000010000000000000003');
      }
      expect(machine.perform('start').act('promote').code).toBe(0);
    },
  );

  test('the report names the subdirectory that an empty tablespace location needs', () => {
    const machine = spread(standby()).perform('start', 'stop');
    machine.remove('ssd/PG_15_1');
    expectRefused(machine.perform('start'), 'it needs the subdirectory PG_15_1');
    machine.mkdir('ssd/PG_15_1');
    expect(machine.act('promote').code).toBe(0);
  });

  test.for([
    ['0/1000028', 0],
    ['0/1000100', 1],
  ] as const)(
    'a running standby that loses a disk fails; with its checkpoint then at %s, its promotion gives %i',
    ([checkpoint, code]) => {
      const machine = spread(standby()).perform('start');
      unmount(machine, 'ssd');
      machine.mkdir('ssd/PG_15_1');
      expect([machine.act('monitor').code, machine.attribute('n1', 'master-db')]).toEqual([1, 'none']);
      machine.setControl(`last_checkpoint=${checkpoint}`);
      mount(machine.perform('stop'), 'ssd');
      expect(machine.act('promote').code).toBe(code);
    },
  );

  test('a directory that replay has created on another disk is not accepted by a restart', () => {
    const machine = spread(standby()).perform('start');
    machine.move('ssd', 'device');
    machine.mkdir('ssd/PG_15_1');
    expect(machine.act('monitor').code).toBe(1);
    expectRefused(machine.perform('stop', 'start'), 'is not the one that the server last used');
  });

  test('a running primary that loses a disk is degraded, and prefers its standby', () => {
    const machine = primary(spread(new Machine('LATEST', sync)).perform('start'));
    unmount(machine, 'ssd');
    expect(machine.act('monitor')).toMatchObject({ code: 191, stderr: expect.stringContaining('is not mounted') });
    expect(machine.attribute('n1', 'master-db')).toBe('1');
  });

  test('a server that an earlier release has started keeps running, and gets its stamps', () => {
    const machine = spread(standby().withServer());
    expect(machine.act('monitor').code).toBe(0);
    machine.act('report');
    expect(machine.read('{ssd,wal,data}/systole-stamp-db.*')).toBe(',,');
  });

  test('files that were moved to another disk without their stamp are accepted', () => {
    const machine = spread(standby()).perform('start', 'stop');
    machine.move('ssd', 'device');
    machine.copy('device/PG_15_1', 'ssd/PG_15_1');
    expect(machine.perform('start').act('monitor').code).toBe(0);
  });

  test('a standby on a full disk is not in sync', () => {
    const machine = standby().withServer();
    machine.set({ free: '100' });
    expect(machine.act('monitor').code).toBe(190);
    expect(machine.report).toMatch(/^broken: the disk of .* is full/u);
  });
});

describe('database directories', () => {
  const noLogin = { refusal: 'database "postgres" does not exist' };

  const table = 'data/base/5/16384';

  /** Adds a second database, which has the only user table, and lets a monitor see it. */
  function withDatabase(machine = standby().withServer()): Machine {
    machine.write('data/base/16400/PG_VERSION', '15\n');
    machine.move(table, 'data/base/16400/16384');
    machine.write('data/base/5/13391', 'a catalog');
    machine.set({ database_oids: '5 16400' });
    machine.act('monitor');
    return machine;
  }

  const losses = [
    ['base', noLogin],
    ['base/16400', {}],
  ] as const;

  test('a suggested command names the service, if the database has one', () => {
    const machine = withDatabase();
    machine.remove('data/base/16400');
    machine.act('monitor', { CRM_meta_systole_service: 'shop' });
    expect(machine.report).toContain('run "systole service rejoin shop n1"');
  });

  test.for(losses)('a standby that loses %s stops streaming, and waits for a rejoin', ([path, state]) => {
    const machine = withDatabase();
    machine.remove(`data/${path}`);
    machine.set(state);
    machine.perform('monitor');
    const remedy = 'check its disk, then run "systole service rejoin db n1"';
    expect(machine.report).toBe(`broken: it has lost the database files in ${machine.path(`data/${path}`)}; ${remedy}`);
    expect(machine.attribute('n1', 'master-db')).toBe('none');
    expect(machine.settings).toContain("primary_conninfo = ''");
    machine.setAttribute('n1', 'db-data-status', 'DISCONNECT');
    expect(machine.act('follow').calls).not.toMatch(/pg_basebackup|pg_rewind/u);
    expect(machine.report).toContain('run "systole service rejoin db n1"');
    machine.setAttribute('n1', 'db-data-status', 'REJOIN');
    machine.set({ refusal: '', database_oids: '5' });
    machine.perform('follow').setAttribute('n1', 'db-data-status', sync);
    expect(machine.perform('monitor').report).toBe('in-sync');
  });

  test.for(losses)('a standby that has lost %s since the last monitor is not promoted', ([path, state]) => {
    const machine = withDatabase();
    machine.remove(`data/${path}`);
    machine.set(state);
    expectRefused(machine, 'it has lost the database files in');
  });

  test.for([
    ['none', /^broken: it has lost the file .*base\/5\/16390 .*service rejoin/u],
    ['base/5/1', /^broken/u],
    ['base/5/1 base/5/16390', /^in-sync$/u],
    ['base/5/1 ...', /^in-sync$/u],
    ['checking', /^in-sync$/u],
  ] as const)('a standby lacks the file of a table, and the primary lacks "%s"', ([files, report]) => {
    const machine = withDatabase();
    machine.setAttribute('n2', 'db-lost-files', files);
    machine.set({ lost_here: 'base/5/16390' });
    machine.act('report');
    machine.set({ lost_here: '' });
    machine.wait(60);
    machine.act('report');
    expect(machine.perform('monitor').report).toMatch(report);
    machine.perform('promote');
  });

  test('a standby that has tables in another database keeps streaming, as the last resort', () => {
    const machine = withDatabase();
    machine.write(table, 'rows');
    machine.remove('data/base/16400');
    machine.perform('monitor', 'follow', 'monitor');
    expect(machine.report).toMatch(/^broken: it has lost the database files in .*16400;.*service rejoin/u);
    expect(machine.attribute('n1', 'master-db')).toBe('1');
    expect(machine.settings).not.toContain("primary_conninfo = ''");
    expect(machine.perform('stop', 'start').attribute('n1', 'master-db')).toBe('1');
    machine.perform('promote').act('report');
    expect(machine.attribute('n1', 'db-lost-files')).toBe('base/16400/PG_VERSION');
  });

  test.for([
    ['is broken again', '5 16400', /^broken: it has lost/u],
    ['is in sync if that database has been dropped', '5', /^in-sync$/u],
  ] as const)('a standby that was promoted without a database, and then demoted, %s', ([, oids, report]) => {
    const machine = withDatabase();
    machine.write(table, 'rows');
    machine.remove('data/base/16400');
    machine.perform('monitor', 'promote').set({ database_oids: oids });
    machine.act('monitor');
    machine.perform('demote', 'stop').setAttribute('n1', 'db-data-status', sync);
    machine.setAttribute('n2', 'db-data-status', 'LATEST');
    expect(machine.perform('start', 'monitor').report).toMatch(report);
  });

  test('tables that replay has re-created in a lost directory do not count', () => {
    const machine = withDatabase();
    machine.remove('data/base/16400/PG_VERSION');
    expectRefused(machine, 'it has lost the database files in');
  });

  test('a standby that cannot start without them stays stopped, and names the remedy', () => {
    const machine = withDatabase().perform('stop');
    machine.remove('data/base');
    machine.set({ start_error: 'could not open directory "base"' });
    expect(machine.perform('start').act('follow').calls).not.toMatch(/pg_ctl|pg_basebackup/u);
    expect(machine.report).toMatch(/^broken: it has lost the database files.*service rejoin/u);
  });

  test('a directory that returns is not trusted, unless an operator forces the promotion', () => {
    const machine = withDatabase();
    machine.write(table, 'rows');
    machine.move('data/base/16400', 'elsewhere');
    machine.perform('monitor').move('elsewhere', 'data/base/16400');
    expectRefused(machine, 'it has lost the database files in');
    machine.setAttribute('n1', 'db-data-status', 'FORCED');
    machine.perform('promote');
  });

  test.for([
    ['was dropped', { database_oids: '5' }],
    ['may have been dropped, while the monitor cannot log in', noLogin],
  ] as const)('a standby is promoted without a database that %s', ([, state]) => {
    const machine = withDatabase();
    machine.remove('data/base/16400');
    machine.set(state);
    expect(machine.perform('monitor').report).toBe('in-sync');
    machine.perform('promote');
  });

  test('a standby is promoted without a directory that it never had', () => {
    standby({ database_oids: '5 16400' }).withServer().perform('monitor', 'monitor', 'promote');
  });

  test('a primary that loses one reports it, and is still promoted after a restart', () => {
    const machine = withDatabase(primary());
    machine.remove('data/base/16400');
    expect(machine.act('monitor').code).toBe(8);
    machine.act('report');
    expect(machine.attribute('n1', 'db-lost-files')).toBe('base/16400/PG_VERSION');
    machine.perform('demote', 'stop', 'start', 'promote');
  });
});

describe('a standby that cannot vouch for its data', () => {
  const tablespace = 'ssd/PG_15_1/5/16386';

  function withTablespace(): Machine {
    const machine = standby();
    machine.write(tablespace, 'rows');
    machine.link('data/pg_tblspc/16385', machine.path('ssd'));
    expect(machine.act('start').code).toBe(0);
    return machine;
  }

  test('is promoted while its tablespace is intact', () => {
    expect(withTablespace().act('promote').code).toBe(0);
  });

  test('is not promoted without its tablespace', () => {
    const machine = withTablespace();
    machine.remove('ssd');
    const { code, stderr, calls } = machine.act('promote');
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('is missing or empty') });
    expect(calls).not.toContain('pg_ctl promote');
  });

  test('is not promoted with a corrupt control file', () => {
    const machine = withTablespace();
    machine.setControl('echo "WARNING: Calculated CRC checksum does not match"');
    expect(machine.act('promote').calls).not.toContain('pg_ctl promote');
  });
});
