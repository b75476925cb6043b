/** Whether enough of the members' state disks could store a change now. */
import type { Instant } from '@systole/kernel';
import { enoughVotes, quorumRules } from '@systole/quorum';
import type { ClusterNode } from '@systole/node';
import { whyNotStorable } from './resilience/storable.ts';
import type { StatusSources } from './status-sources.ts';

/** Why the current members could not store a change, if that is the case. */
export const changesRefused = ({ node, isQuorum }: Pick<StatusSources, 'node' | 'isQuorum'>): string | undefined =>
  whyNotStorable(
    node.cib,
    node.controller.state.members.map(({ name }) => name),
    isQuorum,
  );

/** Builds the quorum test from the votes and settings currently in effect, which may differ from those at startup. */
export function quorumOn(node: ClusterNode, now: () => Instant): StatusSources['isQuorum'] {
  return (names, hasDeviceVote) => {
    const { memory, deviceLeaseMs } = node.messagingStatus(now());
    const ids = memory.base.voters.map((voter) => voter.node).filter((id) => names.includes(node.nodeName(id) ?? ''));
    return enoughVotes(ids, memory, [], hasDeviceVote ?? deviceLeaseMs > 0, quorumRules(node.quorumSettings));
  };
}
