/**
 * The simplest quorum policy: a strict majority of a fixed voter set, without a device or options. Used in messaging's
 * tests, and as the reference implementation of the interface.
 */
import type { VoterSet, NodeId, QuorumDecision, QuorumMemory, QuorumPolicy } from '@systole/kernel';

const isNewer = (a: VoterSet, b: VoterSet): boolean =>
  a.generation > b.generation || (a.generation === b.generation && a.revision > b.revision);

const votesOf = (nodes: readonly NodeId[], voterSet: VoterSet): number =>
  voterSet.voters.reduce((sum, { node, votes }) => (nodes.includes(node) ? sum + votes : sum), 0);

const total = (voterSet: VoterSet): number => voterSet.voters.reduce((sum, { votes }) => sum + votes, 0);

export function majorityPolicy(voters: readonly NodeId[]): QuorumPolicy {
  const voterSet: VoterSet = {
    generation: 0,
    revision: 0,
    voters: voters.toSorted((a, b) => a - b).map((node) => ({ node, votes: 1 })),
    deviceVotes: 0,
  };
  return {
    start: (saved): QuorumMemory =>
      saved ?? { base: voterSet, lineage: 0, lastQuorateMembers: [], waiting: false, forced: false },

    decide: ({ view, self, reports }): QuorumDecision => {
      const newest = reports.reduce((best, { memory }) => (isNewer(memory.base, best) ? memory.base : best), voterSet);
      const members = view.members.map(({ node }) => node);
      const votes = votesOf(members, newest);
      const needed = Math.floor(total(newest) / 2) + 1;
      const ok = votes >= needed;
      const own = reports.find(({ node }) => node === self)?.memory;
      const memory: QuorumMemory = {
        base: newest,
        lineage: ok ? view.tag.number : (own?.lineage ?? 0),
        lastQuorateMembers: ok ? members.toSorted((a, b) => a - b) : (own?.lastQuorateMembers ?? []),
        waiting: false,
        forced: own?.forced ?? false,
      };
      const reason = `${votes} of ${total(newest)} votes, ${needed} needed`;
      return { ok, reason, votes, needed, total: total(newest), memory, exclusive: true };
    },
    enough: (nodes, memory) => 2 * votesOf(nodes, memory.base) > total(memory.base),
    votes: (node, memory) => votesOf([node], memory.base),
    proposeChange: () => undefined,
    changeReceived: (_body, memory) => memory,
    changeDelivered: (_body, memory) => memory,
  };
}
