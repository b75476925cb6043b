/** The steps with which the volume agent's monitor repairs a volume, and what it reports. */
import { describe, expect, test } from 'vitest';
import { copiesWith, disconnected, inSync, type Machine, ownId, recordFor, useMachines } from './machine.ts';

const { primary, secondary, stopped } = useMachines();

const standAlone = { ...disconnected, connection: 'StandAlone' };
const connectionsOf = (node: Machine): readonly string[] =>
  node.run('monitor').calls.filter((call) => call.startsWith('drbdadm connect'));

describe('the connection', () => {
  test('a disconnected secondary outdates itself only if the record names the peer', () => {
    const node = secondary().set({ drbd: disconnected });
    node.run('monitor');
    expect([node.drbd.disk, node.score]).toEqual(['UpToDate', '100']);
    node.set({ cluster: recordFor('n2') }).run('monitor');
    expect([node.drbd.disk, node.score]).toEqual(['Outdated', '-INFINITY']);
    expect(node.replication).toBe('broken: outdated, and not connected to n2 (10.0.0.2 port 7800)');
  });

  test('only the node that the record does not name discards its changes in a split brain', () => {
    const [plain, discarding] = ['drbdadm connect systole-wiki', 'drbdadm connect --discard-my-data systole-wiki'];
    expect(connectionsOf(primary().set({ drbd: standAlone, cluster: recordFor('n1') }))).toEqual([plain]);
    expect(connectionsOf(secondary().set({ drbd: standAlone }))).toEqual([plain]);
    const loser = secondary().set({ drbd: { ...standAlone, disk: 'Outdated' }, cluster: recordFor('n2') });
    expect(connectionsOf(loser)).toEqual([discarding]);
  });

  test('a slow step leaves the others to the next monitor, but the state is still reported', () => {
    const node = secondary().set({ drbd: standAlone, cluster: recordFor('n2') });
    node.after('drbd* outdate *', {
      shell: 'clock=$(cat proc/uptime); echo "$((${clock%%.*} + 11)).00 0.00" >proc/uptime',
    });
    expect([connectionsOf(node), node.score]).toEqual([[], '-INFINITY']);
    expect(connectionsOf(node)).toHaveLength(1);
  });

  test('a monitor of a healthy volume logs nothing', () => {
    expect([primary().run('monitor').stderr, secondary().run('monitor').stderr]).toEqual(['', '']);
  });

  test('a resynchronization is reported with its progress', () => {
    const node = secondary().set({ drbd: { disk: 'Inconsistent', replication: 'SyncTarget', unsyncedKib: '16384' } });
    node.run('monitor');
    expect([node.score, node.replication]).toEqual([
      '-INFINITY',
      'catching-up lag=16777216B: resynchronizing, 75% done',
    ]);
  });
});

describe('a failed disk', () => {
  const failed = { disk: 'Diskless' };

  test('takes a secondary down without a graceful disconnect, and is looked for every 20 s', () => {
    const node = secondary().set({ drbd: failed }).hurry();
    const { code, calls } = node.run('monitor');
    expect([code, node.drbd.up, node.score]).toEqual([0, '', '-INFINITY']);
    expect(calls).toContain('drbdadm disconnect --force systole-wiki');
    node.advanceClock(15).run('monitor');
    expect(node.drbd.up).toBe('');
    node.advanceClock(5).run('monitor');
    expect(node.drbd).toMatchObject({ up: 'yes', disk: 'Consistent' });
  });

  test('makes a primary give up its score, without failing, while the peer is in sync', () => {
    const node = primary().set({ drbd: failed });
    expect([node.run('monitor').code, node.score, node.replication]).toEqual([
      8,
      '-INFINITY',
      'broken: the disk has failed',
    ]);
  });

  test('fails a primary that has no peer', () => {
    expect(
      primary()
        .set({ drbd: { ...disconnected, ...failed } })
        .run('monitor').code,
    ).toBe(9);
  });

  test("keeps a primary's data from being copied out until the disk has caught up", () => {
    const node = primary().set({ drbd: failed });
    expect(node.run('monitor').calls).toContainEqual(expect.stringMatching(/^sync .*\.bypassed /u));
    node.run('demote');
    node.set({ drbd: { ...disconnected, disk: 'Consistent' } }).run('monitor');
    expect(node.run('locate')).toMatchObject({ code: 1, stdout: '', reason: expect.stringContaining('missed writes') });
    node.set({ drbd: inSync }).run('monitor');
    expect(node.run('locate').code).toBe(0);
  });
});

describe('a disk that is replaced in the parameters', () => {
  const newId = '2222222222222222';
  function replaced(node: Machine): Machine {
    node.addDisk('sdc').parameters['copies'] = copiesWith(newId, 'sdc');
    expect(node.run('initialize').code).toBe(0);
    return node;
  }

  test('is attached by a secondary immediately', () => {
    const node = replaced(secondary());
    expect([node.run('reload-agent').code, node.drbd.backing, node.disk('sdb').id]).toEqual([0, 'sdc', ownId]);
  });

  test('can be erased again while the primary stays mounted on the old disk', () => {
    const node = replaced(primary());
    const { mountPoints } = node;
    expect([node.run('erase').code, node.disk('sdc').id, node.mountPoints]).toEqual([0, '', mountPoints]);
  });

  test('makes a primary give up its score, but only while the peer is in sync', () => {
    const node = replaced(primary());
    expect([node.run('monitor').code, node.score, node.drbd.backing]).toEqual([8, '-INFINITY', 'sdb']);
    node.set({ drbd: disconnected }).run('monitor');
    expect(node.score).toBe('100');
  });
});

describe('the size', () => {
  test('the device grows first, then the file system, and then the size is published', () => {
    const node = primary();
    const monitor = (): readonly unknown[] => {
      node.run('monitor', { size: '100' });
      return [
        Number(node.drbd.sizeKib) >= 100 * 1024,
        node.disk().fileSystemMib,
        node.attribute('volume-size-wiki-volume'),
      ];
    };
    expect([monitor(), monitor(), monitor()]).toEqual([
      [true, '64', undefined],
      [true, '100', undefined],
      [true, '100', '100'],
    ]);
    expect(node.run('monitor', { size: '100' }).calls.join()).not.toMatch(/resize|dumpe2fs/u);
  });

  test('nothing shrinks', () => {
    const node = primary();
    expect(node.run('monitor', { size: '32' }).calls.join()).not.toContain('resize');
    expect(node.attribute('volume-size-wiki-volume')).toBe('64');
  });

  test('a last block group that ext4 has left out does not cause endless resizing', () => {
    const node = primary().setDisk('sdb', { fileSystemMib: '128' });
    expect(node.run('monitor', { size: '130' }).calls.join()).not.toContain('resize');
    expect(node.attribute('volume-size-wiki-volume')).toBe('130');
  });
});

describe("DRBD's configuration", () => {
  const file = 'etc/drbd.d/systole-wiki.res';
  const adjust = 'drbdadm adjust systole-wiki';

  test('is applied only when the parameters change', () => {
    const node = primary();
    expect(node.run('monitor').calls).not.toContain(adjust);
    expect(node.run('reload-agent', { port: '7801' }).calls).toContain(adjust);
    expect(node.read(file)).toContain(':7801;');
  });

  test('is written again if it has been deleted', () => {
    const node = primary();
    const original = node.read(file);
    node.remove(file).run('monitor');
    expect(node.read(file)).toBe(original);
  });

  test('is applied again after a failure', () => {
    const node = primary().fail('drbdadm adjust *', { last: 1 });
    const attempts = [1, 2, 3].map(() => node.run('monitor', { port: '7801' }).calls.includes(adjust));
    expect(attempts).toEqual([true, true, false]);
  });
});

test('a score that could not be sent is sent by the next monitor', () => {
  const node = secondary()
    .set({ cluster: recordFor('n2') })
    .fail('crm_attribute --promotion*', { last: 1 });
  node.run('monitor');
  node.run('monitor');
  expect(node.score).toBe('-INFINITY');
});

test('a secondary points to the network only after both nodes have been trying to connect for a while', () => {
  const node = secondary().set({ drbd: disconnected });
  const isBlamed = (peerReport: string): boolean | undefined => {
    node.set({ cluster: { peerReport } }).advanceClock(20).run('monitor');
    return node.replicationCodes?.includes('unreachable');
  };
  node.set({ cluster: recordFor('n2') });
  expect(['', '', 'primary - -', 'primary - -'].map((report) => isBlamed(report))).toEqual([false, false, false, true]);
});

test.for([
  ['sdc', 'Consistent'],
  ['mapper/data', 'Diskless'],
] as const)('a copy that was configured on %s, and whose ID is on a plain disk, is %s', ([configured, state]) => {
  const node = stopped();
  node.run('start', { copies: copiesWith(ownId, configured) });
  expect(node.drbd.disk).toBe(state);
});
