/** Comparing the copies: after the peer has returned, on request, and regularly. */
import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { disconnected, inSync, type Machine, ownId, recordFor, useMachines } from './machine.ts';

const { primary, secondary } = useMachines();

const mib = 1024 * 1024;
const request = 'volume-verify-wiki-volume';

/** Writes DRBD's activity log, with these extents of 4 MiB. */
function writeActivityLog(node: Machine, extents: readonly number[]): void {
  const block = Buffer.alloc(4096, 0xff);
  block.writeUInt32BE(0x69_cb_65_a2);
  for (const [slot, extent] of extents.entries()) block.writeUInt32BE(extent, 420 + 4 * slot);
  const disk = openSync(join(node.root, 'dev/sdb'), 'r+');
  writeSync(disk, Buffer.concat(Array.from({ length: 8 }, () => block)), 0, 8 * 4096, 128 * mib - 9 * 4096);
  closeSync(disk);
}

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

  test('a difference there makes it a target of a full resynchronization', () => {
    const node = returned([0, 12]).set({ drbd: { differenceAtMib: '50' } });
    node.run('monitor');
    expect([node.drbd.peerDisk, node.cluster.holder]).toEqual(['Inconsistent', 'n1']);
  });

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

  test('bans a standby that differs, and then reconnects to repair it', () => {
    const node = requested().set({ drbd: { differenceAtMib: '7' } });
    node.run('monitor');
    expect([node.attribute(request), node.cluster.holder]).toEqual(['finished 4', 'n1']);
    const changes = node.run('monitor').calls.filter((call) => /^drbdadm (?:dis)?connect/u.test(call));
    expect(changes).toEqual(['drbdadm disconnect systole-wiki', 'drbdadm connect systole-wiki']);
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
