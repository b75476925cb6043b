/** Predicts which running services a change would stop, and whether it can have its effect. This runs the policy engine. */
import {
  type Cib,
  describeCurrentRun,
  pendingOperations,
  policyInput,
  resourceIdOf,
  withoutOperations,
  withQuorum,
} from '@systole/cib';
import { readClusterState, servicesIn } from '@systole/pe';
import { plannedChanges, type Present } from '../decision/plan.ts';
import { affectedBy } from '../decision/remaining-actions.ts';
import { settled } from '../decision/stranded-services.ts';
import { interruptedRuns } from './interrupted-runs.ts';
import { lostServices } from './lost-services.ts';
import { moveObstacles } from './move-obstacles.ts';
import { strictVolumeOutages } from './strict-volumes.ts';
import type { Forecast } from './verdict.ts';

export function forecastOf(before: Cib, after: Cib, present: Present): Forecast {
  const obstacles = moveObstacles(before, after, present);
  const runs = interruptedRuns(before, after, present).map((run) => ({ id: run.id, text: describeCurrentRun(run) }));
  return {
    ...interruptionsBy(before, after, present),
    ...(obstacles.length > 0 && { obstacles }),
    ...(runs.length > 0 && { runs }),
  };
}

function interruptionsBy(before: Cib, after: Cib, present: Present): Forecast {
  const servicesOf = (cib: Cib) => servicesIn(readClusterState(policyInput(cib, 'recorded'), present));
  const now = servicesOf(withQuorum(before, true));
  if (!now.values().some(({ state }) => state === 'up')) return { touched: [], stops: [] };
  const touched = touchedBy(before, after, present);
  if (touched.length === 0) return { touched, stops: [] };
  const predicted = servicesOf(settled(atRest(after), present));
  // Many agents name a successor only once the primary has gone, so a missing primary cannot be predicted.
  const undecided = [...predicted.values()].filter(({ state }) => state === 'no-primary').map(({ name }) => name);
  const isUndecided = affectedBy(after.configuration, undecided);
  const lost = lostServices(now, predicted, after.configuration).filter(
    (resource) => !isUndecided({ operation: 'stop', resource }),
  );
  const anyway = lost.length === 0 ? now : servicesOf(settled(atRest(before), present));
  const stops = lost.filter((name) => anyway.get(name)?.state === 'up');
  const strict = strictVolumeOutages(after.configuration, [now, predicted], touched);
  if (strict.length === 0) return { touched, stops };
  return {
    touched,
    stops: [...new Set([...stops, ...strict.flatMap(({ servers }) => servers)])],
    reasons: strict.map(({ reason }) => reason),
  };
}

/** What the cluster was about to do anyway, such as retrying a failed service, is not part of the change. */
function touchedBy(before: Cib, after: Cib, present: Present): readonly string[] {
  const planned = plannedChanges(withQuorum(after, true), present);
  const keyOf = ({ change, rsc }: (typeof planned)[number]): string => `${change} ${rsc}`;
  const anyway = new Set(planned.length === 0 ? [] : plannedChanges(withQuorum(before, true), present).map(keyOf));
  return planned.flatMap((one) => (one.rsc === undefined || anyway.has(keyOf(one)) ? [] : resourceIdOf(one.rsc)));
}

/** A restart stops its resources only for a moment. */
function atRest(cib: Cib): Cib {
  const restarts = pendingOperations(cib.configuration).filter(({ kind }) => kind === 'restart');
  return withQuorum({ ...cib, configuration: withoutOperations(cib.configuration, restarts) }, true);
}
