/**
 * Live migrations that the histories show: done, half done, failed. A complete one is `migrate_to` on the source,
 * `migrate_from` on the target, `stop` on the source. Without the second it is partial (and may go on), without the
 * third the source is dangling (and must be stopped). Any newer result on a node outdates what a migration says of it.
 *
 * Semantics: Pacemaker's unpack_migrate_to_success() and its neighbours.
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

/** The one record that fits; several say nothing certain (a probe's and a monitor's), so none is taken. */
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

/** Nothing is known of it there, and a probe will tell. What was removed from the configuration is not probed. */
const willBeProbed = (reader: Reader, { id, isRemoved }: DraftPrimitive, node: string): boolean =>
  !isRemoved && isUnknownOn(reader, id, node);

const decisive: ReadonlySet<string> = new Set(['start', 'stop', 'migrate_to', 'migrate_from']);

/** In a running cluster, a stop counts only when it has finished. */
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

/** Whether a node's history tells something newer than the migration. */
function hasNewerState(
  reader: Reader,
  resource: string,
  node: string,
  to: OperationRecord | undefined,
  from: OperationRecord | undefined,
): boolean {
  const event = from ?? to;
  if (event === undefined) return false;
  // Results on one node have numbers, which tell their order better than clocks do.
  const isSource = node.toLowerCase() === (event.migrateSource ?? '').toLowerCase();
  const compared = event !== to && to !== undefined && isSource ? to : event;
  return hasNewerChange(reader, resource, node, compared) || foundStoppedAfter(reader, resource, node, compared);
}

interface Ends {
  readonly source: string;
  readonly target: string;
}

/** The names of both nodes, if the record has them and agrees with where it was found. */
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
 * In a live cluster the agreed order tells whether the target has told anything since the resource was sent there, and marks
 * the record then. Until it has, all that is known there is older, whatever clocks say: also an arrival, that of an earlier
 * migration. (Simulator: S1-migration-again; with remote nodes, seed 1204.)
 */
function isUnheard(reader: Reader, resource: string, { source, target }: Ends, sent: OperationRecord): boolean {
  if (!reader.options.isLive || sent.isClosed === true) return false;
  // While members of release 0.1.0 were there nothing was marked. What only follows an arrival tells the same.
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

/** It was sent elsewhere, and nothing has been heard of it there. */
export function mayHaveArrived(reader: Reader, { id }: DraftPrimitive, sent: OperationRecord): boolean {
  const ends = endsOf(sent, {});
  return ends !== undefined && isUnheard(reader, id, ends, sent);
}

/**
 * What is sent there may run there. Members' histories are read before it is known whether a remote or guest node is connected, so
 * a live cluster goes by that node's state; one that is lost may be connected again without being fenced (simulator, with
 * migrations and remote nodes, seed 1713096).
 */
function mayHold({ options }: Reader, node: DraftNode): boolean {
  if (node.kind === 'member' || !options.isLive) return node.isOnline;
  return node.recorded === 'connected' || (node.recorded === 'lost' && options.isFencingEnabled);
}

/** As `addActive`, where the node's own history may have been read already. */
function addArrived(reader: Reader, instance: DraftPrimitive, node: DraftNode, isFailed: boolean): void {
  addActive(reader, instance, node, isFailed);
  if (node.kind !== 'member' && node.isRead) fenceIfLost(reader, instance, node);
}

interface Target {
  /** Its record of the arrival. */
  readonly from: OperationRecord | undefined;
  /** It has told something newer than what was sent there. */
  readonly hasToldSince: boolean;
}

/** What the target says of what was sent there. `exitCode`: the only one of an arrival that counts. */
function readTarget(reader: Reader, resource: string, ends: Ends, sent: OperationRecord, exitCode?: number): Target {
  const { source, target } = ends;
  const from = findRecord(reader, resource, 'migrate_from', target, source, exitCode);
  if (isUnheard(reader, resource, ends, sent))
    return { from: from?.status === -1 ? from : undefined, hasToldSince: false };
  // Seed 710 with remote nodes: with a clock that was behind it was restarted for ever.
  const isOver = sent.isClosed === true && hasNewerChange(reader, resource, source, sent);
  return { from, hasToldSince: isOver || hasNewerState(reader, resource, target, sent, from) };
}

/** `migrate_to` succeeded on `node`: what became of the other half? */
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
  const { from, hasToldSince } = readTarget(reader, instance.id, ends, record);
  // A connection does not arrive: its target makes it anew, and says so (simulator, with remote nodes, seed 1705122).
  const isTargetsOwn = instance.isConnection && reader.options.isLive;
  if (hasLeft && (from !== undefined || hasToldSince || isTargetsOwn)) return;
  if (from !== undefined && from.exitCode === 0 && from.status === 0) {
    instance.role = 'Stopped';
    instance.danglingSources.unshift(node);
    return;
  }
  instance.role = 'Started';
  const targetNode = findNode(reader, target);
  const mayBeThere = !hasToldSince && targetNode !== undefined && mayHold(reader, targetNode);
  const cannotGoOn = (): void => {
    markFailed(instance);
    instance.allowsMigration = false;
  };
  if (from !== undefined && from.status !== -1) {
    if (mayBeThere) addArrived(reader, instance, targetNode, true);
    else cannotGoOn();
    return;
  }
  if (targetNode !== undefined && mayHold(reader, targetNode) && willBeProbed(reader, instance, target)) return;
  if (mayBeThere) {
    addArrived(reader, instance, targetNode, false);
    const sourceNode = findNode(reader, source);
    if (sourceNode?.isOnline === true) instance.partialMigration = { source: sourceNode, target: targetNode };
  } else if (isTargetsOwn) {
    // It is made anew somewhere, and its node is not taken for failed (simulator, with remote nodes, seed 1763016).
    instance.role = 'Stopped';
    instance.danglingSources.unshift(node);
  } else if (!hasLeft) {
    cannotGoOn();
  }
}

/** `migrate_to` failed: it may be active on both sides. */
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
  const { hasToldSince } = readTarget(reader, instance.id, ends, record, 0);
  const isThere = !willBeProbed(reader, instance, target) && !hasToldSince;
  if (isThere) {
    const targetNode = findNode(reader, target);
    if (targetNode !== undefined && mayHold(reader, targetNode)) addArrived(reader, instance, targetNode, false);
  } else if (!hasNewerChange(reader, instance.id, source, record)) {
    instance.danglingSources.unshift(node);
  }
}

/** `migrate_from` failed: it may still be active on the source. */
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
