/** Searches every short history of small clusters. */
import { describe, expect, test } from 'vitest';
import { isFullRun } from '../support/tier.ts';
import { Cluster } from './cluster.ts';
import { rulesFor } from './rules.ts';
import { search } from './search.ts';

describe(
  'one partition acts, acknowledged changes survive, and a join never costs quorum',
  { timeout: 1_800_000 },
  () => {
    test.for([
      [2, 'two-node mode', 5, 6, 2],
      [2, 'a device', 4, 6, 2],
      [3, 'majority', 3, 5, 1],
      [4, 'majority', 2, 3, 1],
      [4, 'a device', 2, 4, 1],
      [5, 'majority', 2, 3, 1],
      [3, 'a device', 3, 4, 1],
      [5, 'a device', 2, 3, 1],
    ] as const)('%i nodes with %s', async ([nodes, quorum, quickDepth, depth, mishaps], { annotate }) => {
      const bounds = isFullRun ? { nodes, depth, mishaps } : { nodes, depth: quickDepth, mishaps: 1 };
      const { states, violation } = search(rulesFor(nodes, quorum), bounds);
      await annotate(`${states} states`);
      expect(violation).toBeUndefined();
      expect(states).toBeGreaterThan(1000);
    });
  },
);

// The rank does not include the generation. The deep search of two nodes with a device fails until this is fixed.
test.for([
  ['its own', ['savedMemory']],
  ["another old machine's", ['savedMemory', 'savedCib']],
] as const)('known defect: a node without a generation brings %s CIB into a restored cluster', ([, lost]) => {
  const rules = rulesFor(3, 'majority');
  const cluster = new Cluster(rules, Cluster.formed(rules, [1, 2, 3]));
  cluster.restore([1]);
  for (const view of cluster.state.views.filter(({ members }) => members.length === 1)) cluster.change(view, [1]);
  cluster.overhear(2);
  cluster.form([2, 3]);
  cluster.lose(2, lost);
  if (lost.length > 1) cluster.form([2, 3]);
  expect(cluster.violation).toBeUndefined();
  cluster.form([1, 2]);
  expect(cluster.violation).toBe('an acknowledged change was lost');
});
