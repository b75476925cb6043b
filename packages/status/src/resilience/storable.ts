/**
 * Nodes that cannot store changes because their state disk is full, hung or failed. Each publishes its problem in a
 * transient attribute until it recovers or leaves. If too few disks are healthy, changes are rejected, since they could
 * never be acknowledged.
 */
import { attributesOn, type Cib, nodeFacts, readFact } from '@systole/cib';

export const diskProblemOf = (cib: Cib, node: string): string | undefined =>
  readFact(attributesOn(cib, node), nodeFacts.diskProblem);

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
