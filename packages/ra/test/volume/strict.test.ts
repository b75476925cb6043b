/** A volume that requires two copies. */
import { expect, test } from 'vitest';
import { isAwaitingSecondCopy } from '../../agents/check/write-pause.ts';
import { disconnected, inSync, type Machine, useMachines } from './machine.ts';

const { primary, secondary } = useMachines();

function withStrict(node: Machine, value = 'true'): Machine {
  node.parameters['strict'] = value;
  expect(node.run('reload-agent').code).toBe(0);
  return node;
}

const alone = (): Machine => withStrict(primary()).set({ drbd: { ...disconnected, suspended: 'fencing' } });
const excusesChecks = (node: Machine): boolean => isAwaitingSecondCopy(`${node.root}/run/resource-agents`);

test('neither the handler nor a monitor resumes the writes of a primary that has lost its peer', () => {
  const node = alone();
  expect([node.handler('fence-peer').code, node.cluster.holder, excusesChecks(node)]).toEqual([1, 'n1', true]);
  const { code, reason } = node.run('monitor');
  expect([code, node.drbd.suspended, node.score]).toEqual([191, 'fencing', '100']);
  expect(reason).toContain('service set wiki --no-strict');
});

test('the operator can let it continue', () => {
  const node = alone();
  node.run('monitor');
  expect([withStrict(node, 'false').drbd.suspended, node.cluster.holder, excusesChecks(node)]).toEqual([
    'no',
    'n1',
    false,
  ]);
});

test("writes wait from the failure of the peer's disk until they reach a second disk again", () => {
  const node = withStrict(primary()).set({ drbd: { peerDisk: 'Diskless' } });
  node.run('monitor');
  node.run('monitor');
  expect(node.drbd.suspended).toBe('user');
  node.set({ drbd: { replication: 'SyncSource', peerDisk: 'Inconsistent' } }).run('monitor');
  expect(node.drbd.suspended).toBe('no');
});

test('a standby leaves by force, because the primary would continue after a graceful disconnect', () => {
  const { calls } = withStrict(secondary())
    .set({ drbd: { peerRole: 'Primary' } })
    .run('stop');
  expect(calls.filter((call) => call.startsWith('drbdadm disconnect'))).toEqual([
    'drbdadm disconnect --force systole-wiki',
  ]);
});

test('no copy is promoted alone', () => {
  const node = withStrict(secondary()).set({ drbd: disconnected });
  node.run('monitor');
  expect([node.score, node.run('promote').code, node.drbd.role]).toEqual(['-INFINITY', 1, 'Secondary']);
  expect(node.set({ drbd: inSync }).run('promote').code).toBe(0);
});

test('a primary whose service has stopped is demoted without waiting for its peer', () => {
  const node = alone();
  expect([node.run('demote').code, node.drbd.suspended, node.cluster.holder]).toEqual([0, 'no', 'n1']);
});
