/** Which of a backup's records of current copies a restore uses. */
import { type Cib, copyKeepersOf, type CopyRecord, copyRecordOf, withCopyRecord } from '@systole/cib';

/**
 * A record in a backup is old, and could promote an outdated copy. It is therefore used only for a database that the restore creates, of which
 * the cluster knows nothing, and whose servers cannot hold an election. Their agents check it against the markers on each disk.
 */
export function withRestoredCopies(live: Cib, after: Cib, saved: Readonly<Record<string, CopyRecord>>): Cib {
  const needsRecord = (resource: string): boolean =>
    copyKeepersOf(after.configuration).get(resource) === 'assignment' &&
    !copyKeepersOf(live.configuration).has(resource) &&
    Object.keys(copyRecordOf(live, resource).copies).length === 0;
  return Object.entries(saved)
    .filter(([resource]) => needsRecord(resource))
    .reduce((cib, [resource, record]) => withCopyRecord(cib, resource, { ...record, requests: {} }), after);
}
