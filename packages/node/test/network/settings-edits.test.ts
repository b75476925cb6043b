import { expect, test } from 'vitest';
import { editSettings } from '../../src/index.ts';

const quorumAfterRemoval = (quorum: Readonly<Record<string, unknown>>): unknown => {
  const edited = editSettings({ cluster: 'web', nodes: ['n1', 'n2', 'n3'], quorum }, 'n1', {
    type: 'removeNode',
    name: 'n3',
  });
  return edited.ok ? edited.value.quorum : edited.error;
};

test.for([
  [{ auto_tie_breaker: ['n3', 'n1'] }, { auto_tie_breaker: ['n1'] }],
  [{ auto_tie_breaker: ['n3'] }, undefined],
  [{ auto_tie_breaker: 'lowest' }, { auto_tie_breaker: 'lowest' }],
  [{ device: { arbiter: ['a'], tie_breaker: ['n3'] } }, { device: { arbiter: ['a'] } }],
  [{ expected_votes: 4, votes: { n3: 2 } }, { expected_votes: 2 }],
  [
    { expected_votes: 2, votes: { n2: 2 } },
    { expected_votes: 2, votes: { n2: 2 } },
  ],
] as const)('removing a node leaves no mention of it in %j', ([before, after]) => {
  expect(quorumAfterRemoval(before)).toEqual(after);
});
