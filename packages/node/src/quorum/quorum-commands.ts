/** Pure functions that apply an operator's quorum commands to a node's quorum memory. */
import type { QuorumMemory } from '@systole/kernel';

/**
 * `quorum proceed`: stops waiting for nodes that have not been seen since startup, and for nodes that have the only
 * copy of the last acknowledged change.
 */
export const memoryAfterProceed = (memory: QuorumMemory): QuorumMemory => ({
  ...memory,
  waiting: false,
  goesOnWithout: true,
});

/**
 * `quorum force`: makes the present members the voter base, in a generation that supersedes all earlier ones. The
 * operator has guaranteed that the other nodes are down. When they return, they discard their branch of the CIB.
 */
export function memoryAfterForce(memory: QuorumMemory, members: readonly number[]): QuorumMemory {
  const { pending: _pending, ...rest } = memory;
  const voters = members
    .toSorted((a, b) => a - b)
    .map((node) => ({ node, votes: memory.base.voters.find((voter) => voter.node === node)?.votes ?? 1 }));
  const base = { generation: memory.base.generation + 1, revision: 0, voters, deviceVotes: 0 };
  return { ...rest, base, waiting: false, forced: true };
}
