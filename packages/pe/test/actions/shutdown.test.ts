/** What a member waits for before it shuts down. */
import { presumedOnline, statelessOnlyAttribute } from '@systole/cib';
import { expect, test } from 'vitest';
import { next, running } from '../support/running.ts';
import type { Scenario } from '../support/scenario.ts';

const web = (node: string): string => `primitive web ocf:test:web\nlocation here web 10: ${node}`;
const onRemote = `primitive r1 ocf:pacemaker:remote\nlocation via r1 10: n1\n${web('r1')}`;

function leaving(cluster: Scenario, ...nodes: readonly string[]): Scenario {
  for (const node of nodes) cluster.setAttribute(node, 'shutdown', '1');
  return cluster;
}

test('a node shuts down only after its probes', () => {
  const plan = next(leaving(running(web('n1')).erase('n2', 'web'), 'n2'));
  expect(plan.isBefore('monitor web n2', 'shutdown n2')).toBe(true);
});

test('members that all leave wait for the stops on each other', () => {
  const plan = next(leaving(running(web('n1')), 'n1', 'n2', 'n3'));
  expect(plan.isBefore('stop web n1', 'shutdown n2')).toBe(true);
});

test('a member does not wait for the stops on other members if one stays', () => {
  const plan = next(leaving(running(web('n1')), 'n1', 'n2'));
  expect(plan.isBefore('stop web n1', 'shutdown n2')).toBe(false);
});

test('members that all leave do not wait for stops in a plan with fencing', () => {
  const plan = next(leaving(running(web('n1')).inject({ nodesFailed: ['n3'] }), 'n1', 'n2'));
  expect(plan.changes).toContain('reboot n3');
  expect(plan.isBefore('stop web n1', 'shutdown n2')).toBe(false);
});

test('a lost member in its grace period does not count as staying', () => {
  const cluster = running(web('n1')).editNode('n3', () => ({ other: { [presumedOnline]: 'true' } }));
  expect(next(leaving(cluster, 'n1', 'n2')).isBefore('stop web n1', 'shutdown n2')).toBe(true);
});

test.each([
  [['n2'], false],
  [['n2', 'n3'], true],
])('members wait for a stop on a remote node only if they take quorum with them: %j', (nodes, waits) => {
  const cluster = running(onRemote).configure('location away web -inf: r1');
  expect(next(leaving(cluster, ...nodes)).isBefore('stop web r1', 'shutdown n2')).toBe(waits);
});

function endingQuorum(cluster: Scenario): Scenario {
  for (const node of ['n1', 'n2', 'n3']) cluster.setAttribute(node, statelessOnlyAttribute, 'quorum-ending');
  return leaving(cluster, 'n2', 'n3');
}

test('a resource that stops before quorum is lost does not move to a remote node', () => {
  const cluster = running(`primitive r1 ocf:pacemaker:remote\nlocation via r1 10: n1\n${web('n1')}`);
  expect(next(endingQuorum(cluster)).changes.filter((change) => change.includes('web'))).toEqual(['stop web n1']);
});

test('a resource on a remote node keeps running until quorum is lost', () => {
  expect(next(endingQuorum(running(onRemote))).changes.filter((change) => change.includes('web'))).toEqual([]);
});
