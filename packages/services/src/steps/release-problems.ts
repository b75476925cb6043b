/** What the standby checks reveal about the release that a deploy would start. */
import type { FailureRow, StandbyProblem } from '@systole/api';
import { resourceIdOf, restartCheckPrefix, type ServiceParts } from '@systole/cib';
import type { ClusterState } from '@systole/pe';

/**
 * A standby that fails its check has the same release, so the restart would probably fail too. Such problems are `blocking`, unless
 * the check has never passed beside a running instance.
 */
export function releaseProblems(
  { name, servers }: ServiceParts,
  problems: readonly StandbyProblem[],
  failures: readonly FailureRow[],
  { nodeByName }: Pick<ClusterState, 'nodeByName'>,
): Readonly<Record<'all' | 'blocking', readonly StandbyProblem[]>> {
  const all = problems.filter(({ primitives }) => primitives.some((id) => servers.includes(id)));
  // A node on which an earlier release has failed is restarted first, which decides better than its check.
  const isBroken = (node: string): boolean =>
    failures.some((one) => one.node === node && servers.includes(resourceIdOf(one.resource)));
  const isConclusive = ({ kind, node }: StandbyProblem): boolean =>
    kind === 'command' ||
    (kind === 'restart' && nodeByName.get(node)?.attributes.has(restartCheckPrefix + name) === true);
  return { all, blocking: all.filter((one) => isConclusive(one) && !isBroken(one.node)) };
}
