/** Searches every short history of small clusters. */
import { describe, expect, test } from 'vitest';
import { rulesFor } from './rules.ts';
import { search } from './search.ts';

describe.for(['short', 'longer'] as const)(
  'in %s histories, one partition acts, acknowledged changes survive, and a join never costs quorum',
  { timeout: 1_800_000 },
  (length) => {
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
      const bounds = length === 'longer' ? { nodes, depth, mishaps } : { nodes, depth: quickDepth, mishaps: 1 };
      const { states, violation } = search(rulesFor(nodes, quorum), bounds);
      await annotate(`${states} states`);
      expect(violation).toBeUndefined();
      expect(states).toBeGreaterThan(1000);
    });
  },
);
