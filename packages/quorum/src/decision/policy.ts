/**
 * The quorum rules, packaged as the policy object that messaging calls. Every method is a pure function of its
 * arguments.
 *
 * Messaging carries the memories in promises and installations, saves them, maintains the lease and orders changes of
 * the voter set. This package makes the decisions. Both implement their side of `QuorumPolicy`, so neither imports the
 * other.
 */
import {
  type VoterSet,
  invariant,
  type NodeId,
  type PendingVoterSet,
  type QuorumChangeContext,
  type QuorumDecision,
  type QuorumDecisionInput,
  type QuorumMemory,
  type QuorumPolicy,
  type QuorumView,
} from '@systole/kernel';
import {
  bindingPending,
  compareVoterSets,
  isPendingFor,
  isTwoNodeMode,
  votersWithVotes,
  votesOf,
} from '../voters/voter-set.ts';
import { desiredVoterSet } from '../voters/change.ts';
import { decodeChange, encodeChange } from '../voters/change-codec.ts';
import { decide, enoughVotes, tally } from './decide.ts';
import { adopt, forgetfulOf, isOld, memoryAtStart } from '../voters/memory.ts';
import type { QuorumOptions } from '../voters/options.ts';

export function quorumPolicy(options: QuorumOptions): QuorumPolicy {
  return {
    start: (saved) => memoryAtStart(options, saved),
    decide: (input) => decideFor(input, options),
    enough: (nodes, memory, deviceGranted, decision) =>
      enoughVotes(nodes, memory, [decision?.pending], deviceGranted, options),
    votes: (node, memory) => votesOf(memory.base, node),
    proposeChange: (context, now) => proposeChange(context, now, options),
    changeReceived,
    changeDelivered: (body, memory) => {
      const change = decodeChange(body);
      return change === undefined ? memory : adopt(memory, change.next);
    },
  };
}

function decideFor(input: QuorumDecisionInput, options: QuorumOptions): QuorumDecision {
  const { view, self, memory } = input;
  const members = view.members.map(({ node }) => node);
  const reports = input.reports.map((report) => (report.node === self ? { node: self, memory } : report));
  // Use the original reports: this node's current memory may already record this very view as quorate.
  const hasHistory = isOld(input.reports);
  const verdict = decide({ ...input, members, reports, hasHistory, options });
  const { ok, reason, tally: count, pendingTally, base, pending } = verdict;
  const exclusive = count.by !== 'twoNode' && pendingTally?.by !== 'twoNode';
  invariant(!ok || !exclusive || 2 * count.got >= count.total, 'a minority never has exclusive quorum');
  invariant(
    !ok || pendingTally?.enough !== false,
    'while the voters change, quorum needs both the old and the new ones',
  );
  const isComplete = votersWithVotes(base).every((node) => members.includes(node));
  const learners = !isComplete ? forgetfulOf(input.reports) : [];
  const adopted = adopt(memory, base);
  invariant(compareVoterSets(adopted.base, memory.base) >= 0, 'a node never returns to earlier voters');
  const { goesOnWithout: _done, ...kept } = adopted;
  const quorate = {
    ...kept,
    lineage: Math.max(adopted.lineage, view.tag.number),
    lastQuorateMembers: members.toSorted((a, b) => a - b),
    // A node that has quorum by itself must first receive its partner's CIB. Messaging ends its wait then.
    waiting: count.by === 'twoNode' && memory.waiting,
    // The node stays amnesic until it has stored the CIB of this view.
    ...(forgetfulOf(reports, hasHistory).includes(self) ? { hasForgotten: true as const } : {}),
  };
  return {
    ok,
    reason,
    votes: count.got,
    needed: count.needed,
    total: count.total,
    memory: ok ? quorate : adopted,
    exclusive,
    ...(pending === undefined ? {} : { pending }),
    ...(learners.length === 0 ? {} : { learners }),
  };
}

/** Proposes an unfinished change from an earlier view first (rule 4 in DESIGN.md), and only then a new one. */
function proposeChange(context: QuorumChangeContext, now: number, options: QuorumOptions): Uint8Array | undefined {
  const { view, memory, reports, left, activeSince, deviceGranted = false } = context;
  const { base } = memory;
  const members = view.members.map(({ node }) => node);
  if (isPartnerAbsent(base, members, options)) return undefined;
  const unfinished = bindingPending(base, [memory.pending, ...reports.map((report) => report.memory.pending)]);
  if (unfinished?.viewNumber === view.tag.number) return undefined; // already in progress in this view
  if (unfinished !== undefined) return encodeChange({ base, next: unfinished.base });
  const windowPassed = now - activeSince >= options.lastManStandingWindowMs;
  const next = desiredVoterSet({ base, options, members, left, windowPassed });
  if (next === undefined) return undefined;
  // Propose only a voter set in which these members are still a quorum. The device's vote counts only while they have
  // it.
  const count = tally({ members, base: next, options, deviceGranted, tieFrom: memory.lastQuorateMembers });
  const rebased = reports.map((report) => ({ ...report, memory: { ...report.memory, base: next } }));
  // A learner gets a vote that the members would depend on only once it has caught up.
  const { mayKnowMore } = decide({ members, reports: rebased, options, deviceGranted });
  return count.enough && mayKnowMore.length === 0 ? encodeChange({ base, next }) : undefined;
}

/**
 * Rule 6 in DESIGN.md. In two-node mode an absent voter has quorum by itself, and would keep it under the old voter
 * set. Only an operator, by removing that node, can guarantee that it is down.
 */
const isPartnerAbsent = (voterSet: VoterSet, members: readonly NodeId[], options: QuorumOptions): boolean =>
  isTwoNodeMode(voterSet, options.twoNode) &&
  votersWithVotes(voterSet).some(
    (node) => !members.includes(node) && options.voters.some((voter) => voter.node === node),
  );

/**
 * Rule 2 in DESIGN.md: adopts the voter set that the entry shows to be chosen, then keeps the change as pending. Within
 * one view, the first change wins.
 */
function changeReceived(body: Uint8Array, memory: QuorumMemory, view: QuorumView): QuorumMemory {
  const change = decodeChange(body);
  if (change === undefined) return memory;
  const current = adopt(memory, change.base);
  const received: PendingVoterSet = { base: change.next, viewNumber: view.tag.number };
  const known = current.pending;
  if (!isPendingFor(current.base, received)) return current;
  if (known !== undefined && known.viewNumber >= received.viewNumber) return current;
  return { ...current, pending: received };
}
