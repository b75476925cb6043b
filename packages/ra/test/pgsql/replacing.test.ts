/** What `ocf:systole:pgsql` keeps, refuses and reports before it rewinds or copies its data. The tools are stand-ins. */
import { describe, expect, test } from 'vitest';
import { inOrder, Machine, segment, type State } from './machine.ts';

/** n2 was promoted at 0/1000200, so it lacks the second commit. */
function formerPrimary(state: State = {}, status = 'DISCONNECT'): Machine {
  const machine = new Machine(status, 'LATEST').withServer();
  machine.set(state);
  return machine;
}

const table = 'data/base/5/16384';
const keptWal = `data.kept/wal-1-0-1000200/${segment}`;
const keptTable = 'data.kept/data-*/base/5/16384';
const unreadableWal = { failing: 'pg_waldump*' };
const littleSpace = { free: '100000' };

/** Runs the job, and expects it to leave the data alone. */
function expectUntouched(machine: Machine, report: RegExp): void {
  machine.act('follow');
  expect(machine.report).toMatch(report);
  expect([machine.read(table), machine.read('markers/re[wp]*')]).toEqual(['data', undefined]);
}

describe('keeping', () => {
  test('nothing is kept if the primary has every commit', () => {
    const machine = formerPrimary({ source_fork: '0/1000380' }).perform('follow');
    expect([machine.read(table), machine.read('markers/kept')]).toEqual(['primary', undefined]);
  });

  test('WAL with a commit is on disk before the rewind, and so is the marker', () => {
    const machine = formerPrimary();
    const { calls } = machine.act('follow');
    const rewind = 'pg_rewind .*postgres$';
    expect(calls).toMatch(inOrder(`sync -d .*partial/${segment}`, 'mv -T', 'sync -d .*markers/rewinding', rewind));
    expect(machine.read(keptWal)).toContain('0/1000300 COMMIT');
    expect(machine.read(table)).toBe('primary');
    expect(machine.act('report').calls).toMatch(/^set n1 db-kept \d+:data.kept$/mu);
  });

  test('the whole data is kept if its WAL cannot be read', () => {
    const machine = formerPrimary(unreadableWal);
    expect(machine.act('follow').calls).not.toContain('pg_rewind');
    expect([machine.read(table), machine.read(keptTable)]).toEqual(['primary', 'data']);
  });

  test('a commit that the standby had confirmed waits for an operator', () => {
    const machine = formerPrimary();
    machine.link('markers/confirmed', String(0x1_00_04_00));
    expectUntouched(machine, /^broken: n1 has acknowledged transactions after WAL position 0\/1000200.*rejoin/u);
  });

  test.for([
    ['WAL', littleSpace],
    ['data', { ...littleSpace, ...unreadableWal }],
    ['WAL on a disk whose free space is unknown', { failing: 'df -Pk*' }],
  ] as const)('%s that does not fit waits for an operator', ([, state]) => {
    expectUntouched(formerPrimary(state), /^broken: .*too little free disk space to keep them/u);
  });

  test.for([
    ['the data', {}, 'data', false],
    ['only the WAL, if the data does not fit', { free: '131200' }, undefined, true],
    ['nothing, if nothing fits', littleSpace, undefined, false],
  ] as const)('rejoin keeps %s', ([, state, data, hasWal]) => {
    const machine = formerPrimary(state, 'REJOIN');
    machine.write('data/base/5/16385', Buffer.alloc(200_000, 1));
    machine.write('markers/sole', '');
    machine.perform('follow');
    expect([machine.read(table), machine.read(keptTable), machine.read(keptWal) !== undefined]).toEqual([
      'primary',
      data,
      hasWal,
    ]);
    expect([machine.attribute('n1', 'db-data-status'), machine.read('markers/sole')]).toEqual([
      'DISCONNECT',
      undefined,
    ]);
  });

  test.for(['xargs*cp*', 'sync*partial*', 'mv -T*'])('if "%s" fails, nothing is rewound', (failing) => {
    expectUntouched(formerPrimary({ failing }), /^broken: cannot keep the WAL.*I\/O error/u);
  });

  test.for([
    ['base/5/16384', /^broken: n2 has lost files of tables/u],
    ['base/5/1 ...', /^broken: n2 has lost files of tables/u],
    ['checking', /^catching-up: waiting for n2 to check its files/u],
  ] as const)('a primary that reports the lost files "%s" stops the rewind', ([files, report]) => {
    const machine = formerPrimary();
    machine.setAttribute('n2', 'db-lost-files', files);
    expectUntouched(machine, report);
  });

  test('a file that both nodes lack does not', () => {
    const machine = formerPrimary();
    machine.setAttribute('n2', 'db-lost-files', 'base/5/1');
    expect(machine.perform('follow').read(table)).toBe('primary');
  });
});

describe('overwriting', () => {
  test('a sole copy is never overwritten automatically', () => {
    const machine = formerPrimary();
    machine.write('markers/sole', '');
    expectUntouched(machine, /^broken: n1 may have acknowledged transactions/u);
  });

  test('another database is not overwritten', () => {
    const machine = formerPrimary();
    machine.setControl('identifier=2');
    expectUntouched(machine, /^broken: .*holds another database/u);
  });

  test('nothing is overwritten unless the other node runs as the primary', () => {
    expectUntouched(formerPrimary({ failing: 'psql primary*' }), /^broken: cannot connect to the primary/u);
  });

  test.for([{}, unreadableWal])('foreign files survive a rewind and a copy', (state) => {
    const machine = formerPrimary(state);
    machine.write('data/dump', 'dump');
    machine.perform('follow');
    expect([machine.read(table), machine.read('data/dump')]).toEqual(['primary', 'dump']);
  });

  test('a failed rewind is followed by a copy, which is verified and marked before the swap', () => {
    const machine = formerPrimary({ failing: 'pg_rewind*postgres' });
    const { calls } = machine.act('follow');
    expect(calls).toMatch(
      inOrder('pg_basebackup', 'pg_verifybackup', 'sync -d markers/replacing', 'mv -T', 'pg_ctl start'),
    );
    expect([machine.read(table), machine.read('markers/re[wp]*')]).toEqual(['primary', undefined]);
  });

  test.for(['pg_basebackup*', 'pg_verifybackup*'])('if "%s" fails, the old data stays', (failing) => {
    expectUntouched(formerPrimary({ failing }, 'REJOIN'), /^broken: cannot copy the data from n2: I\/O error/u);
  });

  /** Returns the number of transfers in six attempts, each after its pause has ended. */
  const transfers = (machine: Machine): number =>
    Array.from({ length: 6 }).filter(() => {
      machine.write('run/pgsql-db/copy-after', '0 the last cause\n');
      return machine.act('follow').calls.includes('pg_basebackup');
    }).length;

  test('complete copies that do not help stop after three, and the report names the cause', () => {
    const machine = formerPrimary({ failing: 'pg_verifybackup*' }, 'REJOIN');
    expect(transfers(machine)).toBe(3);
    expectUntouched(machine, /^broken: copying has stopped after 3 attempts: the last cause; fix that, then run/u);
  });

  test('a transfer that the primary refuses is repeated', () => {
    expect(transfers(formerPrimary({ failing: 'pg_basebackup*' }, 'REJOIN'))).toBe(6);
  });

  test('data whose rewind was interrupted is not started', () => {
    const machine = new Machine('DISCONNECT', 'LATEST');
    machine.write('markers/rewinding', '');
    expect(machine.act('start').calls).not.toContain('pg_ctl');
    expect(machine.act('follow').calls).toMatch(inOrder('pg_basebackup', 'pg_ctl start'));
  });
});

/** It is an ancestor of the primary, and its replay does not advance. */
const stalled = (state: State): Machine => formerPrimary({ source_fork: '0/1000400', tick: '10', ...state });

describe('a disk that is more than half full', () => {
  function crowded(state: State): Machine {
    const machine = stalled({ free: '17000', ...state });
    machine.write('data/base/5/16385', Buffer.alloc(18_000_000, 1));
    return machine;
  }

  test('the old data is deleted first, after a trial copy', () => {
    const machine = crowded({});
    const steps = ['pg_basebackup .*blackhole', 'sync -d markers/rewinding', 'xargs .* rm -rf', 'pg_basebackup .* -D '];
    expect(machine.act('follow').calls).toMatch(inOrder(...steps));
    expect(machine.read(table)).toBe('primary');
  });

  test.for([
    [{ failing: '*blackhole' }, /trial copy failed: I\/O error.*rejoin/u],
    [{ source_kib: '' }, /beside the old data; free some space/u],
    [{ source_kib: '1024000' }, /even without the old data; it needs 1000 MiB/u],
  ] as const)('the old data stays with %o', ([state, report]) => {
    expectUntouched(crowded(state), report);
  });
});

describe('following', () => {
  test('restore_command is off until the histories have been compared', () => {
    const machine = new Machine('DISCONNECT', 'LATEST');
    const line = "restore_command = 'fetch %f'\n";
    machine.write('data/postgresql.auto.conf', line);
    const parameter = { restore_command: 'get %f' };
    machine.act('start', parameter);
    expect(machine.settings).toMatch(/^restore_command = ''$/mu);
    expect(machine.read('data/postgresql.auto.conf')).toMatch(/^#/u);
    machine.act('follow', parameter);
    expect(machine.settings).toMatch(/^restore_command = 'get %f'$/mu);
  });

  test('a promotion turns it on, to choose an unused timeline', () => {
    const machine = new Machine('LATEST', 'DISCONNECT');
    machine.write('data/postgresql.auto.conf', "restore_command = 'fetch %f'\n");
    machine.perform('start', 'promote');
    expect(machine.read('data/postgresql.auto.conf')).toBe("restore_command = 'fetch %f'\n");
  });

  test.for([
    ['idle', /^catching-up: copying/u],
    ['busy', /^broken: WAL replay is stuck/u],
    ['paused', /^broken: WAL replay makes no progress, because it is paused/u],
  ] as const)(
    'a standby whose replay is %s and does not advance is not reported as streaming',
    ([activity, report]) => {
      expect(stalled({ replay: `16777984 16778240 ${activity}` }).perform('follow').report).toMatch(report);
    },
  );

  test.for([
    ['requested timeline 2 is not a child of this server', 0],
    ['invalid value for parameter', 1],
  ] as const)('a start that fails with "%s" exits with %i', ([error, code]) => {
    const machine = new Machine('DISCONNECT', 'LATEST');
    machine.set({ start_error: error });
    expect(machine.act('start').code).toBe(code);
    expect(machine.act('follow').calls.includes('pg_basebackup')).toBe(code === 0);
  });
});
