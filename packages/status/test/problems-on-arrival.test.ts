import { expect, test } from 'vitest';
import { problemsOnArrival } from '../src/standby/problems-on-arrival.ts';

const roles: Record<string, string> = { n1: 'Promoted', n2: 'Unpromoted', n3: 'Unpromoted' };
const runningOn = (node: string) => [{ configId: 'db', role: roles[node] ?? '' }];

test.for([
  ['files that differ on the destination', 'files', 'n2', '', ['n2']],
  ['files that differ on the old primary, as a problem of the destination', 'files', 'n1', '', ['n2']],
  ['files that differ on the node that is taken out of service', 'files', 'n1', 'n1', ['n1']],
  ['nothing for files that differ on a third node', 'files', 'n3', '', []],
  ['nothing for a command that fails on the old primary', 'command', 'n1', '', []],
] as const)('a promotion on n2 reports %s', ([, kind, node, stoppedNode, expected]) => {
  const problem = { kind, node, resource: 'db', primitives: ['db'], text: '', fix: '' };
  const found = problemsOnArrival([problem], { arrivals: [{ resource: 'db', node: 'n2' }], stoppedNode, runningOn });
  expect(found.map((one) => one.node)).toEqual(expected);
});
