/**
 * Changes of the voter set, and the rules for when one is needed.
 *
 * A change is an ordered entry in an active, quorate view. Members store it as pending, and adopt it once it is durable
 * on quorums of both the old and the new voter set. Until then no node counts votes against the new voter set alone. A
 * change that may have been chosen in an earlier view is proposed again before any other, just as a new Paxos ballot
 * adopts the value of the highest ballot reported.
 */
import { type VoterSet, byNumber, type NodeId, type Voter } from '@systole/kernel';
import { nodeVotes, totalVotes } from './voter-set.ts';
import { deviceVotesFor, type QuorumOptions } from './options.ts';

/**
 * The body of the durable entry. It includes the whole current voter set, which the entry's existence shows to have been
 * chosen.
 */
export interface VoterSetChange {
  readonly base: VoterSet;
  readonly next: VoterSet;
}

interface DesiredInput {
  readonly base: VoterSet;
  readonly options: QuorumOptions;
  readonly members: readonly NodeId[];
  /** Nodes that have left cleanly, or are about to, since this voter set was adopted. */
  readonly left: readonly NodeId[];
  /** Whether the membership has been stable for the last-man-standing window. */
  readonly windowPassed: boolean;
}

/** Returns the next revision of the voter set that these members should have, or undefined if the current one is correct. */
export function desiredVoterSet({ base, options, members, left, windowPassed }: DesiredInput): VoterSet | undefined {
  const inVoterSet = (node: NodeId): Voter | undefined => base.voters.find((voter) => voter.node === node);
  const configured = options.voters.filter(({ node }) => inVoterSet(node) !== undefined || members.includes(node));
  let voters = options.allowDownscale ? downscaled(configured, left, options.expectedVotes) : configured;
  if (options.lastManStanding && windowPassed) {
    const present = voters.filter(({ node }) => members.includes(node));
    const fewest = options.autoTieBreaker !== undefined || options.device !== undefined ? 1 : 2;
    if (present.filter(({ votes }) => votes > 0).length >= fewest) voters = present;
  }
  const deviceVotes = deviceVotesFor(voters, options);
  const hasSameVoters =
    voters.length === base.voters.length && configured.every(({ node, votes }) => inVoterSet(node)?.votes === votes);
  if (hasSameVoters && deviceVotes === base.deviceVotes) return undefined;
  const next = { generation: base.generation, revision: base.revision + 1, voters, deviceVotes };
  return totalVotes(next) === 0 ? undefined : next;
}

/** Removes the departed nodes in ascending order, skipping any whose removal would take the votes below `floor`. */
function downscaled(voters: readonly Voter[], left: readonly NodeId[], floor: number): readonly Voter[] {
  let kept = voters;
  for (const node of left.toSorted(byNumber)) {
    const without = kept.filter((voter) => voter.node !== node);
    if (nodeVotes({ voters: without }) >= floor) kept = without;
  }
  return kept;
}
