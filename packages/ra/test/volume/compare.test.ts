/** Comparing the copies: after the peer has returned, on request, and regularly. */
import { closeSync, globSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { disconnected, inSync, type Machine, ownId, recordFor, useMachines } from './machine.ts';

const { primary, secondary } = useMachines();

const mib = 1024 * 1024;
const request = 'volume-verify-wiki-volume';

function writeToDisk(node: Machine, offset: number, data: Buffer): void {
  const disk = openSync(join(node.root, 'dev/sdb'), 'r+');
  writeSync(disk, data, 0, data.length, offset);
  closeSync(disk);
}

/** Writes DRBD's activity log, with these extents of 4 MiB. */
function writeActivityLog(node: Machine, extents: readonly number[]): void {
  const block = Buffer.alloc(4096, 0xff);
  block.writeUInt32BE(0x69_cb_65_a2);
  for (const [slot, extent] of extents.entries()) block.writeUInt32BE(extent, 420 + 4 * slot);
  writeToDisk(node, 128 * mib - 9 * 4096, Buffer.concat(Array.from({ length: 8 }, () => block)));
}

/** Writes DRBD's bitmap, and its position. */
function markBlocks(node: Machine, blocks: readonly number[]): Machine {
  const [bitmap, distance] = [Buffer.alloc(4096), Buffer.alloc(4)];
  for (const block of blocks) bitmap.writeUInt8(bitmap.readUInt8(block >> 3) | (1 << (block & 7)), block >> 3);
  distance.writeInt32BE(-72);
  writeToDisk(node, 128 * mib - 10 * 4096, bitmap);
  writeToDisk(node, 128 * mib - 4096 + 76, distance);
  return node;
}

/** Makes a verification find one block that differs. */
function damage(node: Machine, atMib: number): Machine {
  writeToDisk(node, atMib * mib, Buffer.from('version of n1'));
  return markBlocks(node, [atMib * 256]).set({ drbd: { differenceAtMib: String(atMib) } });
}

const kept = 'volume-kept-wiki-volume';
const differences = 'volume-differences-wiki-volume';
const keptFile = (node: Machine, name: string): string | undefined =>
  node.read(globSync(`var/lib/drbd/systole-wiki.differences/*/${name}`, { cwd: node.root })[0] ?? 'none');

/** The calls with which the next few monitors make DRBD overwrite the peer. */
const overwrites = (node: Machine, monitors = 3): readonly string[] =>
  Array.from({ length: monitors }, () => node.advanceClock(10).run('monitor').calls)
    .flat()
    .filter((call) => /^drbdadm disconnect|^drbdsetup invalidate/u.test(call));

/** The ranges that were verified, in MiB. */
const verified = (calls: readonly string[]): readonly string[] =>
  calls
    .filter((call) => call.startsWith('drbdsetup verify'))
    .map((call) => [...call.matchAll(/\d+(?=s)/gu)].map(([sectors]) => Number(sectors) / 2048).join('-'));

describe('when the peer has returned', () => {
  function returned(extents?: readonly number[]): Machine {
    const node = primary();
    if (extents !== undefined) writeActivityLog(node, extents);
    node.set({ drbd: { ...disconnected, suspended: 'fencing' } }).handler('fence-peer');
    return node.set({ drbd: { ...inSync, suspended: 'no' } });
  }

  test('only the extents that were written before it left are compared, and then the record is released', () => {
    const node = returned([0, 2, 12]).set({ drbd: { differenceAtMib: '30' } });
    node.before('drbdsetup verify *', { shell: '[ "$holder" = n1 ] || unsupported' });
    expect(verified(node.run('monitor').calls)).toEqual(['0-12', '48-52']);
    node.run('monitor');
    expect(node.cluster.holder).toBe('');
  });

  test('a difference there is repaired only after a complete comparison, when both versions have been kept', () => {
    const node = damage(returned([0, 12]), 50);
    expect(verified(node.run('monitor').calls)).toEqual(['0-4', '48-52', '0-256']);
    expect([overwrites(node), node.cluster.holder]).toEqual([[], 'n1']);
    expect(keptFile(node, '12800+1')).toMatch(/^version of n1/u);
    expect(overwrites(node.set({ cluster: { peerKept: '4 kept' } }), 1)).toEqual(['drbdadm disconnect systole-wiki']);
    expect([node.cluster.holder, node.attribute(differences)]).toEqual(['n1', undefined]);
  });

  test('after a takeover, the whole volume is compared once, while the former primary already counts', () => {
    const node = secondary().set({ drbd: disconnected });
    node.run('promote');
    writeActivityLog(node, [0]);
    node.set({ drbd: inSync });
    const calls = [1, 2, 3].flatMap(() => node.advanceClock(700).run('monitor').calls);
    expect([verified(calls).filter((range) => range === '0-256'), node.cluster.holder]).toEqual([['0-256'], '']);
  });

  const resyncing = { ...inSync, replication: 'WFBitMapS', peerDisk: 'Outdated' };

  test.for([
    ['stays', inSync, 'monitor', []],
    ['is still incomplete when it leaves', { ...disconnected, peerDisk: 'Inconsistent' }, 'monitor', []],
    ['leaves', { ...disconnected, peerDisk: 'Outdated' }, 'monitor', ['48-52']],
    ['loses its disk', { ...inSync, peerDisk: 'Diskless' }, 'monitor', ['48-52']],
    ['is losing its disk', { ...inSync, peerDisk: 'Failed' }, 'monitor', ['48-52']],
    ['leaves and returns', resyncing, 'handler', ['48-52']],
  ] as const)(
    'the writes after a resynchronization are compared as needed, if the peer %s',
    ([, drbd, next, ranges]) => {
      const node = secondary().set({ drbd: { ...resyncing, role: 'Primary' } });
      writeActivityLog(node, [12]);
      node.handler('before-resync-source');
      node.set({ drbd: { ...drbd, role: 'Primary' } });
      if (next === 'monitor') node.run('monitor');
      else node.handler('before-resync-source');
      expect(verified(node.set({ drbd: { ...inSync, role: 'Primary' } }).run('monitor').calls)).toEqual(ranges);
    },
  );

  test('everything is compared if the activity log is unreadable', () => {
    expect(verified(returned().run('monitor').calls)).toEqual(['0-64']);
  });

  test('everything is compared after a forced promotion, whose copy may be a snapshot', () => {
    const node = secondary().set({ drbd: { ...disconnected, disk: 'Outdated' }, cluster: recordFor('n1', 'forced') });
    writeActivityLog(node, [0]);
    node.run('promote');
    expect(verified(node.set({ drbd: inSync }).run('monitor').calls)).toEqual(['0-64']);
  });

  test('an interrupted comparison confirms nothing, and is repeated', () => {
    const node = returned([0]).after('drbdsetup verify *', { drbd: disconnected });
    node.run('monitor');
    expect(verified(node.clearHooks().set({ drbd: inSync }).run('monitor').calls)).toEqual(['0-4']);
  });
});

describe('a complete comparison', () => {
  const requested = (): Machine => primary().write(`stand-ins/attributes/${request}`, 'requested').advanceClock(10);

  test('reports when the copies were found equal, and leaves no algorithm for the next connection', () => {
    const node = requested();
    expect(verified(node.run('monitor').calls)).toEqual(['0-256']);
    expect(node.attribute(request)).toBe('finished 0');
    expect(node.attribute('volume-verified-wiki-volume')).toMatch(/^\d{10} 0$/u);
    node.set({ drbd: disconnected }).run('monitor');
    expect(node.drbd.verifyAlgorithm).toBe('');
  });

  test.for([
    ['on request', requested],
    ['by schedule', () => primary().write('var/lib/drbd/systole-wiki.verified', `${ownId} 1000\n`)],
  ] as const)('%s keeps what differs, names its file, overwrites nothing, and allows a failover', ([, prepare]) => {
    const node = damage(prepare(), 7).set({ cluster: { peerKept: '4 kept' } });
    expect([overwrites(node, 4), node.cluster.holder]).toEqual([[], '']);
    expect([node.attribute(request), node.attribute(kept)]).toEqual(['differs 4', '4 kept /srv/wiki/wiki.db']);
    expect(node.attribute(differences)).toMatch(/^\d{10} 4 \/srv\/wiki\/wiki.db$/u);
    expect(node.attribute('volume-verified-wiki-volume')).toBeUndefined();
    expect(keptFile(node, '1792+1')).toMatch(/^version of n1/u);
  });

  test('makes the standby keep its version too, with every run of marked blocks', () => {
    const blocks = [3, 4, ...Array.from({ length: 2000 }, (_, index) => 1000 + index), 16_383];
    const node = markBlocks(secondary(), blocks);
    node.set({ drbd: { unsyncedKib: String(4 * blocks.length), freeRootBlocks: '5000' } }).run('monitor');
    expect(keptFile(node, 'blocks')).toBe('3 2\n1000 2000\n16383 1\n');
    expect([node.replication, node.score, node.attribute(differences)]).toEqual(['in-sync', '100', undefined]);
    node.set({ drbd: disconnected }).run('monitor');
    expect([node.attribute(kept), keptFile(node, '3+2')?.length]).toEqual([undefined, 8192]);
  });

  test('waits for the bitmap until a slow range has been verified', () => {
    const node = markBlocks(secondary(), [3]).set({ drbd: { replication: 'VerifyT', unsyncedKib: '8' } });
    node.after('sleep 1', { drbd: { replication: 'Established', unsyncedKib: '4' } }, { first: 15 }).run('monitor');
    expect(keptFile(node, 'blocks')).toBe('3 1\n');
    expect(node.attribute(kept)).toMatch(/^4 kept/u);
  });

  const chosen = (): Machine =>
    damage(primary().write(`stand-ins/attributes/${request}`, 'repair'), 40).set({ cluster: { peerKept: '4 kept' } });

  test.for([
    ['the peer has not kept its version', (node: Machine) => node.set({ cluster: { peerKept: '' } }), /^4 kept/u],
    ['the peer has kept other blocks', (node: Machine) => node.set({ cluster: { peerKept: '8 kept' } }), /^4 kept/u],
    [
      'this node has no room',
      (node: Machine) => node.set({ drbd: { freeRootBlocks: '1' } }),
      /^4 failed .* free space/u,
    ],
    ['the bitmap has other blocks', (node: Machine) => markBlocks(node, [1, 2]), /^4 failed .* bitmap/u],
  ] as const)('with a source repairs nothing while %s', ([, change, report]) => {
    const node = change(chosen());
    expect(overwrites(node, 4)).toEqual([]);
    expect(node.attribute(kept)).toMatch(report);
  });

  function repairing(): Machine {
    const node = chosen();
    writeActivityLog(node, [0]);
    expect([overwrites(node), node.cluster.holder]).toEqual([['drbdadm disconnect systole-wiki'], 'n1']);
    node.run('monitor');
    return node.set({ drbd: { ...inSync, unsyncedKib: '0' } });
  }

  test('with a source succeeds only after the repaired blocks have been compared again', () => {
    const node = repairing().set({ drbd: { differenceAtMib: '' } });
    expect(node.attribute(request)).toBe('repairing 4');
    expect(verified(node.run('monitor').calls)).toEqual(['40-41', '0-4']);
    node.run('monitor');
    expect([node.attribute(request), node.attribute(differences), node.cluster.holder]).toEqual([
      'finished 4',
      undefined,
      '',
    ]);
  });

  test('with a source copies everything if the first repair has copied nothing', () => {
    const node = repairing();
    expect(overwrites(node)).toEqual(['drbdsetup invalidate-remote 100']);
    expect([node.attribute(request), node.cluster.holder]).toEqual(['repairing 4', 'n1']);
  });

  test('with a source does not survive a demotion', () => {
    const node = chosen().set({ cluster: { peerKept: '' } });
    overwrites(node);
    node.run('demote');
    node.run('promote');
    expect(overwrites(node.set({ cluster: { peerKept: '4 kept' } }))).toEqual([]);
  });

  test('that is interrupted has no result', () => {
    const node = requested().after('drbdsetup verify *', { drbd: disconnected });
    node.run('monitor');
    expect(node.attribute(request)).toBe('failed the replication was interrupted');
    expect(node.attribute('volume-verified-wiki-volume')).toBeUndefined();
  });

  test.for([
    ['starts by itself after a week', '1000', '', {}, 1],
    ['does not start on a volume that has just been created or upgraded', undefined, '', {}, 0],
    ['does not start if the peer has run one recently', '1000', `${Math.floor(Date.now() / 1000) - 3600} 0`, {}, 0],
    ['can be disabled', '1000', '', { verify_interval: '0' }, 0],
  ] as const)('%s', ([, since, peerVerified, parameters, count]) => {
    const node = primary().set({ cluster: { peerVerified } });
    if (since !== undefined) node.write('var/lib/drbd/systole-wiki.verified', `${ownId} ${since}\n`);
    expect(verified(node.run('monitor', parameters).calls)).toHaveLength(count);
  });
});
