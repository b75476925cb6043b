/**
 * Reads live migrations from the histories. A complete migration is `migrate_to` on the source, `migrate_from` on the
 * target, then `stop` on the source. Without `migrate_from` it is *partial* and may be resumed; without the stop it is
 * *dangling* and the source must be stopped. Any newer result on a node supersedes what the migration implies there.
 *
 * Semantics: Pacemaker's unpack_migrate_to_success() and related functions.
 */
import type { OperationRecord } from '@systole/cib';
import { type DraftNode, type DraftPrimitive, findNode, type Reader } from '../read-configuration/reader.ts';
import { addActive, markFailed } from './active-nodes.ts';
import { fenceIfLost } from './fencing.ts';
import { compareRecords, isSameTransition } from './newer-record.ts';

const notRunning = 7;
const unknownExit = 193;

const recordsOf = (reader: Reader, resource: string, node: string): readonly OperationRecord[] =>
  reader.recorded.of(resource, node)?.operations ?? [];

/** The only matching record. Several matches (a probe and a monitor) are ambiguous, so none is returned. */
function findRecord(
  reader: Reader,
  resource: string,
  operation: string,
  node: string,
  peer: string | undefined,
  exitCode: number | undefined,
): OperationRecord | undefined {
  const matching = recordsOf(reader, resource, node).filter(
    (one) =>
      one.operation === operation &&
      (peer === undefined || (operation === 'migrate_to' ? one.migrateTarget : one.migrateSource) === peer),
  );
  const found = matching.length === 1 ? matching[0] : undefined;
  if (found === undefined || exitCode === undefined) return found;
  return found.exitCode === exitCode && found.status === 0 ? found : undefined;
}

const isUnknownOn = (reader: Reader, resource: string, node: string): boolean =>
  recordsOf(reader, resource, node).every((one) => one.exitCode === unknownExit);

/** Whether the resource's state on the node is unknown and will be probed. Removed resources are not probed. */
const willBeProbed = (reader: Reader, { id, isRemoved }: DraftPrimitive, node: string): boolean =>
  !isRemoved && isUnknownOn(reader, id, node);

const decisive: ReadonlySet<string> = new Set(['start', 'stop', 'migrate_to', 'migrate_from']);

/** Whether a record changes where the resource runs. In a live cluster, a pending stop does not count. */
const isDecisive = ({ options }: Reader, { operation, status }: OperationRecord): boolean =>
  decisive.has(operation) && !(options.isLive && operation === 'stop' && status === -1);

const hasNewerChange = (reader: Reader, resource: string, node: string, than: OperationRecord): boolean =>
  recordsOf(reader, resource, node).some(
    (one) => one !== than && isDecisive(reader, one) && compareRecords(one, than) > 0,
  );

function foundStoppedAfter(reader: Reader, resource: string, node: string, than: OperationRecord): boolean {
  const monitor = findRecord(reader, resource, 'monitor', node, undefined, notRunning);
  return monitor !== undefined && compareRecords(monitor, than) > 0;
}

/** Whether a node's history has a result that is newer than the migration. */
function hasNewerState(
  reader: Reader,
  resource: string,
  node: string,
  to: OperationRecord | undefined,
  from: OperationRecord | undefined,
): boolean {
  const event = from ?? to;
  if (event === undefined) return false;
  // Prefer a record from the same node, because call ids order results more reliably than clocks.
  const isSource = node.toLowerCase() === (event.migrateSource ?? '').toLowerCase();
  const compared = event !== to && to !== undefined && isSource ? to : event;
  return hasNewerChange(reader, resource, node, compared) || foundStoppedAfter(reader, resource, node, compared);
}

interface Ends {
  readonly source: string;
  readonly target: string;
}

/** The source and target of a migration record, if it has both and they match the node where the record was found. */
function endsOf(
  record: OperationRecord,
  place: { readonly source?: DraftNode; readonly target?: DraftNode },
): Ends | undefined {
  const { migrateSource: source, migrateTarget: target } = record;
  if (source === undefined || target === undefined) return undefined;
  const fits = (node: DraftNode | undefined, name: string): boolean =>
    node === undefined || node.name.toLowerCase() === name.toLowerCase();
  return fits(place.source, source) && fits(place.target, target) ? { source, target } : undefined;
}

/**
 * Whether the target has reported nothing since the migration began. In a live cluster the total order of messages
 * decides this, and the `migrate_to` record is marked closed when the target reports. Until then, everything recorded
 * on the target is older regardless of timestamps, including the `migrate_from` of an earlier migration.
 */
function isUnreported(reader: Reader, resource: string, { source, target }: Ends, sent: OperationRecord): boolean {
  if (!reader.options.isLive || sent.isClosed === true) return false;
  // Records are not marked while nodes of release 0.1.0 are members, so also accept results that can only follow an
  // arrival.
  const hasArrived = recordsOf(reader, resource, target).some(
    (one) => one.operation === 'migrate_from' && one.callId >= 0 && isSameTransition(one, sent),
  );
  const isOver = (one: OperationRecord): boolean =>
    one.operation === 'stop'
      ? isSameTransition(one, sent)
      : one.operation === 'start' || one.operation === 'migrate_from';
  const onSource = recordsOf(reader, resource, source);
  return !hasArrived && !onSource.some((one) => one.callId > sent.callId && isOver(one));
}

/** Whether the resource began migrating and the target has not reported since. */
export function mayHaveArrived(reader: Reader, { id }: DraftPrimitive, sent: OperationRecord): boolean {
  const ends = endsOf(sent, {});
  return ends !== undefined && isUnreported(reader, id, ends, sent);
}

/**
 * Whether a migration target may be running the resource. Members' histories are read before the connection state of
 * remote and guest nodes is known, so a live cluster uses the node's recorded state. A lost node counts, because it can
 * be reconnected without being fenced.
 */
function mayHold({ options }: Reader, node: DraftNode): boolean {
  if (node.kind === 'member' || !options.isLive) return node.isOnline;
  return node.recorded === 'connected' || (node.recorded === 'lost' && options.isFencingEnabled);
}

/** Like `addActive`, for a node whose own history may already have been read. */
function addArrived(reader: Reader, instance: DraftPrimitive, node: DraftNode, isFailed: boolean): void {
  addActive(reader, instance, node, isFailed);
  if (node.kind !== 'member' && node.isRead) fenceIfLost(reader, instance, node);
}

interface Target {
  /** The target's `migrate_from` record. */
  readonly from: OperationRecord | undefined;
  /** The target has reported a result that is newer than the migration. */
  readonly hasReportedSince: boolean;
}

/** Reads the target's side of a migration. If `exitCode` is given, only a `migrate_from` with that result counts. */
function readTarget(reader: Reader, resource: string, ends: Ends, sent: OperationRecord, exitCode?: number): Target {
  const { source, target } = ends;
  const from = findRecord(reader, resource, 'migrate_from', target, source, exitCode);
  if (isUnreported(reader, resource, ends, sent))
    return { from: from?.status === -1 ? from : undefined, hasReportedSince: false };
  // Do not rely on timestamps here: if the target's clock is behind, the resource would be restarted forever.
  const isOver = sent.isClosed === true && hasNewerChange(reader, resource, source, sent);
  return { from, hasReportedSince: isOver || hasNewerState(reader, resource, target, sent, from) };
}

/** Handles a successful `migrate_to` on `node`, depending on what happened on the target. */
export function readMigrationSent(
  reader: Reader,
  instance: DraftPrimitive,
  node: DraftNode,
  record: OperationRecord,
): void {
  const ends = endsOf(record, { source: node });
  if (ends === undefined) return;
  const { source, target } = ends;
  const hasLeft = hasNewerChange(reader, instance.id, source, record);
  const { from, hasReportedSince } = readTarget(reader, instance.id, ends, record);
  // A connection is not transferred: the target opens a new one and reports that itself.
  const isTargetsOwn = instance.isConnection && reader.options.isLive;
  if (hasLeft && (from !== undefined || hasReportedSince || isTargetsOwn)) return;
  if (from !== undefined && from.exitCode === 0 && from.status === 0) {
    instance.role = 'Stopped';
    instance.danglingSources.unshift(node);
    return;
  }
  instance.role = 'Started';
  const targetNode = findNode(reader, target);
  const mayBeThere = !hasReportedSince && targetNode !== undefined && mayHold(reader, targetNode);
  const abortMigration = (): void => {
    markFailed(instance);
    instance.allowsMigration = false;
  };
  if (from !== undefined && from.status !== -1) {
    if (mayBeThere) addArrived(reader, instance, targetNode, true);
    else abortMigration();
    return;
  }
  if (targetNode !== undefined && mayHold(reader, targetNode) && willBeProbed(reader, instance, target)) return;
  if (mayBeThere) {
    addArrived(reader, instance, targetNode, false);
    const sourceNode = findNode(reader, source);
    if (sourceNode?.isOnline === true) instance.partialMigration = { source: sourceNode, target: targetNode };
  } else if (isTargetsOwn) {
    // The connection is re-established somewhere, so its node must not be treated as failed.
    instance.role = 'Stopped';
    instance.danglingSources.unshift(node);
  } else if (!hasLeft) {
    abortMigration();
  }
}

/** Handles a failed `migrate_to`. The resource may be active on both nodes. */
export function readFailedSending(
  reader: Reader,
  instance: DraftPrimitive,
  node: DraftNode,
  record: OperationRecord,
): void {
  const ends = endsOf(record, { source: node });
  if (ends === undefined) return;
  const { source, target } = ends;
  instance.role = 'Started';
  const { hasReportedSince } = readTarget(reader, instance.id, ends, record, 0);
  const isPresent = !willBeProbed(reader, instance, target) && !hasReportedSince;
  if (isPresent) {
    const targetNode = findNode(reader, target);
    if (targetNode !== undefined && mayHold(reader, targetNode)) addArrived(reader, instance, targetNode, false);
  } else if (!hasNewerChange(reader, instance.id, source, record)) {
    instance.danglingSources.unshift(node);
  }
}

/** Handles a failed `migrate_from`. The resource may still be active on the source. */
export function readFailedArrival(
  reader: Reader,
  instance: DraftPrimitive,
  node: DraftNode,
  record: OperationRecord,
): void {
  const ends = endsOf(record, { target: node });
  if (ends === undefined) return;
  const { source, target } = ends;
  instance.role = 'Started';
  const to = findRecord(reader, instance.id, 'migrate_to', source, target, 0);
  if (isUnknownOn(reader, instance.id, source) || hasNewerState(reader, instance.id, source, to, record)) return;
  const sourceNode = findNode(reader, source);
  if (sourceNode?.isOnline === true) addActive(reader, instance, sourceNode, true);
}
