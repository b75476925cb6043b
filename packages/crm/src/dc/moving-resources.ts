/** Live migrations in flight, for `status`. */
import type { Cib, ResourceHistory } from '@systole/cib';
import { isPending } from '../status/may-run.ts';
import { isMigration } from './in-flight.ts';

export interface MovingResource {
  readonly resource: string;
  readonly from: string;
  readonly to: string;
  /** The DC that requested the migration. */
  readonly orderedBy?: string;
}

/** The migrations in progress on members. A non-member will never report the end of one. */
export const movingResources = (cib: Cib): readonly MovingResource[] =>
  cib.status.nodes.filter(({ inCluster }) => inCluster === 'true').flatMap(({ history }) => history.flatMap(movesOf));

const movesOf = ({ id: resource, operations }: ResourceHistory): readonly MovingResource[] =>
  operations.flatMap((record) => {
    const { operation, migrateSource: from, migrateTarget: to = '', reportedBy: orderedBy } = record;
    if (!isPending(record) || !isMigration(operation) || from === undefined) return [];
    return [{ resource, from, to, ...(orderedBy === undefined ? {} : { orderedBy }) }];
  });
