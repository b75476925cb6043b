/** What the standby checks reveal about the release that a deploy would start. */
import type { FailureRow, StandbyProblem } from '@systole/api';
import {
  type Configuration,
  resourceIdOf,
  resourcesWithin,
  restartCheckPrefix,
  type ServiceParts,
  unconditionalValues,
} from '@systole/cib';
import type { ClusterState } from '@systole/pe';
import { standbyChecks } from '../recipes/recipes.ts';

/** Whether a resource's standby check is a server's own configuration test. A custom check may fail although the server would start. */
export function hasConfigurationTest({ resources }: Configuration, resource: string): boolean {
  const { meta = [] } = resources.flatMap(resourcesWithin).find(({ id }) => id === resource) ?? {};
  const command = unconditionalValues(meta).get('standby-check');
  return standbyChecks.values().some(({ check }) => check === command);
}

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
