/** Describes what the clones of a roll run on each node, and whether that is up to date. */
import { standbyRevisionOf } from '@systole/cib';
import { append } from '../graph/lists.ts';
import {
  type CloneInstance,
  cloneOf,
  type History,
  isActiveRole,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import { passingSince } from '../observe/failure-backoff.ts';
import { passesCheck } from '../observe/hot-standby.ts';
import { findsNothingInstalled, isProbe } from '../observe/records.ts';
import {
  currentRevision,
  isAddedMember,
  originOf,
  precedesRestartRequest,
  precedesUpdate,
  runningRevision,
} from '../observe/standby-revisions.ts';
import { type ChangeContext, changeOf, definitionChange, hasOtherAgent } from '../operations/changes.ts';
import { monitorChanges } from '../operations/monitors.ts';

/** What it takes to bring a seat up to date, most disruptive first. */
const updates = ['restart', 'reload', 'monitor'] as const;
export type Update = (typeof updates)[number];

/** Why a copy must restart, although its own parameters and agent may be current. */
export type RestartReason = 'requested' | 'members';

interface Part {
  readonly instance: PrimitiveInstance;
  readonly history: History;
}

export interface Seat {
  readonly node: Node;
  /** Includes members that have been removed from the group. */
  readonly running: readonly PrimitiveInstance[];
  /** The ids of the members that have been added to the group, and have not started here. */
  readonly added: ReadonlySet<string>;
  readonly hasOtherMembers: boolean;
  readonly update: Update | undefined;
  /** The copies that the update applies to. */
  readonly updates: ReadonlyMap<PrimitiveInstance, Update>;
  readonly restartReasons: ReadonlyMap<PrimitiveInstance, RestartReason>;
  /** Since when all that runs here has been passing its checks; infinite if it is not, or if nothing runs. */
  readonly upSince: number;
  /** An operation, a recovery or a cleanup is in progress or due. */
  readonly isBusy: boolean;
  /** A check is failing, or a stop has failed. */
  readonly isFailing: boolean;
  /** A failure with the current definition is on record. */
  readonly hasFailed: boolean;
  /** A probe with the current definition found that the software is not installed, and none had found that before. */
  readonly isNewlyAbsent: boolean;
}

/** `removed` are former members of the clones. Nodes without any history have no seat. */
export function seatsOf(
  context: ChangeContext,
  clones: readonly CloneInstance[],
  removed: readonly PrimitiveInstance[],
): readonly Seat[] {
  const byNode = new Map<Node, Part[]>();
  for (const instance of [...clones.flatMap(primitivesOf), ...removed])
    for (const history of instance.histories) append(byNode, history.node, { instance, history });
  return [...byNode].map(([node, parts]) => seatOn(context, node, parts));
}

const isRunning = ({ history }: Part): boolean => isActiveRole(history.observation.role);
const isFormerMember = ({ instance }: Part): boolean => instance.parent === undefined;

function seatOn(context: ChangeContext, node: Node, all: readonly Part[]): Seat {
  const running = all.filter(isRunning);
  const added = addedMembers(context, all);
  const parts = all.filter(({ instance }) => !added.has(instance.configId));
  const managed = running.filter(({ instance }) => instance.isManaged);
  const restartReasons = new Map<PrimitiveInstance, RestartReason>();
  const due = new Map<PrimitiveInstance, Update>();
  for (const part of managed) {
    const reason = restartReasonOf(part);
    const update = reason === undefined ? updateOf(context, part) : 'restart';
    if (reason !== undefined) restartReasons.set(part.instance, reason);
    if (update !== undefined) due.set(part.instance, update);
  }
  const hasOtherMembers = (added.size > 0 && managed.length > 0) || [...restartReasons.values()].includes('members');
  const absences = parts.flatMap(({ instance, history }) =>
    history.observation.warnings
      .filter(findsNothingInstalled)
      .map((probe) => [standbyRevisionOf(probe), currentRevision(cloneOf(instance)?.definition)] as const),
  );
  const isUp =
    running.length > 0 && running.every(({ history }) => passingSince(history) < Infinity && !hasWarning(history));
  return {
    node,
    running: running.map(({ instance }) => instance),
    added,
    hasOtherMembers,
    update: hasOtherMembers ? 'restart' : updates.find((one) => [...due.values()].includes(one)),
    updates: due,
    restartReasons,
    upSince: isUp ? Math.max(...running.map(({ history }) => passingSince(history))) : Infinity,
    isBusy: parts.some(isBusy),
    isFailing: running.some(({ instance, history }) => instance.isBlocked || hasWarning(history)),
    hasFailed: parts.some((part) => hasCurrentFailure(context, part)),
    isNewlyAbsent:
      absences.length > 0 && absences.every(([probed, current]) => probed && probed.digest === current?.digest),
  };
}

/** A probe alone proves nothing, but it is no sign of trouble either. */
const hasWarning = (history: History): boolean =>
  !passesCheck(history) && history.observation.warnings.some((one) => history.observation.current.includes(one));

function addedMembers({ state }: ChangeContext, parts: readonly Part[]): ReadonlySet<string> {
  const added = new Set<string>();
  const cloneIdOf = ({ instance, history }: Part): string | undefined =>
    cloneOf(instance)?.id ?? runningRevision(history)?.clone;
  for (const [clone = '', own] of Map.groupBy(parts, cloneIdOf)) {
    const histories = own.map(({ history }) => history);
    const active = own.filter(isRunning);
    // Without a recorded revision, a member is new if a probe is all that is known about it.
    const isUnrecorded =
      active.length > 0 &&
      active.every(({ history }) => runningRevision(history) === undefined) &&
      !own.some(({ instance }) => instance.isDisabled);
    for (const id of currentRevision(state.instanceById.get(clone)?.definition)?.members ?? []) {
      const history = own.find(({ instance }) => instance.configId === id)?.history;
      const isOnlyProbed =
        history === undefined || (!isActiveRole(history.observation.role) && history.source.operations.every(isProbe));
      if (isUnrecorded ? isOnlyProbed : isAddedMember(id, history, histories)) added.add(id);
    }
  }
  return added;
}

function restartReasonOf(part: Part): RestartReason | undefined {
  if (isFormerMember(part)) return 'members';
  const { instance, history } = part;
  const current = currentRevision(cloneOf(instance)?.definition);
  const origin = originOf(history);
  if (current === undefined || origin === undefined) return undefined;
  if ((standbyRevisionOf(origin) ?? current).members.join() !== current.members.join()) return 'members';
  return precedesRestartRequest(instance.definition, history.node, origin) ? 'requested' : undefined;
}

function updateOf(context: ChangeContext, { instance, history: { node } }: Part): Update | undefined {
  const change = definitionChange(context, instance, node);
  if (change !== undefined) return change;
  const monitors = monitorChanges(context, instance, { node, role: 'Started', isRenewed: false });
  return monitors.some(({ isRedefined }) => isRedefined) ? 'monitor' : undefined;
}

function isBusy(part: Part): boolean {
  const { instance, history } = part;
  const { pending, failure, clearReason } = history.observation;
  if (!instance.isManaged) return false;
  if (pending.some((record) => !isProbe(record) && record.intervalMs === 0)) return true;
  return isRunning(part) ? failure !== undefined : clearReason !== undefined || hasOtherAgent(instance, history);
}

function hasCurrentFailure(context: ChangeContext, part: Part): boolean {
  const { instance, history } = part;
  const { node, observation } = history;
  if (isFormerMember(part) || hasOtherAgent(instance, history)) return false;
  return observation.failures.some(
    ({ record, response }) =>
      response !== 'ignore' &&
      changeOf(context, instance, node, record) === undefined &&
      !precedesUpdate(cloneOf(instance)?.definition, instance.definition, node, record),
  );
}
