/** A copy that returns counts only when it has proved that it is the one that left. */
import { describe, expect, test } from 'vitest';
import { disconnected, generation, inSync, type Machine, ownId, recordFor, useMachines } from './machine.ts';

const { primary, secondary, stopped } = useMachines();

const rollback = 'volume-rollback-wiki-volume';
const zero = '0000000000000000';
/** The peer has continued alone from this copy's generation. */
const later = `7777777777777771:${generation.slice(0, 16)}:1F2E3D4C5B6A7000:1F2D3D4C5B6A7000`;
const unrelated = `AAAAAAAAAAAAAAA1:BBBBBBBBBBBBBBB0:CCCCCCCCCCCCCCC0:DDDDDDDDDDDDDDD0`;
const peerAlone = (witness: number | '', peerReport = `primary - ${later}`) => ({
  cluster: { ...recordFor('n2'), witness: String(witness), peerReport },
});
const commits = (node: Machine, count: number): Machine =>
  node.write('proc/fs/jbd2/drbd100-8/info', `${count} transactions (0 requested), each up to 341 blocks\n`);

/** What has become of the copy. */
const fate = (node: Machine): string =>
  `${node.disk().generation.startsWith('0000000000000004') ? 'reset' : 'kept'}, ${node.drbd.connection}, score ${node.score}`;
function started(node: Machine): Machine {
  // A start waits for the peer.
  expect(node.after('sleep *', { shell: 'echo 2000.00 0.00 >proc/uptime' }).run('start').code).toBe(0);
  return node;
}

describe('a copy that returns to a peer that has continued alone', () => {
  test.for([
    ['has the witnessed position', peerAlone(201), 'kept, Connecting'],
    ['lacks only a write that was in flight', peerAlone(202), 'kept, Connecting'],
    ['lacks a transaction', peerAlone(203), 'reset, Connecting'],
    [
      'is older than every generation that the peer remembers',
      peerAlone(201, `primary - ${unrelated}`),
      'reset, Connecting',
    ],
    ['is old, but may be the only one left', peerAlone(203, ''), 'kept, StandAlone'],
    ['finds a record without a witness', peerAlone(''), 'kept, Connecting'],
  ] as const)('and %s', ([, change, outcome]) => {
    expect(fate(started(stopped().set(change)))).toBe(`${outcome}, score -INFINITY`);
  });
});

describe('after a cold start', () => {
  test.for([
    ['equal copies connect', `unproven 201 ${generation}`, 'kept, Connecting'],
    ['the older copy is overwritten', `unproven 205 ${generation}`, 'reset, Connecting'],
    ['the newer copy stays away from the older one', `unproven 197 ${generation}`, 'kept, StandAlone'],
    ["a copy waits for its peer's report", '', 'kept, StandAlone'],
  ] as const)('%s', ([, peerReport, outcome]) => {
    expect(fate(started(stopped().set({ cluster: { peerReport } })))).toBe(`${outcome}, score -INFINITY`);
  });

  const once = (): Machine => stopped().setDisk('sdb', { state: 'UpToDate' });

  test('the only current copy starts alone if it has the witnessed position', () => {
    const node = once().set({ cluster: { ...recordFor('n1'), witness: '201', peerReport: '' } });
    expect(fate(started(node))).toBe('kept, Connecting, score 100');
  });

  test('so does a copy whose writes the monitor has resumed, which attaches as Consistent', () => {
    const node = stopped().setDisk('sdb', { generation: later });
    started(node.set({ cluster: { ...recordFor('n1'), witness: '201', peerReport: '' } }));
    expect([node.score, node.run('promote').code]).toEqual(['100', 0]);
  });

  test('a snapshot of it waits, and then gives way to a newer peer', () => {
    const node = started(once().set({ cluster: { ...recordFor('n1'), witness: '301', peerReport: '' } }));
    expect(fate(node)).toBe('kept, StandAlone, score -INFINITY');
    expect(node.replication).toBe('broken: rolled back to an older state, and waiting for n2');
    expect(node.run('promote').code).toBe(1);
    node.set({ cluster: { peerReport: `proven 301 ${generation}` } }).run('monitor');
    expect([node.cluster.holder, node.disk().state]).toEqual(['', 'Inconsistent']);
    expect(node.attribute(rollback)).toMatch(/^\d{4}-.*Z$/u);
  });

  test.for([
    ['301', true],
    ['201', false],
  ] as const)(
    'it continues if the peer has nothing newer; with the witness %s, a loss is reported: %s',
    ([witness, isReported]) => {
      const node = once().set({ cluster: { ...recordFor('n1'), witness, peerReport: `incomplete - ${generation}` } });
      expect([started(node).score, node.attribute(rollback) !== undefined]).toEqual(['100', isReported]);
    },
  );

  test('a loss that an operator has accepted by a forced promotion is not reported', () => {
    const node = once().set({ cluster: { ...recordFor('n1', 'forced'), witness: '301', peerReport: '' } });
    expect([started(node).score === '-INFINITY', node.attribute(rollback)]).toEqual([false, undefined]);
  });

  test('an unproven copy that an operator has connected is not the source of a resynchronization', () => {
    const node = started(stopped().set({ cluster: { peerReport: '' } })).set({ drbd: inSync });
    expect(node.handler('before-resync-source').code).toBe(1);
    node.run('monitor');
    expect([node.drbd.connection, node.score]).toEqual(['StandAlone', '-INFINITY']);
  });
});

describe('the witness', () => {
  test('of a primary is a position from before its peer left', () => {
    const node = commits(primary(), 3);
    node.run('monitor');
    commits(node, 10).run('monitor');
    commits(node, 50)
      .set({ drbd: { ...disconnected, peerDisk: 'Outdated' } })
      .run('monitor');
    expect(node.cluster).toMatchObject({ holder: 'n1', witness: '213' });
    commits(node, 90).handler('before-resync-source');
    expect(node.cluster.witness).toBe('213');
  });

  test('is lowered if the journal of the only current copy has been recreated', () => {
    const node = commits(primary(), 0)
      .setDisk('sdb', { position: '3' })
      .remove('run/resource-agents/volume-wiki/shared-position');
    node
      .set({ drbd: { ...disconnected, peerDisk: 'Outdated' }, cluster: { ...recordFor('n1'), witness: '201' } })
      .run('monitor');
    expect(node.cluster).toMatchObject({ holder: 'n1', witness: '3' });
  });

  test('exists if the former primary leaves right after a move', () => {
    const node = primary().set({ drbd: { ...disconnected, peerDisk: 'Outdated' } });
    node.run('monitor');
    expect(node.cluster.witness).toBe('201');
  });

  test('lacks the last writes of a primary that stops just after its standby, as when both reboot', () => {
    const node = primary().setDisk('sdb', { position: '209' });
    node.set({ drbd: { ...disconnected, peerDisk: 'Outdated', writtenKib: '64' } }).run('stop');
    expect(node.cluster).toMatchObject({ holder: 'n1', witness: '201' });
  });

  test('of a secondary that takes over is its own position', () => {
    const node = secondary().setDisk('sdb', { position: '777' });
    node.set({ drbd: { ...disconnected, writtenKib: '64' } }).run('promote');
    expect(node.cluster).toMatchObject({ holder: 'n1', witness: '777' });
  });
});

test('a secondary that DRBD reconnects by itself, as after a snapshot with memory, is checked before each resynchronization', () => {
  const node = secondary().set({ drbd: disconnected, ...peerAlone(201, `proven - ${later}`) });
  expect(node.handler('before-resync-target').code).toBe(1);
  node.run('monitor');
  expect([node.handler('before-resync-target').code, node.handler('before-resync-target').code]).toEqual([0, 1]);
  node.set(peerAlone(301)).run('monitor');
  expect([node.disk().state, node.handler('before-resync-target').code]).toEqual(['Inconsistent', 0]);
});

test('a slow monitor leaves its second step to the next one', () => {
  const node = secondary().set({ drbd: { ...disconnected, connection: 'StandAlone' }, ...peerAlone(201) });
  node.after('drbdadm outdate *', { shell: 'echo 2000.00 0.00 >proc/uptime' }).run('monitor');
  expect(node.drbd).toMatchObject({ disk: 'Outdated', connection: 'StandAlone' });
  node.run('monitor');
  expect(node.drbd.connection).toBe('Connecting');
});

test('a complete resynchronization needs no proof', () => {
  const node = secondary();
  node.set({ drbd: { disk: 'Outdated', replication: 'WFSyncUUID', unsyncedKib: node.drbd.sizeKib } });
  expect(node.handler('before-resync-target').code).toBe(0);
});

test("a disk with the peer's ID is taken over only when the primary has left it behind", () => {
  const node = stopped().setDisk('sdb', { id: 'FEDCBA9876543210' });
  started(node.set(peerAlone(201, `primary 201 ${later}`)))
    .advanceClock(30)
    .run('monitor');
  expect([node.disk().id, node.attribute('volume-copy-wiki-volume')]).toEqual(['FEDCBA9876543210', 'cloned - -']);
  node
    .set(peerAlone(201, `primary 205 ${later}`))
    .advanceClock(30)
    .run('monitor');
  expect(node.disk()).toMatchObject({ id: ownId, generation: `0000000000000004:${zero}:${zero}:${zero}` });
});

describe('a copy that cannot replicate', () => {
  test('attaches without its address, can be promoted, and reports the cause to its peer', () => {
    const node = stopped()
      .setDisk('sdb', { state: 'UpToDate' })
      .set({ cluster: recordFor('n1') });
    const output = 'x.res:15: in resource systole-wiki, on n1:\n\tIP 10.0.0.1 not found on this host.';
    started(node.before('drbdadm connect *', { shell: `die 10 '${output}'` }));
    expect(node.replication).toBe('broken: cannot connect to n2: IP 10.0.0.1 not found on this host.');
    expect(node.replicationCodes).toEqual(['local-error']);
    expect(node.attribute('volume-copy-wiki-volume')).toMatch(/ IP 10.0.0.1 not found on this host.$/u);
    expect([node.score, node.run('promote').code]).toEqual(['100', 0]);
  });

  test('loads the module again after it has been unloaded', () => {
    const node = secondary();
    node.shell('drbdsetup down systole-wiki');
    node.remove('proc/drbd').advanceClock(30).run('monitor');
    expect(node.drbd.disk).toBe('Consistent');
    expect(node.read('etc/drbd.d/systole-wiki.res')).not.toContain('node-id');
  });

  test('is not in sync if the kernel would not call the handlers', () => {
    const node = secondary().write('sys/module/drbd/parameters/usermode_helper', 'disabled\n');
    node.run('monitor');
    expect(node.replication).toMatch(/^broken: cannot take over: the kernel does not call DRBD's handlers/u);
    expect(node.run('validate-all').code).toBe(5);
  });
});
