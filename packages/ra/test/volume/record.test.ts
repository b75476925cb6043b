/** The volume agent's one rule: a node writes without its peer only after the cluster has recorded that. */
import { describe, expect, test } from 'vitest';
import { disconnected, inSync, type Machine, noRecord, recordFor, recordId, useMachines } from './machine.ts';

const { primary, secondary } = useMachines();

const suspendedPrimary = (): Machine => primary().set({ drbd: { ...disconnected, suspended: 'fencing' } });
const peerOutdated = 4;
const whileLocked = { shell: 'real-flock -n run/resource-agents/volume-wiki/record.lock true && die 1 "not locked"' };

test.for([
  ['fence-peer', suspendedPrimary, peerOutdated],
  ['before-resync-source', () => primary().set({ drbd: { replication: 'WFBitMapS', peerDisk: 'Consistent' } }), 0],
  ['before-resync-target', () => secondary().set({ drbd: { replication: 'WFSyncUUID', disk: 'Inconsistent' } }), 0],
] as const)('%s does not call drbdsetup, because another such call may be waiting for it', ([name, prepare, code]) => {
  const result = prepare().handler(name);
  expect(result.code).toBe(code);
  expect(result.calls).not.toContainEqual(expect.stringMatching(/^drbdsetup/u));
});

describe('the fence-peer handler', () => {
  test('claims the record under the lock, and only then lets DRBD resume', () => {
    const node = suspendedPrimary().before('systole-copies *', whileLocked).hurry();
    expect(node.handler('fence-peer').code).toBe(peerOutdated);
    expect(node.cluster.holder).toBe('n1');
  });

  test.for([
    ['after a disconnect by hand', { connection: 'StandAlone' }, peerOutdated, 'n1'],
    ['without a disk', { disk: 'Diskless' }, 1, ''],
    ['once the peer is back', { connection: 'Connected', replication: 'WFBitMapS', peerDisk: 'Consistent' }, 1, ''],
  ] as const)('claims only for a current copy that is alone: %s', ([, drbd, code, holder]) => {
    const node = suspendedPrimary().set({ drbd });
    const result = node.handler('fence-peer');
    expect([result.code, node.cluster.holder]).toEqual([code, holder]);
    expect(result.calls).not.toContainEqual(expect.stringMatching(/^drbdsetup/u));
  });

  test('keeps writes suspended without quorum, and logs why', () => {
    const node = suspendedPrimary()
      .set({ cluster: { quorum: '' } })
      .hurry();
    expect(node.handler('fence-peer').code).toBe(1);
    expect(node.read('stand-ins/syslog')).toContain('writes stay suspended');
  });

  test('retries until quorum returns', () => {
    const node = suspendedPrimary().set({ cluster: { quorum: '' } });
    node.after('sleep *', { cluster: { quorum: 'yes' } }, { first: 2 });
    expect(node.handler('fence-peer').code).toBe(peerOutdated);
    expect(node.cluster.holder).toBe('n1');
  });

  test('refuses immediately if the record names the peer', () => {
    const node = suspendedPrimary().set({ cluster: recordFor('n2') });
    const { code, calls } = node.handler('fence-peer');
    expect([code, node.cluster.holder]).toEqual([1, 'n2']);
    expect(calls).not.toContainEqual(expect.stringMatching(/^sleep/u));
  });

  test.for([
    ['creates', noRecord, 'systole-copies claim *'],
    ['renews', recordFor('n1'), 'systole-copies claim *'],
  ] as const)('loses to a peer that is recorded just before it %s the record', ([, cluster, write]) => {
    const node = suspendedPrimary()
      .set({ cluster })
      .before(write, { cluster: recordFor('n2') });
    expect([node.handler('fence-peer').code, node.cluster.holder]).toEqual([1, 'n2']);
  });

  test('does not claim after the link has returned', () => {
    const node = primary();
    expect([node.handler('fence-peer').code, node.cluster.holder]).toEqual([1, '']);
  });

  test('does not claim for a copy that is only Consistent', () => {
    const node = secondary().set({ drbd: { ...disconnected, disk: 'Consistent' } });
    expect([node.handler('fence-peer').code, node.cluster.holder]).toEqual([1, '']);
  });

  test('gives each claim a new ID, so that a delayed release does not remove the claim', () => {
    const node = suspendedPrimary().set({ cluster: recordFor('n1') });
    expect(node.handler('fence-peer').code).toBe(peerOutdated);
    const { claimId } = node.cluster;
    expect(node.handler('fence-peer').code).toBe(peerOutdated);
    expect(new Set([`${recordId}-earlier`, claimId, node.cluster.claimId]).size).toBe(3);
  });
});

describe('if both sides of a partition can have quorum', () => {
  test.for([
    ['n2', 1, ''],
    ['n3 n2', 1, ''],
    ['n22', peerOutdated, 'n1'],
  ] as const)('with the unbound nodes %s, the handler exits with %i', ([unbound, code, holder]) => {
    const node = suspendedPrimary().set({ cluster: { unbound } }).hurry();
    expect([node.handler('fence-peer').code, node.cluster.holder]).toEqual([code, holder]);
  });

  test('a claim does not count if the peer is lost while it is written', () => {
    const node = suspendedPrimary()
      .set({ cluster: { unboundAfterChange: 'n2' } })
      .hurry();
    expect([node.handler('fence-peer').code, node.cluster.holder]).toEqual([1, 'n1']);
  });
});

describe('the handler before a resynchronization', () => {
  const source = { replication: 'WFBitMapS', peerDisk: 'Outdated' };

  test('claims the record under the lock', () => {
    const node = primary().set({ drbd: source }).before('systole-copies *', whileLocked);
    expect([node.handler('before-resync-source').code, node.cluster.holder]).toEqual([0, 'n1']);
  });

  test.for([
    ['the record names the peer', recordFor('n2')],
    ['there is no quorum', { quorum: '' }],
  ] as const)('postpones it if %s', ([, cluster]) => {
    const node = primary().set({ drbd: source, cluster });
    expect(node.handler('before-resync-source').code).toBe(1);
    expect(node.cluster).toMatchObject(cluster);
  });
});

describe('a primary that loses its disk while it has the record', () => {
  const starting = { connection: 'Connected', replication: 'WFBitMapS', peerDisk: 'Consistent', suspended: 'no' };
  /** DRBD shows this after a complete resynchronization, and also after one that never began. */
  const diskless = { ...inSync, disk: 'Diskless' };

  function reconnected(): Machine {
    const node = suspendedPrimary();
    expect(node.handler('fence-peer').code).toBe(peerOutdated);
    return node.set({ drbd: starting });
  }

  test('keeps the record and disconnects if the resynchronization had not begun', () => {
    const node = reconnected();
    expect(node.run('monitor').code).toBe(8);
    expect(node.set({ drbd: diskless }).run('monitor').code).toBe(9);
    expect([node.cluster.holder, node.drbd.connection, node.score]).toEqual(['n1', 'StandAlone', '-INFINITY']);
  });

  test('refuses the resynchronization if that happens during its claim, and keeps the record when it stops', () => {
    const node = reconnected().before('systole-copies claim *', { drbd: diskless });
    expect(node.handler('before-resync-source').code).toBe(1);
    expect([node.run('stop').code, node.cluster.holder]).toEqual([0, 'n1']);
  });

  test('keeps the record although a slow monitor had seen both disks in sync before the claim', () => {
    const runtime = 'run/resource-agents/volume-wiki';
    // The fence-peer handler begins its claim during the monitor, and has finished it when the monitor gets the lock.
    const claim = { drbd: disconnected, cluster: recordFor('n1'), shell: `: >${runtime}/peer-stale` };
    const node = primary()
      .after('drbdsetup events2 *', claim, { last: 1 })
      .before('flock *', { shell: `rm -f ${runtime}/shared-position` });
    expect(node.run('monitor').calls).toContainEqual(expect.stringMatching(/^flock/u));
    expect([node.clearHooks().set({ drbd: diskless }).run('monitor').code, node.cluster.holder]).toEqual([9, 'n1']);
  });

  test('keeps the record if the link fails while a monitor notes that both disks are in sync', () => {
    const node = reconnected().set({ drbd: inSync });
    node.before('flock *', { drbd: disconnected }, { last: 1 }).run('monitor');
    expect([node.clearHooks().set({ drbd: diskless }).run('monitor').code, node.cluster.holder]).toEqual([9, 'n1']);
  });

  test('keeps the record if the peer had refused an earlier resynchronization', () => {
    const node = reconnected();
    expect(node.handler('before-resync-source').code).toBe(0);
    expect(node.set({ drbd: { ...disconnected, peerDisk: 'Inconsistent' } }).run('monitor').code).toBe(8);
    expect([node.set({ drbd: diskless }).run('monitor').code, node.cluster.holder]).toEqual([9, 'n1']);
  });

  test('hands over after a resynchronization that no monitor has seen', () => {
    const node = reconnected();
    expect(node.handler('before-resync-source').code).toBe(0);
    expect([node.set({ drbd: diskless }).run('monitor').code, node.cluster.holder]).toEqual([8, '']);
  });

  test('hands over if a monitor has seen both disks in sync', () => {
    const node = reconnected().set({ drbd: inSync }).fail('systole-copies release *');
    expect([node.run('monitor').code, node.cluster.holder]).toEqual([8, 'n1']);
    expect([node.clearHooks().set({ drbd: diskless }).run('monitor').code, node.cluster.holder]).toEqual([8, '']);
  });
});

describe('the monitor', () => {
  test('releases its own record under the lock once the peer is in sync', () => {
    const node = primary()
      .set({ cluster: recordFor('n1') })
      .before('systole-copies release *', whileLocked);
    expect([node.run('monitor').code, node.cluster.holder]).toEqual([8, '']);
  });

  test('keeps the record if the link fails before it has the lock', () => {
    const node = primary()
      .set({ cluster: recordFor('n1') })
      .before('flock *', { drbd: disconnected });
    expect([node.run('monitor').code, node.cluster.holder]).toEqual([8, 'n1']);
  });

  test('does not remove a claim that is newer than its release', () => {
    const node = primary()
      .set({ cluster: recordFor('n1') })
      .before('systole-copies release *', { cluster: recordFor('n1', 'later') });
    node.run('monitor');
    expect(node.cluster).toMatchObject(recordFor('n1', 'later'));
  });

  test("never releases the peer's record", () => {
    const node = secondary().set({ drbd: inSync, cluster: recordFor('n2') });
    node.run('monitor');
    expect([node.cluster.holder, node.score]).toEqual(['n2', '-INFINITY']);
  });

  test('releases the record of a secondary that DRBD has found to be older than its peer', () => {
    const node = secondary().set({ drbd: { disk: 'Outdated', replication: 'WFBitMapT' }, cluster: recordFor('n1') });
    node.run('monitor');
    expect(node.cluster.holder).toBe('');
  });

  test('claims the record and resumes the writes after the handler has given up', () => {
    const node = suspendedPrimary();
    expect([node.run('monitor').code, node.cluster.holder, node.drbd.suspended]).toEqual([8, 'n1', 'no']);
  });

  test('claims the record for a primary whose peer has left gracefully', () => {
    const node = primary().set({ drbd: { ...disconnected, peerDisk: 'Outdated' } });
    expect([node.run('monitor').code, node.cluster.holder]).toEqual([8, 'n1']);
  });
});

test.for(['monitor', 'demote', 'stop'])('%s never resumes writes without the record', (action) => {
  const node = suspendedPrimary().set({ cluster: { quorum: '' } });
  expect(node.run(action).calls).not.toContain('drbdadm resume-io systole-wiki');
});

test('the monitor does not resume writes if the peer is recorded before it has the lock', () => {
  const node = suspendedPrimary().before('flock *', { cluster: recordFor('n2') });
  node.run('monitor');
  expect([node.drbd.suspended, node.cluster.holder, node.score]).toEqual(['fencing', 'n2', '-INFINITY']);
});

test('a record that cannot be read is not taken for a missing one', () => {
  const node = secondary()
    .set({ cluster: recordFor('n2') })
    .fail('systole-copies sole-copy *');
  expect(node.run('promote').reason).toContain('cannot read the record');
  expect(node.drbd.role).toBe('Secondary');
});

describe('a secondary that stops gracefully', () => {
  const besidePrimary = (): Machine => secondary().set({ drbd: { peerRole: 'Primary' } });

  test('records the primary, with its own position as the witness', () => {
    const node = besidePrimary().before('systole-copies claim *', whileLocked);
    expect([node.run('stop').code, node.disk().state]).toEqual([0, 'Outdated']);
    expect(node.cluster).toMatchObject({ holder: 'n2', witness: '201' });
  });

  test('records nothing if the primary was lost before DRBD could outdate this copy', () => {
    const node = besidePrimary().before('drbdadm disconnect *', { drbd: disconnected });
    expect([node.run('stop').code, node.cluster.holder]).toEqual([0, '']);
  });

  test('stops even if the record cannot be written', () => {
    const node = besidePrimary().set({ cluster: { quorum: '' } });
    expect([node.run('stop').code, node.drbd.up]).toEqual([0, '']);
  });
});

describe('a promotion after an expired lease', () => {
  const afterLease = { CRM_meta_lease_expired_on: 'n2' };
  const besidePrimary = (): Machine =>
    secondary()
      .set({ drbd: { peerRole: 'Primary' } })
      .hurry();

  test('breaks the link to a running primary, and claims the record', () => {
    const node = besidePrimary();
    expect(node.run('promote', afterLease).code).toBe(0);
    expect([node.drbd.role, node.drbd.connection, node.cluster.holder]).toEqual(['Primary', 'StandAlone', 'n1']);
  });

  test.for([recordFor('n2'), { quorum: '' }])('fails without the record', (cluster) => {
    const node = besidePrimary().after('drbdadm disconnect *', { cluster });
    expect([node.run('promote', afterLease).code, node.drbd.role]).toEqual([1, 'Secondary']);
  });

  test('is the only one that displaces a running primary', () => {
    const node = besidePrimary();
    expect([node.run('promote', { CRM_meta_lease_expired_on: 'n22' }).code, node.drbd.connection]).toEqual([
      1,
      'Connected',
    ]);
  });
});

test.for(['', 'n2 id', 'n2 id unknown -'])('the answer "%s" is not taken for a record', (answer) => {
  const node = secondary().before('systole-copies *', { shell: `echo '${answer}'; exit 0` });
  expect([node.run('promote').reason, node.drbd.role]).toEqual([
    expect.stringContaining('cannot read the record'),
    'Secondary',
  ]);
});
