/**
 * The explicit set of voters against which a partition counts its votes. All nodes agree on it and store it
 * on disk.
 *
 * Corosync keeps only a count of expected votes, in memory. It does not record which nodes the count stands for, and a
 * restart resets it to the configured value. With an explicit voter set, last man standing, downscaling, growth and the
 * device's vote are all one mechanism: the voter set changes by joint consensus of the old *and* the new voters
 * (`change.ts`), and each node remembers the newest voter set that it knows. Voter sets are ordered by (generation,
 * revision). The generation increases only when an operator forces quorum, and the revision with each agreed change.
 */
import { type VoterSet, by, byNumber, type NodeId, type PendingVoterSet, type Voter } from '@systole/kernel';

/** The voter set of a new cluster, as given by its configuration. */
export function initialVoterSet(voters: readonly Voter[], deviceVotes = 0): VoterSet {
  return {
    generation: 0,
    revision: 0,
    voters: voters.toSorted(by((voter: Voter) => voter.node, byNumber)),
    deviceVotes,
  };
}

/** Negative if `a` is older than `b`. */
export const compareVoterSets = (a: VoterSet, b: VoterSet): number =>
  a.generation - b.generation || a.revision - b.revision;

export const votesOf = (voterSet: VoterSet, node: NodeId): number =>
  voterSet.voters.find((voter) => voter.node === node)?.votes ?? 0;

/** The total votes of `nodes`. */
export const sumOfVotes = (voterSet: VoterSet, nodes: readonly NodeId[]): number =>
  nodes.reduce((sum, node) => sum + votesOf(voterSet, node), 0);

/** The total votes of all nodes in the voter set, excluding the device. */
export const nodeVotes = (voterSet: Pick<VoterSet, 'voters'>): number =>
  voterSet.voters.reduce((sum, voter) => sum + voter.votes, 0);

/** The total votes in the voter set, including the device. */
export const totalVotes = (voterSet: VoterSet): number => nodeVotes(voterSet) + voterSet.deviceVotes;

/** Nodes of the voter set that have a vote, in ascending order. */
export const votersWithVotes = (voterSet: VoterSet): readonly NodeId[] =>
  voterSet.voters.filter((voter) => voter.votes > 0).map((voter) => voter.node);

/** Whether one vote is a quorum of this voter set, given the `two_node` setting. */
export const isTwoNodeMode = (voterSet: VoterSet, twoNode: boolean | 'auto' = false): boolean =>
  twoNode !== false && voterSet.deviceVotes === 0 && votersWithVotes(voterSet).length === 2;

/** Whether `pending` is the direct successor of `base`, and so still undecided for a node that knows only `base`. */
export const isPendingFor = (voterSet: VoterSet, pending: PendingVoterSet): boolean =>
  pending.base.generation === voterSet.generation && pending.base.revision === voterSet.revision + 1;

/** The pending change that a view must honour: the successor of `base` with the highest view number (ballot). */
export function bindingPending(
  voterSet: VoterSet,
  pendings: readonly (PendingVoterSet | undefined)[],
): PendingVoterSet | undefined {
  let binding: PendingVoterSet | undefined;
  for (const pending of pendings) {
    if (pending === undefined || !isPendingFor(voterSet, pending)) continue;
    if (binding === undefined || pending.viewNumber > binding.viewNumber) binding = pending;
  }
  return binding;
}

/** Lists the voters of a voter set for operators: `n1, n2, n3 (2 votes), the quorum device`. */
export function describeVoterSet(voterSet: VoterSet, nameOf: (node: NodeId) => string = String): string {
  const voters = voterSet.voters.map(({ node, votes }) =>
    votes === 1 ? nameOf(node) : `${nameOf(node)} (${votes} votes)`,
  );
  return [...voters, ...(voterSet.deviceVotes === 0 ? [] : ['the quorum device'])].join(', ');
}
