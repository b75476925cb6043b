import { nodeFacts } from '@systole/cib';
import { expect, test } from 'vitest';
import { quorumOn } from '../src/disk-problems.ts';
import { whyNotStorable } from '../src/resilience/storable.ts';
import { OneNode } from '../../daemon/test/http/one-node.ts';

const full = 'the disk under /state is full';

test('a change that no disk can store is rejected immediately, and the status says why', async () => {
  const client = new OneNode().client('tester');
  const change = async () => {
    const { version } = await client.cib();
    const value = { id: `set-${version.epoch}`, pairs: [] };
    return client.change({ base: version, edits: [{ type: 'insert', path: ['configuration', 'options'], value }] });
  };
  const tell = (problem: string | null) =>
    client.setAttributes({ node: 'n1', values: { [nodeFacts.diskProblem.name]: problem } });

  await tell(full);
  await expect(change()).rejects.toMatchObject({ code: 'refused', message: expect.stringContaining(`n1: ${full}`) });
  expect(await client.status()).toMatchObject({
    changesRefused: `too few disks can store a change: n1: ${full}`,
    nodes: [{ name: 'n1', diskProblem: full }],
  });
  await tell(null);
  await change();
  expect((await client.status()).changesRefused).toBeUndefined();
});

test('a change that a quorum of disks can store is accepted on any node', () => {
  const { node } = new OneNode();
  const cib = (...failing: readonly string[]) => ({
    ...node.cib,
    status: {
      ...node.cib.status,
      nodes: ['a', 'b', 'c'].map((name) => ({
        id: name,
        name,
        history: [],
        transientAttributes: failing.includes(name)
          ? [{ pairs: [{ name: nodeFacts.diskProblem.name, value: full }] }]
          : [],
      })),
    },
  });
  const isMajority = (nodes: readonly string[]): boolean => nodes.length >= 2;
  expect(whyNotStorable(cib('a'), ['a', 'b', 'c'], isMajority)).toBeUndefined();
  expect(whyNotStorable(cib('a', 'b'), ['a', 'b', 'c'], isMajority)).toContain(`a: ${full}; b: ${full}`);
  // An absent node cannot store anything either.
  expect(whyNotStorable(cib('a'), ['a', 'b'], isMajority)).toContain('a:');
});

test('the quorum is counted with the current votes', () => {
  const one = new OneNode();
  const isQuorum = quorumOn(one.node, () => 3000 as never);
  expect(isQuorum(['n1'])).toBe(true);
  expect(isQuorum([])).toBe(false);
});
