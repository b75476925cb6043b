/**
 * Nodes that cannot keep a change, since the disk under their state is full, hung or failed. Each tells all others, by an attribute
 * that lasts until it can again or leaves. A change that too few disks could keep is refused: it could
 * never be acknowledged.
 */
import type { Cib } from '@systole/cib';
import { type DiskHealth, diskHealthAttribute, nodeState, parseDiskHealth, transientAttributes } from '@systole/crm';
import type { Instant } from '@systole/kernel';
import { enoughVotes, quorumOptions } from '@systole/quorum';
import type { ClusterNode, MessagingSetup } from '@systole/node';
import type { StatusSources } from './status-sources.ts';

export const diskProblemAttribute = '#disk-problem';

export const diskProblemOf = (cib: Cib, node: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get(diskProblemAttribute);

export const diskHealthOf = (cib: Cib, node: string): DiskHealth | undefined =>
  parseDiskHealth(transientAttributes(nodeState(cib, node)).get(diskHealthAttribute));

/** Why a change would not be kept; undefined if it would. `isQuorum`: whether these nodes hold a quorum of the votes. */
export function whyNotKept(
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
  return `too few disks can keep a change: ${failing.map(({ node, problem }) => `${node}: ${problem}`).join('; ')}`;
}

/** Why the members would not keep a change now. */
export const changesRefused = ({ node, isQuorum }: Pick<StatusSources, 'node' | 'isQuorum'>): string | undefined =>
  whyNotKept(
    node.cib,
    node.controller.state.members.map(({ name }) => name),
    isQuorum,
  );

/** By the votes as they are in force, which changes of the cluster may have moved on since the start. */
export function quorumOn(node: ClusterNode, { quorum }: MessagingSetup, now: () => Instant): StatusSources['isQuorum'] {
  const checked = quorumOptions(quorum);
  return (names) => {
    const { memory, deviceLeaseMs } = node.messagingStatus(now());
    const ids = memory.base.voters.map((voter) => voter.node).filter((id) => names.includes(node.nodeName(id) ?? ''));
    return checked.ok && enoughVotes(ids, memory, [], deviceLeaseMs > 0, checked.value.options);
  };
}
