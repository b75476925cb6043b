/** How a server maintains its receipt, and corrects the cluster's record from it. */
import { type Member, otherPrimary, type Server, type Steps, type View } from './member.ts';
import { hasRegressed, isSuccessor, type Progress, raisedFloor } from './receipt.ts';
import { type Position, type ReplicationRecord, storedFormOf } from './record.ts';
import { replaceRecord } from './stored-record.ts';

type Place = Pick<Server, 'lineage' | 'offset'>;

/** A server that is cut off may still be recorded as in sync, so the time advances only with the data. */
function advanced({ receipts, wallClock }: Member, { lineage, offset }: Place, isCurrent: boolean): Progress {
  const before = receipts.read()?.progress;
  const hasAdvanced = before?.lineage !== lineage || before.offset !== offset;
  const currentAt = isCurrent && hasAdvanced ? wallClock() : before?.currentAt;
  return { lineage, offset, ...(currentAt !== undefined && { currentAt }) };
}

export const noteRecord = ({ receipts }: Member, record: ReplicationRecord): Steps =>
  receipts.write({ ...receipts.read(), record });

/** Follows each confirmed record, and precedes the release of any standby. A synchronous primary's latest writes may not be on disk yet. */
export function notePrimary(member: Member, record: ReplicationRecord, { lineage, offset }: Place): Steps {
  const before = member.receipts.read()?.progress;
  const durable = before?.lineage === lineage ? before.offset : record.floor;
  const place = { lineage, offset: member.driver.guarantee === 'synchronous' ? durable : offset };
  return member.receipts.write({
    record,
    progress: advanced(member, place, true),
    wasAlone: record.members.length === 1,
  });
}

/** For a synchronous primary, once a commit that began after this observation has succeeded. */
export function* noteCommitted(member: Member, observed: Place): Steps {
  const receipt = member.receipts.read();
  if (receipt?.progress?.lineage === observed.lineage)
    yield* member.receipts.write({ ...receipt, progress: advanced(member, observed, true) });
}

/** For a standby that replicates in the record's term. */
export const noteStandby = (member: Member, record: ReplicationRecord, server: Place): Steps =>
  member.receipts.write({ record, progress: advanced(member, server, record.members.includes(member.self)) });

/** Another server may make the same correction. Throws if the record still needs it, because this server must not answer before. */
function* correct(
  member: Member,
  view: View,
  record: ReplicationRecord,
  isNeeded: (found: ReplicationRecord) => boolean,
): Steps<View> {
  yield* replaceRecord(member, view, storedFormOf(record));
  const after = yield* member.cluster.read();
  if (isNeeded(after.record)) throw new Error('cannot correct the record of current copies');
  return after;
}

/** Puts back the terms that the cluster has lost, as when quorum was overridden on a node that had missed a failover. */
export function* restoreRecord(member: Member, view: View): Steps<View> {
  const own = member.receipts.read()?.record;
  if (own === undefined || !isSuccessor(own, view.record) || otherPrimary(member, view) !== undefined) {
    yield* noteRecord(member, view.record);
    return view;
  }
  member.log(`restoring the record of current copies: it ends before the promotion of ${own.members[0]}`);
  return yield* correct(member, view, own, (found) => isSuccessor(own, found));
}

/** Shows the other servers how far the last primary had come, if its data has been replaced with an older copy. */
export function* raiseFloor(member: Member, view: View, own: Position): Steps<View> {
  const { self, driver, receipts } = member;
  const floorFor = (record: ReplicationRecord): number | undefined =>
    raisedFloor(driver.guarantee, { self, receipt: receipts.read() }, record, own);
  const floor = floorFor(view.record);
  if (floor === undefined) return view;
  member.log(
    `this server had reached offset ${floor} as the primary, but its data is older, as after restoring a snapshot`,
  );
  return yield* correct(member, view, { ...view.record, floor }, (found) => floorFor(found) !== undefined);
}

/**
 * The agent sets the mark `unmounted` if a server starts without the file system that should hold its data. A server that has all its data
 * anyway has been moved on purpose.
 */
export function acceptMovedData({ marks, receipts }: Member, { record }: View, own: Position): void {
  if (marks.has('unmounted') && !hasRegressed(receipts.read(), record, own)) marks.delete('unmounted');
}
