/**
 * The base: the explicit set of voters against which a partition counts its votes. All nodes agree on it and store it
 * on disk.
 *
 * Corosync keeps only a count of expected votes, in memory. It does not record which nodes the count stands for, and a
 * restart resets it to the configured value. With an explicit base, last man standing, downscaling, growth and the
 * device's vote are all one mechanism: the base changes by joint consensus of the old *and* the new voters
 * (`change.ts`), and each node remembers the newest base that it knows. Bases are ordered by (generation, revision).
 * The generation increases only when an operator forces quorum, and the revision with each agreed change.
 */
import { type Base, by, byNumber, type NodeId, type PendingBase, type Voter } from '@systole/kernel';

/** The base of a new cluster, as given by its configuration. */
export function initialBase(voters: readonly Voter[], deviceVotes = 0): Base {
  return {
    generation: 0,
    revision: 0,
    voters: voters.toSorted(by((voter: Voter) => voter.node, byNumber)),
    deviceVotes,
  };
}

/** Negative if `a` is older than `b`. */
export const compareBase = (a: Base, b: Base): number => a.generation - b.generation || a.revision - b.revision;

export const votesOf = (base: Base, node: NodeId): number =>
  base.voters.find((voter) => voter.node === node)?.votes ?? 0;

/** The total votes of `nodes`. */
export const sumOfVotes = (base: Base, nodes: readonly NodeId[]): number =>
  nodes.reduce((sum, node) => sum + votesOf(base, node), 0);

/** The total votes of all nodes in the base, excluding the device. */
export const nodeVotes = (base: Pick<Base, 'voters'>): number =>
  base.voters.reduce((sum, voter) => sum + voter.votes, 0);

/** The total votes in the base, including the device. */
export const totalVotes = (base: Base): number => nodeVotes(base) + base.deviceVotes;

/** Nodes of the base that have a vote, in ascending order. */
export const votersWithVotes = (base: Base): readonly NodeId[] =>
  base.voters.filter((voter) => voter.votes > 0).map((voter) => voter.node);

/** Whether one vote is a quorum of this base, given the `two_node` setting. */
export const isTwoNodeMode = (base: Base, twoNode: boolean | 'auto' = false): boolean =>
  twoNode !== false && base.deviceVotes === 0 && votersWithVotes(base).length === 2;

/** Whether `pending` is the direct successor of `base`, and so still undecided for a node that knows only `base`. */
export const isPendingFor = (base: Base, pending: PendingBase): boolean =>
  pending.base.generation === base.generation && pending.base.revision === base.revision + 1;

/** The pending change that a view must honour: the successor of `base` with the highest view number (ballot). */
export function bindingPending(base: Base, pendings: readonly (PendingBase | undefined)[]): PendingBase | undefined {
  let binding: PendingBase | undefined;
  for (const pending of pendings) {
    if (pending === undefined || !isPendingFor(base, pending)) continue;
    if (binding === undefined || pending.viewNumber > binding.viewNumber) binding = pending;
  }
  return binding;
}

/** Lists the voters of a base for operators: `n1, n2, n3 (2 votes), the quorum device`. */
export function describeBase(base: Base, nameOf: (node: NodeId) => string = String): string {
  const voters = base.voters.map(({ node, votes }) =>
    votes === 1 ? nameOf(node) : `${nameOf(node)} (${votes} votes)`,
  );
  return [...voters, ...(base.deviceVotes === 0 ? [] : ['the quorum device'])].join(', ');
}
