/**
 * Changes of the base, and the rules for when one is needed.
 *
 * A change is an ordered entry in an active, quorate view. Members store it as pending, and adopt it once it is durable
 * on quorums of both the old and the new base. Until then no node counts votes against the new base alone. A change
 * that may have been chosen in an earlier view is proposed again before any other, just as a new Paxos ballot adopts
 * the value of the highest ballot reported.
 */
import { type Base, byNumber, type NodeId, type Voter } from '@systole/kernel';
import { totalVotes } from './base.ts';
import { deviceVotesFor, type QuorumOptions } from './options.ts';

/**
 * The body of the durable entry. It includes the whole current base, which the entry's existence shows to have been
 * chosen.
 */
export interface BaseChange {
  readonly base: Base;
  readonly next: Base;
}

interface DesiredInput {
  readonly base: Base;
  readonly options: QuorumOptions;
  readonly members: readonly NodeId[];
  /** Nodes that have left cleanly, or are about to, since this base was adopted. */
  readonly left: readonly NodeId[];
  /** Whether the membership has been stable for the last-man-standing window. */
  readonly windowPassed: boolean;
}

interface DesiredBase {
  readonly base: Base;
  readonly reason: string;
}

/** Returns the next revision of the base that these members should have, or undefined if the current one is correct. */
export function desiredBase({ base, options, members, left, windowPassed }: DesiredInput): DesiredBase | undefined {
  const reasons: string[] = [];
  const isVoter = (node: NodeId): boolean => base.voters.some((voter) => voter.node === node);
  const configured = options.voters.filter(({ node }) => isVoter(node) || members.includes(node));
  const joined = configured.filter(({ node }) => !isVoter(node));
  const removed = base.voters.filter(({ node }) => !options.voters.some((voter) => voter.node === node));
  const revoted = configured.filter(({ node, votes }) =>
    base.voters.some((voter) => voter.node === node && voter.votes !== votes),
  );
  if (joined.length > 0) reasons.push(`joined: ${listed(joined)}`);
  if (removed.length > 0) reasons.push(`no longer configured: ${listed(removed)}`);
  if (revoted.length > 0) reasons.push(`votes changed: ${listed(revoted)}`);

  let voters: readonly Voter[] = configured;
  if (options.allowDownscale) {
    const kept = downscaled(voters, left, options.expectedVotes);
    if (kept.length < voters.length) reasons.push(`left: ${listed(voters.filter((voter) => !kept.includes(voter)))}`);
    voters = kept;
  }
  if (options.lastManStanding && windowPassed) {
    const present = voters.filter(({ node }) => members.includes(node));
    const fewest = options.autoTieBreaker !== undefined || options.device !== undefined ? 1 : 2;
    if (present.length < voters.length && present.filter(({ votes }) => votes > 0).length >= fewest) {
      reasons.push(`last man standing: without ${listed(voters.filter((voter) => !present.includes(voter)))}`);
      voters = present;
    }
  }
  const deviceVotes = deviceVotesFor(voters, options);
  if (deviceVotes !== base.deviceVotes) reasons.push(`device votes: ${deviceVotes}`);
  if (reasons.length === 0) return undefined;
  const next = { generation: base.generation, revision: base.revision + 1, voters, deviceVotes };
  return totalVotes(next) === 0 ? undefined : { base: next, reason: reasons.join('; ') };
}

/** Removes the departed nodes in ascending order, skipping any whose removal would take the votes below `floor`. */
function downscaled(voters: readonly Voter[], left: readonly NodeId[], floor: number): readonly Voter[] {
  let kept = voters;
  for (const node of left.toSorted(byNumber)) {
    const without = kept.filter((voter) => voter.node !== node);
    const votes = without.reduce((sum, voter) => sum + voter.votes, 0);
    if (without.length < kept.length && votes >= floor) kept = without;
  }
  return kept;
}

const listed = (voters: readonly Voter[]): string => voters.map((voter) => `node ${voter.node}`).join(', ');
