/** A disk that stops responding without returning errors. */
import { expect, test } from 'vitest';
import { disconnected, inSync, type Machine, useMachines } from './machine.ts';

const { primary, secondary } = useMachines();

const attribute = 'volume-stall-wiki-volume';
const [promoted, failed, degraded] = [8, 9, 191];

/** The exit code of a monitor after each number of seconds. */
const monitorAfter = (node: Machine, ...seconds: readonly number[]): readonly (number | null)[] =>
  seconds.map((wait) => node.advanceClock(wait).run('monitor').code);

function stalled(): Machine {
  const node = primary().set({ drbd: { pendingRequests: '3' } });
  expect(monitorAfter(node, 0, 14, 1)).toEqual([promoted, promoted, degraded]);
  return node;
}

const answered = (node: Machine): Machine =>
  node.set({ cluster: { peerStall: node.attribute(attribute)?.replace('stalled', 'responding') ?? '' } });

test('is reported, and after a minute the primary fails, keeps its score, and does not wait for the unmount', () => {
  const node = answered(stalled());
  expect([node.replicationCodes, node.score]).toEqual([['disk-hung'], '100']);
  expect(monitorAfter(node, 5, 39, 1)).toEqual([degraded, degraded, failed]);
  expect(node.score).toBe('100');
  expect(node.run('monitor').reason).toMatch(/has not responded for 60 s.*\[code=disk-hung\]$/u);
  const { code, calls } = node.run('stop');
  expect([code, calls.filter((call) => call.startsWith('umount'))]).toEqual([1, []]);
});

const stranded = (): Machine => primary().set({ drbd: { ...disconnected, disk: 'Diskless', suspended: 'fencing' } });

test.for(['demote', 'stop'])('without its disk and its peer, %s neither unmounts nor resumes the writes', (action) => {
  const node = stranded().hurry();
  const { code, reason, calls } = node.run(action);
  expect([code, calls.filter((call) => call.startsWith('umount')), node.drbd.suspended]).toEqual([1, [], 'fencing']);
  expect(reason).toContain('it has no usable disk, and n2 is not connected');
});

test('a demotion without a disk succeeds if the peer reconnects while it waits', () => {
  const node = stranded().after('sleep *', { drbd: { ...inSync, disk: 'Diskless', suspended: 'no' } });
  expect([node.run('demote').code, node.drbd.role]).toEqual([0, 'Secondary']);
});

test('is released gracefully if it recovers before the demotion', () => {
  const node = answered(stalled());
  expect(monitorAfter(node, 5, 40)).toEqual([degraded, failed]);
  expect(node.set({ drbd: { writtenKib: '4' } }).run('demote').code).toBe(0);
});

test.for([
  ["the peer's disk has stalled too", (node: Machine) => node.set({ cluster: { peerStall: 'stalled 5' } })],
  [
    "the peer's answer is from an earlier stall",
    (node: Machine) => node.set({ cluster: { peerStall: 'responding 5' } }),
  ],
  ['the peer is not in sync', (node: Machine) => answered(node).set({ drbd: disconnected })],
] as const)('causes no failover while %s', ([, change]) => {
  const node = change(stalled());
  expect([...monitorAfter(node, 5, 600), node.score]).toEqual([degraded, degraded, '100']);
});

test("gets time to recover when the peer's disk has only just done so", () => {
  const node = stalled();
  monitorAfter(node, 600);
  expect(monitorAfter(answered(node), 1, 19)).toEqual([degraded, degraded]);
  expect(monitorAfter(node.set({ drbd: { pendingRequests: '0' } }), 1)).toEqual([promoted]);
  expect([node.replication, node.attribute(attribute)]).toEqual([undefined, 'recovered']);
});

test('a slow disk is not hung', () => {
  const node = primary().set({ drbd: { pendingRequests: '300' } });
  const codes = ['4', '8', '12'].flatMap((writtenKib) => monitorAfter(node.set({ drbd: { writtenKib } }), 60));
  expect(codes).toEqual([promoted, promoted, promoted]);
});

test('a standby answers only after its own disk has completed a request', () => {
  const node = secondary().set({ cluster: { peerStall: 'stalled 77' } });
  monitorAfter(node.fail('sync *'), 10);
  expect(node.attribute(attribute)).toBeUndefined();
  monitorAfter(node.clearHooks(), 10);
  expect(node.attribute(attribute)).toBe('responding 77');
});

test("an idle standby is not in sync while the agent's own request hangs", () => {
  const node = secondary().write('run/resource-agents/volume-wiki/disk-test.pid', '42 7\n');
  node.write('proc/42/stat', `42 (volume) D${' 0'.repeat(18)} 7 0\n`);
  monitorAfter(node, 0, 15);
  expect(node.replication).toBe('broken: the disk does not respond');
});
