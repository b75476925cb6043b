/**
 * Nodes that cannot store changes because their state disk is full, hung or failed. Each publishes its problem in a
 * transient attribute until it recovers or leaves. If too few disks are healthy, changes are rejected, since they could
 * never be acknowledged.
 */
import type { Cib } from '@systole/cib';
import { type DiskHealth, diskHealthAttribute, nodeState, parseDiskHealth, transientAttributes } from '@systole/crm';
import type { Instant } from '@systole/kernel';
import { enoughVotes, quorumRules } from '@systole/quorum';
import type { ClusterNode } from '@systole/node';
import type { StatusSources } from './status-sources.ts';

export const diskProblemAttribute = '#disk-problem';

export const diskProblemOf = (cib: Cib, node: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get(diskProblemAttribute);

export const diskHealthOf = (cib: Cib, node: string): DiskHealth | undefined =>
  parseDiskHealth(transientAttributes(nodeState(cib, node)).get(diskHealthAttribute));

/**
 * Explains why a change could not be stored, or returns undefined if it could. `isQuorum` tests whether a set of nodes
 * has a quorum of votes.
 */
export function whyNotStorable(
  cib: Cib,
  members: readonly string[],
  isQuorum: (nodes: readonly string[]) => boolean,
): string | undefined {
  const failing = members.flatMap((node) => {
    const problem = diskProblemOf(cib, node);
    return problem === undefined ? [] : [{ node, problem }];
  });
  if (failing.length === 0) return undefined;
  const sound = members.filter((name) => !failing.some(({ node }) => node === name));
  if (isQuorum(sound)) return undefined;
  return `too few disks can store a change: ${failing.map(({ node, problem }) => `${node}: ${problem}`).join('; ')}`;
}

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
