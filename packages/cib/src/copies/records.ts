/** Reads and edits the records of current copies. `DESIGN.md` has the rules. */
import { type CopyRecord, emptyCopyRecord, withCopyState, withoutCopy, withPromotion } from '@systole/ra/copy-record';
import type { Cib } from '../model/cib.ts';
import { recordInConfiguration, recordsInConfiguration, withoutRecords, withRecords } from './configuration-form.ts';
import { copyKeepersOf } from './keepers.ts';

export type StoredCopies = Pick<Cib, 'configuration' | 'status'>;

export function copyRecordOf({ configuration, status: { copies } }: StoredCopies, resource: string): CopyRecord {
  if (copies === undefined) return recordInConfiguration(configuration, resource);
  const record = (Object.hasOwn(copies, resource) ? copies[resource] : undefined) ?? emptyCopyRecord;
  // A machine that joins under the name of a removed node has other data. An election detects that, and must still wait for the old one.
  const isRemoved = (node: string): boolean => !configuration.nodes.some(({ name }) => name === node);
  const isElection = copyKeepersOf(configuration).get(resource) !== 'assignment';
  const { copies: states, ...rest } = Object.keys({ ...record.copies, ...record.requests })
    .filter(isRemoved)
    .reduce(withoutCopy, record);
  return { ...rest, copies: isElection ? record.copies : states };
}

export const copyRecordsOf = ({ configuration, status }: StoredCopies): Readonly<Record<string, CopyRecord>> =>
  status.copies ?? recordsInConfiguration(configuration);

export function withCopyRecord(cib: Cib, resource: string, record: CopyRecord): Cib {
  const { configuration, status } = cib;
  if (status.copies === undefined) return { ...cib, configuration: withRecords(configuration, { [resource]: record }) };
  return { ...cib, status: { ...status, copies: { ...status.copies, [resource]: record } } };
}

/** Declares the data from which a new database starts. Call it in the change that creates the resource. */
export function withFirstCopy(cib: Cib, resource: string, primary: string, standbys: readonly string[] = []): Cib {
  const former = copyRecordOf(cib, resource);
  // The terms of a removed database continue, so that the data that it has left on other nodes counts as older.
  if (copyKeepersOf(cib.configuration).get(resource) !== 'assignment')
    return withCopyRecord(cib, resource, withPromotion(former, primary));
  const outdated = standbys.reduce((record, node) => withCopyState(record, node, 'outdated'), emptyCopyRecord);
  return withCopyRecord(cib, resource, withPromotion(outdated, primary));
}

// Only for feature set 16: the conversion, and its inverse.

/** Moves the records from the configuration to the status. */
export const withCopiesInStatus = (cib: Cib): Cib =>
  cib.status.copies === undefined
    ? {
        ...cib,
        configuration: withoutRecords(cib.configuration),
        status: { ...cib.status, copies: copyRecordsOf(cib) },
      }
    : cib;

export function withCopiesInConfiguration(cib: Cib): Cib {
  const { copies, ...status } = cib.status;
  if (copies === undefined) return cib;
  return { ...cib, configuration: withRecords(withoutRecords(cib.configuration), copies), status };
}
