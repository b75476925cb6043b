/** The facts as they would be after a change of the quorum settings. */
import type { QuorumSettingsChange } from '@systole/api';
import type { EngineStatus } from '@systole/messaging';
import type { NodeConfiguration } from '@systole/node';
import { enoughVotes, isTwoNodeMode, quorumRules } from '@systole/quorum';
import type { LossFacts } from './loss-facts.ts';

interface CurrentQuorum {
  readonly settings: NodeConfiguration['quorum'];
  readonly memory: EngineStatus['memory'];
  readonly nameOf: (id: number) => string | undefined;
}

/** A new device is not predicted, because it only adds a vote. */
export function withQuorumSettings(
  facts: LossFacts,
  change: QuorumSettingsChange,
  { settings, memory, nameOf }: CurrentQuorum,
): LossFacts {
  const { generation, revision, voters, deviceVotes } = memory.base;
  const idsOf = (names: readonly string[]) =>
    names.flatMap((name) => voters.filter(({ node }) => nameOf(node) === name).map(({ node }) => node));
  const { two_node: twoNode = settings.twoNode, auto_tie_breaker: tie } = change;
  const tieBreaker =
    tie === undefined ? settings.autoTieBreaker : typeof tie === 'string' || tie === null ? tie : idsOf(tie);
  const rules = quorumRules({ ...settings, twoNode: twoNode ?? false, autoTieBreaker: tieBreaker ?? false });
  const voterSet = {
    generation,
    revision,
    voters: voters.map(({ node, votes }) => ({ node, votes: change.votes?.[nameOf(node) ?? ''] ?? votes })),
    deviceVotes: change.device === null ? 0 : deviceVotes,
  };
  const { device, ...quorum } = facts.report.quorum;
  return {
    ...facts,
    votes: { ...facts.votes, ...change.votes },
    isQuorum: (members, hasDeviceVote) =>
      enoughVotes(idsOf(members), { ...memory, base: voterSet }, [], hasDeviceVote, rules),
    report: {
      ...facts.report,
      quorum: {
        ...quorum,
        isTwoNode: isTwoNodeMode(voterSet, twoNode ?? false),
        ...(device === undefined || change.device === null ? {} : { device }),
      },
    },
  };
}
