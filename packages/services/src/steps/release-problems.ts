/** What the standby checks reveal about the release that a deploy would start. */
import type { FailureRow, StandbyProblem } from '@systole/api';
import { resourceIdOf, type ServiceParts } from '@systole/cib';

/** A standby that fails its check has the same release, so the restart would probably fail too. Such problems are `blocking`. */
export function releaseProblems(
  { servers }: ServiceParts,
  problems: readonly StandbyProblem[],
  failures: readonly FailureRow[],
): Readonly<Record<'all' | 'blocking', readonly StandbyProblem[]>> {
  const all = problems.filter(({ primitives }) => primitives.some((id) => servers.includes(id)));
  // A node on which an earlier release has failed is restarted first, which decides better than its check.
  const isBroken = (node: string): boolean =>
    failures.some((one) => one.node === node && servers.includes(resourceIdOf(one.resource)));
  return {
    all,
    blocking: all.filter(({ kind, node }) => (kind === 'command' || kind === 'restart') && !isBroken(node)),
  };
}
