/** Finds the hot standby that a removed resource was a member of. */
import { type History, type Instance, isActiveRole, type Node, primitivesOf } from './cluster-state.ts';
import { isHotStandby } from './hot-standby.ts';
import { isProbe } from './records.ts';
import { runningRevision } from './standby-revisions.ts';

const isRunning = ({ observation }: History): boolean => isActiveRole(observation.role);
const wasStarted = ({ source }: History): boolean => !source.operations.every(isProbe);
const nodesOf = (histories: readonly History[]): ReadonlySet<Node> => new Set(histories.map(({ node }) => node));

/**
 * `histories` are all those of the removed resource. Releases up to 0.6.0 recorded no revision. What they started counts
 * as a former member if a hot standby is replacing it: the clone has not started on any node where the resource still
 * runs, and the two have used several nodes.
 */
export function formerCloneIn(roots: readonly Instance[], histories: readonly History[]): Instance | undefined {
  const recorded = histories.map(runningRevision).find((revision) => revision !== undefined);
  if (recorded !== undefined) return roots.find(({ id }) => id === recorded.clone);
  const running = nodesOf(histories.filter(isRunning));
  if (running.size === 0 || histories.some(({ observation }) => observation.role === 'Promoted')) return undefined;
  const used = running.union(nodesOf(histories.filter(wasStarted)));
  return roots.filter(isHotStandby).find((clone) => {
    if (clone.isDisabled || clone.activeNodes.length >= clone.max) return false;
    const own = primitivesOf(clone).flatMap((member) => member.histories);
    const taken = nodesOf(own.filter((one) => wasStarted(one) || isRunning(one)));
    return taken.isDisjointFrom(running) && taken.union(used).size > 1;
  });
}
