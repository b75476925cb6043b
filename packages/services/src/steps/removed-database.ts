/** What the record of current copies says about a database that the cluster no longer runs. */
import { type Cib, copyKeepersOf, copyRecordOf, withCopyRecord } from '@systole/cib';
import { currentCopies, lastPrimaryOf, withCopyState, withoutCopy, withRejoin } from '@systole/ra/copy-record';

export interface RemovedDatabase {
  readonly resource: string;
  readonly nodes: readonly string[];
}

/**
 * The last primary may now run on its own, and accept writes that no log has. If an undo brings the database back, only that server is
 * therefore current. An election cannot find such writes, so its standbys also take new copies.
 */
export function withOnlyLastPrimary(cib: Cib, { resource, nodes }: RemovedDatabase): Cib {
  const record = copyRecordOf(cib, resource);
  const primary = lastPrimaryOf(record);
  // Only for feature set 16, whose records are in the configuration.
  if (primary === undefined || cib.status.copies === undefined) return cib;
  const standbys = currentCopies(record).filter((node) => node !== primary);
  if (copyKeepersOf(cib.configuration).get(resource) === 'assignment')
    return withCopyRecord(
      cib,
      resource,
      standbys.reduce((before, node) => withCopyState(before, node, 'outdated'), record),
    );
  // An operator's choice of an outdated copy replaces all others anyway.
  if (record.copies[primary] !== 'primary') return cib;
  const { voters: _voters, ...details } = record.details;
  const alone = standbys.reduce(withoutCopy, { ...record, details });
  return withCopyRecord(cib, resource, nodes.filter((node) => node !== primary).reduce(withRejoin, alone));
}
