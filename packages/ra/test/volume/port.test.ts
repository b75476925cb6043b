/** A primary that writes alone cannot be reached by DRBD until the outdated copy has been marked. */
import { expect, test } from 'vitest';
import { disconnected, generation, type Machine, recordFor, recordId, useMachines } from './machine.ts';

const { primary, secondary } = useMachines();

const rulesOf = (node: Machine): string => node.shell('ip -4 rule list').stdout;
const bothRules = /to 10.0.0.2 ipproto tcp dport 7800 unreachable\n.* sport 7800 unreachable\n$/u;

function alone(): Machine {
  const node = primary().set({ drbd: { ...disconnected, suspended: 'fencing' } });
  expect(node.handler('fence-peer').code).toBe(4);
  return node.set({ drbd: { suspended: 'no', peerDisk: 'Outdated' } });
}

test('the port is blocked before writes resume, and until the peer acknowledges this claim', () => {
  const node = alone();
  expect(rulesOf(node)).toMatch(bothRules);
  for (const peerAcknowledged of ['-', `${recordId}-earlier`]) {
    node.set({ cluster: { peerAcknowledged } }).run('monitor');
    expect(rulesOf(node)).toMatch(bothRules);
  }
  node.set({ cluster: { peerAcknowledged: node.cluster.claimId } }).run('monitor');
  expect(rulesOf(node)).toBe('');
});

test('it stays blocked while the peer is down, but not for a peer that never acknowledges', () => {
  const node = alone().set({ cluster: { peerAcknowledged: '', peerReport: '' } });
  node.run('monitor');
  expect(rulesOf(node)).toMatch(bothRules);
  node.set({ cluster: { peerReport: `proven 201 ${generation}` } }).run('monitor');
  expect(rulesOf(node)).toBe('');
});

test('a stop unblocks it, even if a rule has been deleted', () => {
  const node = alone().remove('stand-ins/rule-sport');
  expect([node.run('stop').code, rulesOf(node)]).toEqual([0, '']);
});

test('a claim that fails leaves it open, so that a reconnection resumes the writes', () => {
  const node = primary().set({ drbd: { ...disconnected, suspended: 'fencing' }, cluster: { quorum: '' } });
  expect([node.hurry().handler('fence-peer').code, rulesOf(node)]).toEqual([1, '']);
});

test('writes resume although the port cannot be blocked', () => {
  const node = primary().set({ drbd: { ...disconnected, suspended: 'fencing' } });
  expect(node.fail('ip -4 rule add *').handler('fence-peer').code).toBe(4);
});

test.for([
  ['it has marked its copy', 'primary', undefined, `${recordId}-earlier`],
  ['it cannot write the note', 'primary', 'sync -d *.withheld*', `${recordId}-earlier`],
  ['not while its copy is unmarked', 'proven', undefined, '-'],
] as const)('the secondary acknowledges the claim: %s', ([, state, failing, expected]) => {
  const node = secondary().set({
    drbd: disconnected,
    cluster: { ...recordFor('n2'), peerReport: `${state} - ${generation}` },
  });
  if (failing !== undefined) node.fail(failing);
  node.run('monitor');
  expect(node.attribute('volume-acknowledged-wiki-volume')).toBe(expected);
});
