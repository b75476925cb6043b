/** Predicts which runs of jobs a change would interrupt. Commands, the console and the procedures all use this one answer. */
import {
  type Cib,
  type CurrentRun,
  currentRuns,
  jobsOf,
  plainIds,
  policyInput,
  prerequisitesOf,
  resourceIdOf,
  withQuorum,
} from '@systole/cib';
import { type Change, readClusterState } from '@systole/pe';
import { changeKey, courseOf, isDisturbing, type Present } from '../decision/plan.ts';

/** The resources whose interruption on its node ends a run. A job follows the address or the primary of a clone when that restarts. */
function carriersOf({ configuration }: Cib, { job }: CurrentRun): readonly string[] {
  const clones = prerequisitesOf(configuration, job.service, 'with').filter(({ isCloned }) => isCloned);
  return [job.resource, ...clones.flatMap(({ ids }) => ids)];
}

/** Leaves out the jobs that the change itself stops or removes. It runs the policy engine only while a job is running. */
export function interruptedRuns(before: Cib, after: Cib, present: Present): readonly CurrentRun[] {
  const remaining = currentRuns(before).filter(({ job }) =>
    jobsOf(after.configuration).some(({ resource }) => resource === job.resource),
  );
  if (remaining.length === 0) return [];
  const changesOf = (cib: Cib): readonly Change[] =>
    courseOf(withQuorum(cib, true), present, plainIds).changes.filter(isDisturbing);
  const planned = changesOf(after);
  const isHit = (run: CurrentRun, changes: readonly Change[]): boolean =>
    changes.some(({ rsc = '', from }) => from === run.node && carriersOf(before, run).includes(resourceIdOf(rsc)));
  const hit = remaining.filter((run) => isHit(run, planned));
  if (hit.length === 0) return [];
  const anyway = new Set(changesOf(before).map(changeKey));
  const added = planned.filter((change) => !anyway.has(changeKey(change)));
  const { instancesByConfigId } = readClusterState(policyInput(after, true), present);
  return hit.filter(
    (run) => isHit(run, added) && instancesByConfigId.get(run.job.resource)?.some(({ isDisabled }) => !isDisabled),
  );
}
