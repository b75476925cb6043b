/** `ocf:systole:pgsql` with three nodes. The tools are stand-ins. */
import { describe, expect, test } from 'vitest';
import { inOrder, Machine } from './machine.ts';

const sync = 'STREAMING|SYNC';
const statuses = (machine: Machine): readonly string[] =>
  ['n1', 'n2', 'n3'].map((node) => machine.attribute(node, 'db-data-status'));
const setting = (machine: Machine, name: string): string | undefined =>
  new RegExp(`^${name} = (.*)$`, 'mu').exec(machine.settings)?.[1];

function trio(own: string, second: string, third: string): Machine {
  const machine = new Machine(own, second).withServer();
  machine.nodeList = 'n1 n2 n3';
  machine.setAttribute('n3', 'db-data-status', third);
  machine.set({ members: 'n1 n2 n3' });
  return machine;
}

/** A notification of the primary. */
const notice = (type: string, lists: Readonly<Record<string, string>>): Record<string, string> => ({
  CRM_meta_notify_type: 'pre',
  CRM_meta_notify_operation: type,
  ...Object.fromEntries(Object.entries(lists).map(([name, nodes]) => [`CRM_meta_notify_${name}_uname`, nodes])),
});

describe('the primary', () => {
  /** Each barrier job prints this position. */
  function primary(barrier = '0/1000400'): Machine {
    const machine = trio('LATEST', sync, 'DISCONNECT');
    machine.remove('data/standby.signal');
    machine.write('run/pgsql-db/promoted', '');
    machine.write('run/pgsql-db/sync', 'n2\n');
    machine.write(
      'agent',
      (machine.read('agent') ?? '').replace('start_job barrier', `echo ${barrier} >$run_dir/barrier.out`),
    );
    machine.setAttribute('n3', 'replication-db', 'asynchronous');
    machine.set({ third_stream: '104 streaming sync 0/1000400 1' });
    return machine;
  }

  const switchover = notice('demote', { demote: 'n1', promote: 'n3' });

  test('makes the target of a switchover synchronous before it releases the other standby', () => {
    const machine = primary();
    expect(machine.act('notify', switchover).calls).toMatch(
      inOrder('kill -HUP', 'set n3 db-data-status STREAMING', 'set n2 db-data-status DISCONNECT', 'kill -HUP'),
    );
    expect(setting(machine, 'synchronous_standby_names')).toBe(`'"n3"'`);
  });

  test('postpones a switchover to a standby that does not catch up, and stops waiting for it', () => {
    const machine = primary('0/1000500');
    machine.write('agent', (machine.read('agent') ?? '').replace('standby_silence_s=5', 'standby_silence_s=500'));
    machine.set({ tick: '10' });
    machine.act('notify', switchover);
    expect(machine.attribute('n3', 'replication-db')).toMatch(/^catching-up: it has not become/u);
    expect(setting(machine, 'synchronous_standby_names')).toBe(`'2("n2","n3")'`);
    machine.act('monitor');
    expect([setting(machine, 'synchronous_standby_names'), ...statuses(machine)]).toEqual([
      `'"n2"'`,
      'LATEST',
      sync,
      'DISCONNECT',
    ]);
  });

  test('replaces a standby that is about to stop', () => {
    const machine = primary();
    machine.act('notify', notice('stop', { stop: 'n2' }));
    expect(statuses(machine)).toEqual(['LATEST', 'DISCONNECT', sync]);
  });

  test('does not admit a standby that the server does not treat as synchronous', () => {
    const machine = primary();
    machine.set({ third_stream: '104 streaming async 0/1000400 1' });
    machine.act('notify', notice('stop', { stop: 'n2' }));
    expect(statuses(machine)).toEqual(['LATEST', 'DISCONNECT', 'DISCONNECT']);
  });

  test('prefers the standby with the most WAL', () => {
    const machine = primary();
    machine.remove('run/pgsql-db/sync');
    machine.write('run/pgsql-db/postgresql.conf', '');
    machine.setAttribute('n2', 'db-data-status', 'DISCONNECT');
    machine.setAttribute('n2', 'replication-db', 'asynchronous');
    machine.set({ stream: '103 streaming async 0/1000300 1' });
    machine.act('monitor');
    expect(statuses(machine)).toEqual(['LATEST', 'DISCONNECT', sync]);
  });

  test('excludes a synchronous standby that has left node_list', () => {
    const machine = primary();
    machine.nodeList = 'n1 n3';
    machine.act('monitor');
    expect(statuses(machine)).toEqual(['LATEST', 'DISCONNECT', sync]);
  });

  test('replaces a standby whose node has been removed from the cluster', () => {
    const machine = primary();
    machine.set({ removed_node: 'n2', stream: '- - - - -' });
    expect([machine.act('monitor').code, statuses(machine)[2]]).toEqual([8, sync]);
  });

  test('confirms only a position that every awaited standby has flushed', () => {
    const machine = primary();
    machine.write('run/pgsql-db/sync', 'n2 n3\n');
    machine.set({ stream: '103 streaming sync 0/1000300 1' });
    expect(machine.evaluate('query_primary; record_confirmed; readlink markers/confirmed')).toBe(String(0x1_00_03_00));
  });

  test('keeps one slot for each standby, and no other', () => {
    const machine = primary();
    const [, slots = ''] = /^psql slots \{(.*)\}$/mu.exec(machine.act('monitor').calls) ?? [];
    expect(slots).toMatch(/^systole_standby_n2_\d+,systole_standby_n3_\d+$/u);
    const repairs = (present: string): boolean => {
      machine.set({ slots: present });
      return machine.act('monitor').calls.includes('psql slots');
    };
    const variants = [slots, slots.split(',').toReversed().join(), `${slots}:lost`, `systole_standby,${slots}`, '-'];
    expect(variants.map(repairs)).toEqual([false, false, true, true, true]);
  });
});

describe('a promotion', () => {
  test('excludes every other current node before it ends recovery', () => {
    const machine = trio(sync, sync, 'LATEST');
    expect(machine.act('promote').calls).toMatch(
      inOrder('set n2 db-data-status DISCONNECT', 'set n3 db-data-status DISCONNECT', 'pg_ctl promote'),
    );
  });

  test('does not wait for a node that has been removed from the cluster', () => {
    const machine = trio(sync, 'DISCONNECT', 'LATEST');
    machine.set({ removed_node: 'n2', members: 'n1 n3', peer_unclean: 'true' });
    expect(machine.act('promote').code).toBe(0);
  });

  test.for([
    [
      'a node is lost during its exclusion',
      'is_node_bound() { [ ! -e lost ]; }; report_replication() { : >lost; }; exclude_others',
    ],
    ['the statuses cannot be read', 'systole_copies() { false; }; exclude_others'],
    [
      'an operator changes a status after it was read',
      'are_bound() { echo FORCED >attributes/n3.db-data-status; }; exclude_others',
    ],
  ] as const)('waits if %s', ([, script]) => {
    expect(trio(sync, 'DISCONNECT', 'LATEST').evaluate(`${script} || echo waits`)).toBe('waits');
  });

  test('after a boot needs a quorum that proves the statuses, unless every node has been seen', () => {
    const machine = trio(sync, 'LATEST', 'DISCONNECT');
    machine.set({ members: 'n1 n2' });
    expect(machine.act('promote').stderr).toContain('n3 has not been seen');
  });

  test('of an asynchronous standby is refused', () => {
    const machine = trio('DISCONNECT', sync, 'LATEST');
    expect(machine.act('promote').stderr).toContain('it may lack acknowledged transactions');
    expect(statuses(machine)).toEqual(['DISCONNECT', sync, 'LATEST']);
  });
});

describe('an asynchronous standby', () => {
  /** It follows n3, and has replayed its WAL up to 0/1000400. */
  function standby(second = sync, third = 'LATEST'): Machine {
    const machine = trio('DISCONNECT', second, third);
    machine.write('markers/following', '');
    machine.link('markers/source', 'n3');
    machine.set({ sent_here: '16778240' });
    return machine;
  }

  test.for([
    [1000, 'asynchronous'],
    [3 * 2 ** 20, 'asynchronous lag=2097152B'],
    [40 * 2 ** 20, 'catching-up lag=33554432B'],
  ] as const)('that is %i bytes behind reports "%s", without a score or a job', ([lag, report]) => {
    const machine = standby();
    machine.set({ sent_here: String(16_778_240 + lag) });
    expect(machine.act('monitor').calls).not.toContain('job follow');
    expect([machine.report, machine.attribute('n1', 'master-db')]).toEqual([report, 'none']);
  });

  test.for([
    ['is not streaming', sync, 'LATEST', '-'],
    ['is the only one', 'DISCONNECT', 'LATEST', '16778240'],
    ['has not been compared with the new primary', 'LATEST', sync, '16778240'],
  ] as const)('that %s is no target for a switchover', ([, second, third, sent]) => {
    const machine = standby(second, third);
    machine.setAttribute('n1', 'replication-db', 'asynchronous');
    machine.set({ sent_here: sent });
    machine.act('monitor');
    expect(machine.report).toMatch(/^catching-up/u);
  });

  test('that is behind the new primary moves to a slot of that node', () => {
    const machine = standby('LATEST', 'DISCONNECT').perform('reload-agent');
    const before = setting(machine, 'primary_slot_name');
    machine.set({ source_fork: '0/1000400', source_end: '0/1000400' });
    expect(machine.act('follow').calls).not.toMatch(/pg_rewind|pg_basebackup/u);
    expect(setting(machine, 'primary_conninfo')).toContain('application_name=n1');
    expect(setting(machine, 'primary_slot_name')).not.toBe(before);
  });

  test('that is ahead of the new primary is rewound, and its extra commits are kept', () => {
    const machine = standby('LATEST', 'DISCONNECT');
    machine.set({ source_end: '0/1000400' });
    expect(machine.act('follow').calls).toMatch(inOrder('kill -HUP', 'xargs .* cp .*kept', 'pg_rewind'));
  });

  test('that is ahead of the primary that it has followed waits for an operator', () => {
    const machine = standby('DISCONNECT', 'LATEST');
    expect(machine.act('follow').calls).not.toMatch(/pg_rewind|pg_basebackup/u);
    expect(machine.report).toContain('has transactions that the primary has lost');
  });
});

test.for([
  ['1:5', '1:5', 'LATEST'],
  ['1:5', 'none', 'none'],
  ['1:5', '1:99999999', 'none'],
] as const)('in a new cluster whose other nodes have %s and %s, the status becomes %s', ([second, third, status]) => {
  const machine = trio('none', 'none', 'none');
  machine.setAttribute('n2', 'db-candidate', second);
  machine.setAttribute('n3', 'db-candidate', third);
  machine.act('follow');
  expect(statuses(machine)[0]).toBe(status);
});
