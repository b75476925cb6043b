/** What `ocf:systole:pgsql` concludes from its files and from the cluster, also when it cannot read them. */
import { describe, expect, test } from 'vitest';
import { Machine, segment } from './machine.ts';

const lastPrimary = (): Machine => new Machine('LATEST', 'STREAMING|SYNC');
const after = (script: string): string => lastPrimary().evaluate(`read_statuses; ${script}`);

/** Each row is a script that prepares the machine, and whether the condition then holds. */
function describeCondition(name: string, condition: string, rows: Readonly<Record<string, boolean>>): void {
  test.for(Object.entries(rows))(`${name} after "%s": %s`, ([script, holds]) => {
    expect(after(`${script}\nif ${condition}; then echo true; else echo false; fi`)).toBe(String(holds));
  });
}

const quorum = (flags: string): string => `corosync_quorumtool() { echo '${flags}'; }`;
const control = (assignment: string): string => `echo "${assignment}" >>data/global/pg_control`;
const published = (name: string, value: string): string => `echo ${value} >attributes/n2.${name}`;
const noScore = published('master-db', 'none');

describe('eligibility', () => {
  const alone = 'store members=n1';
  const overridden = `touch run/quorum-overridden; ${noScore}`;
  describeCondition('the last primary is eligible', 'is_eligible', {
    [`${alone}; ${quorum('Flags: Quorate')}`]: true,
    [`${alone}; ${quorum('Flags:')}`]: false,
    [`${alone}; ${quorum('')}`]: false,
    [`${alone}; mark sole`]: true,
    [`touch -d @0 daemon; has_met_others; ${alone}`]: true,
    [`touch -d @0 "$run_dir/met-peer"; ${alone}`]: false,
    'touch run/quorum-overridden': true,
    [`${overridden}; ${published('db-checkpoint', '1')}`]: true,
    [`${overridden}; ${published('db-checkpoint', '1')}; own_status='STREAMING|SYNC'`]: false,
    [`${overridden}; store "failing='sync*'"`]: false,
    [`${overridden}; own_status=DISCONNECT; is_eligible; own_status=LATEST`]: true,
    'mark overridden; store cluster=silent': false,
    'mark rewound': false,
    'mark replacing': false,
    'set_flag unrecoverable': false,
    ': >data/PG_VERSION': false,
    ': >data/global/pg_control': false,
  });

  describeCondition('the data is trusted', 'check_record && ! has_flag replaced', {
    'set_flag replaced': true,
    [control('identifier=2')]: false,
    'rm markers/record': false,
    'rm markers/record; touch rep_mode.conf': true,
    'touch data/recovery.signal': true,
    'touch data/backup_label': true,
    'touch data/recovery.signal data/backup_label': false,
    'touch data/recovery.signal data/backup_label data/standby.signal': true,
    'mark restoring': true,
    'mark restoring; touch data/standby.signal': false,
    [`update_record; ${control('last_checkpoint=0/1000027')}`]: false,
    update_record: true,
    [`${control('identifier=2')}; reset_record`]: true,
  });

  test('data that is replaced under a running server must be compared with the primary again', () => {
    const script = `mark following; ${control('identifier=2')}; update_record; has_flag replaced && ls markers`;
    expect(after(script)).toBe('record');
  });

  describeCondition('a primary resumes without recovery', `${control("cluster_state='shut down'")}; may_resume`, {
    ':': true,
    'set_flag no-resume': false,
    'mark restoring': false,
    'touch data/backup_label': false,
    'set_flag replaced': false,
  });

  test.for([
    ['set_flag hung', '1'],
    ['replay_state=broken', '1'],
    ["own_status='STREAMING|SYNC'", '500'],
    ['set_score n1 5; own_status=DISCONNECT', 'none'],
  ])('after "%s", the score is %s', ([script, score]) => {
    expect(after(`${script}; update_score; cat attributes/n1.master-db`)).toBe(score);
  });

  describeCondition('the data waits for an operator', 'is_held', { 'own_status=HOLD': true, 'mark sole': false });

  const superseded = 'set_status n1 DISCONNECT; set_status n2 LATEST; primary_id=1';
  describeCondition('the data may be overwritten', 'may_overwrite', {
    [superseded]: true,
    [`${superseded}; mark sole`]: false,
    [`${superseded}; store cluster=silent`]: false,
    [`${superseded}; rm markers/record`]: false,
    [`${superseded}; primary_id=2; rm -r data/base`]: false,
    [`${superseded}; primary_id=2; rm -r data/global`]: false,
    [`${superseded}; primary_id=2; rm -r data/base data/global`]: true,
  });
});

describe('the last WAL record', () => {
  function withSegment(name: string, start: bigint, records = ''): Machine {
    const machine = lastPrimary();
    const header = new Uint8Array(new BigUint64Array([0n, start]).buffer);
    machine.write(`data/pg_wal/${name}`, Buffer.concat([header, Buffer.from(`\n${records}`)]));
    return machine;
  }
  const second = '000000010000000000000002';

  test.for([
    ['is in the last file', 0x2_00_00_00n, '', 0x2_00_01_00],
    ['is not in a recycled file', 0n, '', 0x1_00_03_00],
    ['is not in a file beyond the limit', 0x2_00_00_00n, 0x2_00_00_00, 0x1_00_03_00],
  ] as const)('%s', ([, start, limit, position]) => {
    expect(withSegment(second, start, '0/2000100 COMMIT\n').evaluate(`last_record ${limit}`)).toBe(`1:${position}`);
  });

  test('may begin in one file and end in the next', () => {
    const calls = withSegment(second, 0x2_00_00_00n).evaluate('last_record; cat calls');
    expect(calls).toContain(`pg_waldump data/pg_wal/${segment} data/pg_wal/${second}`);
  });

  test('is unknown across timelines, and without a control file', () => {
    const script = 'last_record || echo unknown; grep -c pg_waldump calls';
    expect(withSegment('000000020000000000000002', 0x2_00_00_00n).evaluate(script)).toBe('unknown\n1');
    expect(after(`rm data/global/pg_control; ${script}`)).toBe('unknown\n0');
  });
});

describe('the comparison with the other node', () => {
  const ahead = published('db-shared-wal', '1:1:16778240');
  describeCondition('a rollback is found', 'is_rolled_back', {
    [ahead]: true,
    [`${ahead}; peer_status=DISCONNECT`]: false,
    [`${ahead}; mark rewinding`]: false,
    [published('db-checkpoint', '16777256')]: false,
    [`${published('db-checkpoint', '16777257')}; own_status='STREAMING|SYNC' peer_status=LATEST`]: false,
  });

  describeCondition('a start gives way', `mark sole; ${ahead}; compare_after_boot; ! is_marked sole`, {
    ':': true,
    compare_after_boot: false,
    'store members=n1': false,
    'store "failing=\'set n1*\'"': false,
  });

  describeCondition('a start waits for it', 'store tick=10; compare_after_boot; ! grep -q ^1000 proc/uptime', {
    ':': false,
    [noScore]: true,
    [`${noScore}; peer_status=DISCONNECT`]: false,
    [`${noScore}; own_status=DISCONNECT`]: false,
  });

  const publishes = 'publish_shared_wal; [ -e attributes/n1.db-shared-wal ]';
  describeCondition('a position is published', publishes, {
    ':': false,
    'own_status=DISCONNECT': false,
    "own_status='STREAMING|SYNC'; set_flag replaced": false,
    "own_status='STREAMING|SYNC'; mark rewinding": false,
  });

  test.for([
    ['write_receipt 16777300; write_receipt 16777299', '16777300'],
    ['set_flag replaced; write_receipt 16777300', ''],
    ['write_receipt 50000000', ''],
    ['write_receipt 16777300; discard_receipt', ''],
    ['write_receipt 16777300; reset_record', ''],
  ])('after "%s", the receipt has the position "%s"', ([script, position]) => {
    expect(after(`${script}; readlink "$receipt_file" | cut -d : -f 1`)).toBe(position);
  });
});

describe('keeping', () => {
  describeCondition('there is room for the old data', 'has_room_for_data 1', {
    ':': true,
    'set_flag no-room': false,
    'store free=131072': false,
  });

  describeCondition('kept files leave as much free as they take', 'has_room "$data" "$kib" 0', {
    'kib=1000000': true,
    'kib=1000001': false,
    'kib=1000000; echo "$PWD/primary" >markers/kept': false,
  });

  describeCondition('there is room for the WAL', 'has_room_for_wal', {
    'own_timeline=1 fork=1 fork_timeline=0': false,
    'own_timeline=1 fork=1 fork_timeline=1; store free=0; mkdir -p "$(kept_wal_path)"': true,
  });

  test('files are kept on their own file system', () => {
    const script = 'kept_path "$data" a; kept_path "$PWD/primary" a; store mounts=data; kept_path "$data" a';
    expect(after(script).split('\n')).toEqual([
      'data.kept/a',
      'primary/systole-kept/pgsql_tmp.a',
      'data/systole-kept/pgsql_tmp.a',
    ]);
  });

  test('a directory is reported once, until it is empty', () => {
    const make = 'make_kept_directory "$PWD/old/a"';
    expect(after(`${make}; ${make}; kept_directories; rmdir old/a; kept_directories`)).toBe('old');
  });

  test('the kept data links to its own WAL and tablespace, and not to the new ones', () => {
    const script = `mkdir -p data.kept/a/pg_tblspc ssd/systole-kept/pgsql_tmp.a
      ln -s "$PWD/ssd" data.kept/a/pg_tblspc/1; ln -s a markers/keep-as
      finish_keeping && readlink data.kept/a/pg_tblspc/1 data.kept/a/pg_wal && ls markers data.kept/a/README`;
    expect(after(script).split(/\n+/u)).toEqual([
      'ssd/systole-kept/pgsql_tmp.a',
      'data/pg_wal/systole-kept/pgsql_tmp.a',
      'data.kept/a/README',
      'markers:',
      'record',
    ]);
  });
});

describeCondition('a server that does not start gets a new copy', 'abandon_recovery && ! has_usable_data', {
  'set_status n1 DISCONNECT; mark rewound': true,
  'mark rewound': false,
  'echo FATAL: could not locate a valid checkpoint record >log': false,
  'echo FATAL: could not locate a valid checkpoint record >log; set_status n1 DISCONNECT; mark restoring': false,
});

describeCondition('an empty WAL directory is accepted', 'rm data/pg_wal/0*; has_contents wal "$data/pg_wal"', {
  ':': false,
  'touch data/backup_label': true,
  'touch data/recovery.signal': true,
});
