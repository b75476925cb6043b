/** What a member knows about a job, for the decisions in `services/src/jobs`. */
import {
  type Cib,
  clusterOption,
  jobsOf,
  type NodeState,
  policyInput,
  resourceIdOf,
  type ResourceHistory,
} from '@systole/cib';
import { isActive, isPending, nodeState } from '@systole/crm';
import { readClusterState } from '@systole/pe';
import { isDelayed } from '@systole/services/jobs/delay';
import type { JobSituation } from '@systole/services/jobs/tend';
import { onlyWith } from './one-resource.ts';
import type { StatusSources } from './status-sources.ts';

const historyOf = ({ history }: NodeState, resource: string): readonly ResourceHistory[] =>
  history.filter(({ id }) => resourceIdOf(id) === resource);

const hasStarted = (entry: ResourceHistory): boolean =>
  isActive(entry) && !entry.operations.some((one) => one.intervalMs === 0 && isPending(one));

/** The node is not a member, but has been neither fenced nor shut down. */
function isUnclean(cib: Cib, name: string): boolean {
  const state = nodeState(cib, name);
  return (
    state?.inCluster !== 'true' && state?.expected !== 'down' && clusterOption(cib.configuration, 'fencing-enabled')
  );
}

function isGone(cib: Cib, name: string, resource: string): boolean {
  const state = nodeState(cib, name);
  if (!cib.configuration.nodes.some((one) => one.name === name)) return true;
  if (state?.inCluster === 'true' || isUnclean(cib, name)) return false;
  // A daemon that exits during maintenance leaves the run alone, and reports it when it returns.
  return state?.expected !== 'down' || !historyOf(state, resource).some(isActive);
}

function isEnabled(whole: Cib, resource: string, self: string, present: { now: number; timeZone: string }): boolean {
  const state = readClusterState(policyInput(onlyWith(whole, resource) ?? whole, true), present);
  const { isMaintenance = true, isStandby = true, isShutdown = true } = state.nodeByName.get(self) ?? {};
  const instances = state.instancesByConfigId.get(resource) ?? [];
  const isLeaving = isStandby || isShutdown || state.options.stopsAll;
  return !isMaintenance && !isLeaving && instances.some(({ isManaged, isDisabled }) => isManaged && !isDisabled);
}

/** Undefined while the member cannot change the CIB. */
export function jobSituation(
  { node, wall, timeZone }: Pick<StatusSources, 'node' | 'wall' | 'timeZone'>,
  resource: string,
): JobSituation | undefined {
  const { cib, self, controller } = node;
  const { quorum, isAgreed, dc } = controller.state;
  if (quorum !== 'held' || !isAgreed) return undefined;
  // In a split brain of two nodes, both have quorum until one has fenced the other.
  const mayHaveRival = (): boolean =>
    node.isTwoNodeMode &&
    cib.configuration.nodes.some(({ name, type = 'member' }) => type === 'member' && isUnclean(cib, name));
  return {
    cib,
    self,
    timeZone,
    isDc: dc === self,
    now: Math.floor(wall() / 1000),
    holders: cib.status.nodes
      .filter((one) => one.inCluster === 'true' && one.isRemote !== true && historyOf(one, resource).some(hasStarted))
      .map(({ id, name = id }) => name),
    isGone: (name) => isGone(cib, name, resource),
    mayStart: () =>
      !mayHaveRival() &&
      !jobsOf(cib.configuration).some((job) => job.resource === resource && isDelayed(cib, job, self, wall())) &&
      isEnabled(cib, resource, self, { now: wall(), timeZone }),
  };
}
