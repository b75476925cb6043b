import { nodeIdOf } from '@systole/kernel';
import { initialVoterSet } from '@systole/quorum';
import { expect, test } from 'vitest';
import { haveQuorum } from '../../src/quorum/departure.ts';

const nodes = ['n1', 'n2', 'n3', 'n4'].map(nodeIdOf);
const voters = nodes.map((node) => ({ node, votes: 1 }));
const memory = {
  base: initialVoterSet(voters, 1),
  lineage: 1,
  lastQuorateMembers: nodes,
  waiting: false,
  forced: false,
};

test.for([
  ['has voted for the view', { deviceLeaseMs: 2000 }, true],
  ['has yet to vote for a new view', { deviceLeaseMs: 0, isGrantPending: true }, true],
  ['is unreachable', { deviceLeaseMs: 0 }, false],
] as const)('quorum of half of the nodes, if the arbiter %s', ([, lease, expected]) => {
  const votes = { settings: { device: { kind: 'arbiter' } }, status: { memory, ...lease } } as const;
  expect(haveQuorum(['n1', 'n2'], votes)).toBe(expected);
});
