/** Operations on the quorum memory, which a node stores on disk and includes in each promise to join a view. */
import { type VoterSet, byNumber, type NodeId, type QuorumMemory, type QuorumReport } from '@systole/kernel';
import { compareVoterSets, initialVoterSet, isPendingFor, votersWithVotes } from './voter-set.ts';
import { deviceVotesFor, type QuorumOptions } from './options.ts';

/**
 * The memory at startup. A saved voter set takes precedence over the configuration, which can change it only by
 * consensus.
 */
export function memoryAtStart(options: QuorumOptions, saved: QuorumMemory | undefined): QuorumMemory {
  if (saved !== undefined) return { ...saved, waiting: options.waitForAll };
  const voterSet = initialVoterSet(options.voters, deviceVotesFor(options.voters, options));
  return {
    base: voterSet,
    lineage: 0,
    lastQuorateMembers: votersWithVotes(voterSet),
    waiting: options.waitForAll,
    forced: false,
  };
}

/**
 * The newest voter set in these memories. On a tie, the node with the higher lineage wins: a node that has never been
 * in a quorate view takes its voter set from its configuration, which may be more recent than the cluster's.
 */
export function newestVoterSet(memories: readonly QuorumMemory[]): VoterSet {
  return memories.reduce((newest, memory) => {
    const order = compareVoterSets(memory.base, newest.base);
    return order > 0 || (order === 0 && memory.lineage > newest.lineage) ? memory : newest;
  }).base;
}

/** Members of the last quorate view that any of these nodes remembers. */
export const membersOfHighestLineage = (memories: readonly QuorumMemory[]): readonly NodeId[] =>
  memories.reduce((best, memory) => (memory.lineage > best.lineage ? memory : best)).lastQuorateMembers;

/** Adopts a newer voter set that is known to be chosen, and drops any pending change that is not its successor. */
export function adopt(memory: QuorumMemory, voterSet: VoterSet): QuorumMemory {
  // A node that has never been in a quorate view took its voter set from its configuration, so it also yields to an
  // equal revision.
  const isBetter =
    compareVoterSets(voterSet, memory.base) > 0 ||
    (compareVoterSets(voterSet, memory.base) === 0 && memory.lineage === 0);
  if (!isBetter) return memory;
  const { pending, ...rest } = memory;
  const follows = pending !== undefined && isPendingFor(voterSet, pending);
  return { ...rest, base: voterSet, ...(follows ? { pending } : {}) };
}

/**
 * Returns the amnesic members, which may have lost state that they acknowledged. They either report that themselves, or
 * join with no history a cluster that has been quorate before. (A new node cannot be distinguished from a reinstalled
 * one, although it has lost nothing.)
 */
export function forgetfulOf(reports: readonly QuorumReport[], hasHistory = isOld(reports)): readonly NodeId[] {
  return reports
    .filter(({ memory }) => memory.hasForgotten === true || (hasHistory && memory.lineage === 0))
    .map(({ node }) => node);
}

/** Whether any reporter has been in a quorate view. */
export const isOld = (reports: readonly QuorumReport[]): boolean => reports.some(({ memory }) => memory.lineage > 0);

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
 * `quorum force`: makes the present members the voter set, in a generation that supersedes all earlier ones. The
 * operator has guaranteed that the other nodes are down. When they return, they discard their branch of the CIB.
 */
export function memoryAfterForce(memory: QuorumMemory, members: readonly NodeId[]): QuorumMemory {
  const { pending: _pending, ...rest } = memory;
  const voters = members
    .toSorted(byNumber)
    .map((node) => ({ node, votes: memory.base.voters.find((voter) => voter.node === node)?.votes ?? 1 }));
  const voterSet = { generation: memory.base.generation + 1, revision: 0, voters, deviceVotes: 0 };
  return { ...rest, base: voterSet, waiting: false, forced: true };
}
