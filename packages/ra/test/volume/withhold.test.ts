/** An outdated copy is Inconsistent for DRBD while a primary could use it, and stays complete for an operator. */
import { expect, test } from 'vitest';
import { disconnected, generation, type Machine, ownId, recordFor, useMachines } from './machine.ts';

const { secondary } = useMachines();

const note = 'var/lib/drbd/systole-wiki.withheld';
const leftBehind = (): Machine =>
  secondary().set({ drbd: disconnected, cluster: { ...recordFor('n2'), peerReport: `primary - ${generation}` } });

function withheld(): Machine {
  const node = leftBehind();
  node.run('monitor');
  return node;
}

test('it is marked before it connects, and is not reported as incomplete', () => {
  const node = leftBehind();
  const { calls } = node.run('monitor');
  const [marked, connected] = ['set-gi', 'drbdadm connect'].map((text) => calls.findIndex((one) => one.includes(text)));
  expect(marked).toBeLessThan(connected ?? 0);
  expect(node.drbd).toMatchObject({ disk: 'Inconsistent', connection: 'Connecting' });
  expect([node.replicationCodes?.includes('incomplete'), node.run('locate').code]).toEqual([false, 0]);
  expect(node.run('monitor').calls.filter((call) => /set-gi|drbdadm (?:dis)?connect/u.test(call))).toEqual([]);
});

test.for([
  ['is lost', ''],
  ['returns as a secondary, perhaps with older data', `unproven 197 ${generation}`],
])('the mark is removed if the primary %s', ([, peerReport = '']) => {
  const node = withheld().set({ cluster: { peerReport } });
  node.run('monitor');
  expect([node.drbd.disk, node.read(note)]).toEqual(['Outdated', undefined]);
  expect(node.drbd.connection).toBe(peerReport === '' ? 'StandAlone' : 'Connecting');
});

test('removing the mark needs no free space', () => {
  const node = withheld().set({ cluster: { peerReport: '' } });
  node.shell('mkdir etc/drbd.d/systole-wiki.res.new');
  node.run('monitor');
  expect(node.drbd.disk).toBe('Outdated');
});

test('an operator can promote it, also after a restart', () => {
  const node = withheld();
  expect(node.run('stop').code).toBe(0);
  node.hurry().set({ cluster: recordFor('n1', 'forced') });
  expect([node.run('start').code, node.score, node.run('promote').code]).toEqual([0, '100', 0]);
});

test('it still needs the verdict of a monitor for a resynchronization', () => {
  const node = withheld().remove('run/resource-agents/volume-wiki/resync-allowed');
  expect([node.handler('before-resync-target').code, node.read(note)]).toEqual([1, expect.stringContaining(ownId)]);
});

test('it is incomplete as soon as a resynchronization begins', () => {
  const node = withheld();
  expect(node.handler('before-resync-target').code).toBe(0);
  node.set({ cluster: { peerReport: '' } }).run('monitor');
  expect([node.drbd.disk, node.replicationCodes?.[0], node.run('locate').code]).toEqual([
    'Inconsistent',
    'incomplete',
    1,
  ]);
});

test('a note from another generation does not make a copy complete', () => {
  const node = withheld();
  node.run('stop');
  node.write(note, `${ownId} 123456789ABCDEF\n`).set({ cluster: { peerReport: '' } });
  expect(node.run('locate').code).toBe(1);
  node.hurry().run('start');
  expect([node.drbd.disk, node.read(note)]).toEqual(['Inconsistent', undefined]);
});

test('a node that cannot write the note connects all the same', () => {
  const node = leftBehind().fail('sync -d *.withheld*');
  node.run('monitor');
  expect(node.drbd).toMatchObject({ disk: 'Outdated', connection: 'Connecting' });
});
