/** Whether the cluster is known to recover a service by itself. */
import { isSwitchoverTarget, type Replication, resourceIdOf, traitsOf } from '@systole/cib';
import { isKnownToRun } from '@systole/pe/services';
import { isOutage, type Service } from './services.ts';
import type { Situation } from './situation.ts';

const needsPrimary = ({ rows }: Service): boolean =>
  rows.some(
    ({ role, agent, partOf }) =>
      role === 'Promoted' || role === 'Unpromoted' || partOf?.kind === 'data' || traitsOf(agent).database !== undefined,
  );

/** The copy of a volume is disconnected without its primary, but current unless the record names that primary. */
const isCurrent = (replication: Replication | undefined): boolean =>
  replication?.volume === undefined ? isSwitchoverTarget(replication) : replication.volume.soleCopy !== 'peer';

/** A database chooses its primary only after the fencing, so its standby is the evidence, and not the plan. */
const hasSuccessor = ({ rows }: Service): boolean =>
  rows.some((row) => row.role === 'Unpromoted' && isKnownToRun(row) && isCurrent(row.replication));

function isPlanned(service: Service, { report }: Situation): boolean {
  const operation = needsPrimary(service) ? 'promote' : 'start';
  const ids = [service.name, ...service.rows.flatMap(({ parts = [] }) => parts)];
  const { remaining = [] } = report.transition;
  return remaining.some((one) => one.operation === operation && ids.includes(resourceIdOf(one.resource ?? '')));
}

/** A service that needs a database is planned only once that has a primary. */
export function willRecover(service: Service, situation: Situation): boolean {
  if (isPlanned(service, situation) || hasSuccessor(service)) return true;
  const { services, names } = situation;
  const own = services.all.filter(({ name }) => names.serviceOf(name) === names.serviceOf(service.name));
  const primaries = [...own, ...services.prerequisitesOf(service)].filter((one) => isOutage(one) && needsPrimary(one));
  return !needsPrimary(service) && primaries.length > 0 && primaries.every(hasSuccessor);
}
