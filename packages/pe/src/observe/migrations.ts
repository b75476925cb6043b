/**
 * A live migration is the one operation that changes a resource's state on a node other than the one that records it.
 * This module corrects the observations of both nodes. Whatever a node has reported since takes precedence.
 */
import { followsDeparture, isReloadRecord, isSimulated, type OperationRecord, transitionsBetween } from '@systole/cib';
import { exitCode as exit } from '@systole/kernel';
import type { Cause } from './cause.ts';
import { type History, isActiveRole, type Node, none, type Observation } from './cluster-state.ts';
import { unknown } from './history.ts';
import type { Observer } from './observer.ts';
import { chronological, hasSucceeded, isPending, isProbe } from './records.ts';
import type { ObservedResource } from './observed-resources.ts';

type Correction = 'unchanged' | 'active' | 'failed' | 'leftover' | 'departing';

/** How far a migration got, and what that means for its two nodes. */
const corrections = {
  running: { source: 'unchanged', target: 'unchanged' },
  sourceLost: { source: 'unchanged', target: 'leftover' },
  halfway: { source: 'departing', target: 'active' },
  /** The probe of the target will show what has happened. */
  unverified: { source: 'unchanged', target: 'unchanged' },
  broken: { source: 'failed', target: 'failed' },
  /** A connection has no state of its own, so it can simply be made again. */
  abandoned: { source: 'leftover', target: 'unchanged' },
  complete: { source: 'leftover', target: 'unchanged' },
} as const satisfies Record<string, { source: Correction; target: Correction }>;

interface Migration {
  readonly source: History;
  readonly target: Node;
  readonly departure: OperationRecord;
  readonly arrival: OperationRecord | undefined;
  /** The node has reported a state that is newer than the migration. */
  readonly isSourceSettled: boolean;
  readonly isTargetSettled: boolean;
  readonly isTargetKnown: boolean;
}

const isDeparture = ({ operation }: OperationRecord): boolean => operation === 'migrate_to';

const hasDeparture = ({ source, observation }: History): boolean =>
  observation.current.length > 0 && source.operations.some(isDeparture);

/** The resource's histories, corrected for its migrations. */
export function withMigrations(observer: Observer, observed: ObservedResource): readonly History[] {
  if (!observed.histories.some(hasDeparture)) return observed.histories;
  const histories = [...observed.histories];
  const correct = (node: Node, correction: Correction, migration: Migration): void => {
    if (correction === 'unchanged') return;
    const index = histories.findIndex((one) => one.node === node);
    const { source = { ...migration.source.source, operations: none }, observation = unknown } = histories[index] ?? {};
    histories[index < 0 ? histories.length : index] = {
      node,
      source,
      observation: corrected(observation, correction, migration),
    };
  };
  for (const migration of observed.histories.flatMap((history) => migrationsFrom(observer, observed, history))) {
    const { source, target } = corrections[progressOf(observer, observed, migration)];
    if (!migration.isSourceSettled) correct(migration.source.node, source, migration);
    if (
      !migration.isTargetSettled &&
      (migration.isTargetKnown || target === 'leftover') &&
      mayHold(observer, migration.target)
    )
      correct(migration.target, target, migration);
  }
  return histories;
}

/** Whether the record establishes if the resource is on its node. */
const settles = (record: OperationRecord): boolean =>
  isPending(record)
    ? record.operation === 'start'
    : /^(?:start|stop|migrate_to|migrate_from)$/.test(record.operation) || (isProbe(record) && hasSucceeded(record));

function migrationsFrom(observer: Observer, observed: ObservedResource, source: History): readonly Migration[] {
  const here = chronological(source.source.operations);
  return here.flatMap((departure, index) => {
    const target = isDeparture(departure) ? observer.nodeByName.get(departure.migrateTarget ?? '') : undefined;
    if (target === undefined || target === source.node || source.observation.expired.includes(departure)) return [];
    const since = here.slice(index + 1).filter(settles);
    const known = observed.histories.find(({ node }) => node === target);
    const there = chronological(known?.source.operations ?? none);
    const newer = newerRecords(departure, since, there);
    const arrival = newer.findLast((one) => one.operation === 'migrate_from' && one.migrateSource === source.node.name);
    return {
      source,
      target,
      departure,
      arrival,
      isSourceSettled: since.length > 0,
      // A probe that finds the resource there does not complete its migration.
      isTargetSettled: newer.some(
        (one) => settles(one) && !(since.length === 0 && isProbe(one) && one.exitCode === exit.ok),
      ),
      // No probe may be coming. If the target has reported, however, its history was deleted after a stop.
      isTargetKnown:
        known?.observation.isKnown === true ||
        arrival !== undefined ||
        ((observed.isRemoved || observer.restrictsProbes || !target.allowsProbes) && departure.isClosed !== true),
    };
  });
}

/** A reload is recorded as a start too, and older releases do not mark it. On a node that the resource has left, it fails. */
const isCertainStart = (record: OperationRecord): boolean =>
  record.operation === 'start' && !isReloadRecord(record) && (isPending(record) || hasSucceeded(record));

const isSameTransition = (a: OperationRecord, b: OperationRecord): boolean => transitionsBetween(a, b) === 0;

/** The target's records that follow a departure. Members close a departure when the target's next result is delivered. */
function newerRecords(
  departure: OperationRecord,
  since: readonly OperationRecord[],
  there: readonly OperationRecord[],
): readonly OperationRecord[] {
  // Simulated results have no transition by which an arrival could be recognized, but their times are exact.
  if (isSimulated(departure))
    return there.filter(
      (one) => followsDeparture(one, departure) || (one.operation === 'migrate_from' && isPending(one)),
    );
  // An interrupted migration is resumed in a later transition, together with the stop on the source.
  const belongs = (one: OperationRecord): boolean =>
    (transitionsBetween(one, departure) ?? -1) >= 0 || since.some((later) => isSameTransition(one, later));
  const arrival = there.findIndex((one) => one.operation === 'migrate_from' && belongs(one));
  if (arrival >= 0) return there.slice(arrival);
  // The DC requests these operations only after the target has reported.
  const hasMovedOn = since.some((one) =>
    one.operation === 'stop'
      ? hasSucceeded(departure) && isSameTransition(one, departure)
      : one.operation === 'migrate_from' || isCertainStart(one),
  );
  const latest = departure.isClosed === true || hasMovedOn ? there.findLast(settles) : undefined;

  return there.filter((one) => one === latest || isPending(one));
}

function progressOf(
  observer: Observer,
  { definition }: ObservedResource,
  migration: Migration,
): keyof typeof corrections {
  const { source, target, departure, arrival } = migration;
  if (isPending(departure)) return source.node.isUnclean ? 'sourceLost' : 'running';
  if (!hasSucceeded(departure)) return 'broken';
  if (arrival !== undefined && !isPending(arrival)) return hasSucceeded(arrival) ? 'complete' : 'broken';
  const canContinue = mayHold(observer, target) && !migration.isTargetSettled;
  if (definition.isConnection && (!canContinue || migration.isSourceSettled)) return 'abandoned';
  if (!canContinue) return 'broken';
  return migration.isTargetKnown ? 'halfway' : 'unverified';
}

/** A node that is known to be down has not received anything. */
function mayHold({ options }: Observer, { isOnline, kind, status }: Node): boolean {
  if (isOnline || kind === 'member') return isOnline;
  return status?.inCluster === 'true' || (status?.expected === 'member' && options.isFencingEnabled);
}

function corrected(
  observation: Observation,
  correction: Exclude<Correction, 'unchanged'>,
  migration: Migration,
): Observation {
  const role = isActiveRole(observation.role) ? observation.role : 'Started';
  switch (correction) {
    case 'active':
      return { ...observation, role, isArriving: true };
    case 'departing':
      return { ...observation, migratesTo: migration.target };
    case 'leftover':
      return { ...observation, role: 'Stopped', current: none, isLeftover: true };
    case 'failed': {
      // The source has been recovered, so a copy that the target itself has reported is the only one.
      if (migration.isSourceSettled && isActiveRole(observation.role)) return observation;
      const reason: Cause = {
        type: 'incompleteMigration',
        from: migration.source.node.name,
        to: migration.target.name,
      };
      return {
        ...observation,
        role,
        failure: observation.failure ?? { response: 'restart', record: undefined, reason },
      };
    }
  }
}
