/** Finds the standby that a change would promote although it is not ready, so that the console can wait for it as the shell does. */
import { type Cib, replicationAttribute } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { serviceNameOf } from '@systole/pe/services';
import type { Present } from '../decision/plan.ts';
import { settled } from '../decision/stranded-services.ts';
import { withPartNames } from '../findings/part-names.ts';
import { type Replica, successorsOf } from '../findings/replicas.ts';
import { isGettingReady } from '../findings/switchover.ts';
import { rowsIn } from './broken-promotions.ts';

/** The promotion score that the bundled agents give a standby. */
const standbyScore = '100';

export interface AwaitedStandby {
  readonly standby: Replica;
  /** The cluster before the change, once the standbys have caught up. */
  readonly caughtUp: Cib;
}

const asCaughtUp = (cib: Cib, standbys: readonly Replica[]): Cib =>
  standbys.reduce((all, { resource, node }) => {
    const values = { [`master-${resource}`]: standbyScore, [replicationAttribute(resource)]: 'in-sync' };
    return withAttributeUpdate(all, { node, values });
  }, cib);

/** The policy engine runs only if a database's standby is not ready. */
export function awaitedStandby(before: Cib, after: Cib, present: Present): AwaitedStandby | undefined {
  const rows = withPartNames(rowsIn(before, present), before.configuration);
  const standbys = rows
    .filter(({ role }) => role === 'Promoted')
    .flatMap((primary) => successorsOf(rows, primary.nodes).filter((one) => one.resource === serviceNameOf(primary)))
    .filter(({ replication }) => replication.isPromotable !== undefined);
  const unready = standbys.filter(({ replication }) => isGettingReady(replication));
  if (unready.length === 0) return undefined;
  const promotedIn = (cib: Cib): readonly Replica[] => {
    const primaries = rowsIn(settled(cib, present), present).filter(({ role }) => role === 'Promoted');
    return standbys.filter(({ resource, node }) =>
      primaries.some((row) => serviceNameOf(row) === resource && row.nodes.includes(node)),
    );
  };
  const caughtUp = asCaughtUp(before, unready);
  const [anyway, immediately] = [promotedIn(caughtUp), promotedIn(after)];
  const hasReadyTarget = ({ resource }: Replica): boolean =>
    immediately.some((one) => one.resource === resource && !unready.includes(one));
  const standby = promotedIn(asCaughtUp(after, unready)).find(
    (one) => unready.includes(one) && !anyway.includes(one) && !hasReadyTarget(one),
  );
  return standby && { standby, caughtUp };
}
