import { describe, expect, test } from 'vitest';
import type { QuorumMemory } from '@systole/kernel';
import { memoryAfterForce, memoryAfterProceed } from '@systole/quorum';

const memory: QuorumMemory = {
  base: {
    generation: 2,
    revision: 7,
    voters: [
      { node: 1, votes: 1 },
      { node: 2, votes: 3 },
      { node: 3, votes: 1 },
    ],
    deviceVotes: 1,
  },
  lineage: 40,
  lastQuorateMembers: [1, 2, 3],
  waiting: true,
  forced: false,
};

describe('quorum commands', () => {
  test('proceed stops waiting for absent nodes and changes nothing else', () => {
    expect(memoryAfterProceed(memory)).toEqual({ ...memory, waiting: false, goesOnWithout: true });
  });

  test('a forced voter set consists of the present members and their votes, in a higher generation', () => {
    const after = memoryAfterForce(memory, [3, 2]);

    expect(after.base).toEqual({
      generation: 3,
      revision: 0,
      voters: [
        { node: 2, votes: 3 },
        { node: 3, votes: 1 },
      ],
      deviceVotes: 0,
    });
    expect(after).toMatchObject({ waiting: false, forced: true, lineage: 40 });
  });

  test('forcing a voter set cancels a pending voter set change, whose voters no longer apply', () => {
    const pending = { revision: 8, view: 41, base: memory.base } as unknown as NonNullable<QuorumMemory['pending']>;

    expect(memoryAfterForce({ ...memory, pending }, [1])).not.toHaveProperty('pending');
  });
});
