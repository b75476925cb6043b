/**
 * Applies a delivered message to the CIB. Every member calls this with the same arguments in the same order, which
 * keeps all replicas equal. The result must therefore not depend on the local node: not on its name, its clock or
 * whether it sent the message.
 */
import { afterStatusChange, applyChange, type Cib, type Conflict, isRemoteAgent } from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import { featureSet } from '../contract/feature-set.ts';
import type { Attributes, Cleaned, ControllerMessage, Perform, Position, Relayed } from '../contract/messages.ts';
import { clusterStopTime, withAllShuttingDown } from '../status/cluster-stop.ts';
import { withUnmanaged } from '../status/ended-maintenance.ts';
import { withFencingFailure, withJoinedFailures } from '../status/fencing-failures.ts';
import { withLeaseExpired } from '../status/leases.ts';
import { mayRun } from '../status/may-run.ts';
import { notesOn } from '../status/second-copies.ts';
import {
  fenced,
  isJoined,
  isOutlived,
  isKnownRun,
  joined,
  leftCleanly,
  lost,
  nodeState,
  withAttributes,
} from '../status/node-state.ts';
import {
  type Arrival,
  isSending,
  withArrivalKnown,
  withArrivalsLeftBehind,
  withDeparturesOver,
  withJoinedHistory,
  withOpenMigrations,
  withoutNotedArrivals,
} from '../status/open-migrations.ts';
import {
  holderOf,
  isFromHolder,
  lastHeard,
  remoteTerm,
  withHeard,
  withKeptAttributes,
  withMachine,
  withMaintenance,
  withObeyed,
  withoutHolder,
  withTerm,
} from '../status/remote-nodes.ts';
import { isRefusedWhileWorking, withoutObsoleteRefusals, withRefusal } from '../status/refused-stops.ts';
import { withCurrentMachines } from '../status/removed-nodes.ts';
import {
  failureAttributes,
  isStart,
  lastFailureId,
  pendingOperationOf,
  affectsState,
  withoutOldFailure,
  withoutPending,
  withoutRecords,
  withPending,
  withResult,
} from '../status/operations.ts';
import type { DepartedMember, ViewMember } from '../contract/contract.ts';
import { withShutdownLocks } from '../status/shutdown-locks.ts';

interface Forgettable {
  readonly node: string;
  readonly resource: string;
  readonly isGivenAway?: true;
}

export interface Applied {
  readonly cib: Cib;
  /** Histories invalidated by a cleanup or a lost migration. The nodes concerned must clear their local copies too. */
  readonly forgotten: readonly Forgettable[];
  /** The nodes at which a resource may have arrived through a migration whose record was lost. */
  readonly arrivals: readonly Arrival[];
}

type Outcome = Result<Applied, readonly Conflict[]>;

/**
 * Fails only for a `change` that conflicts, in which case nothing is modified. `position` is the message's position in the total order.
 */
export function applyMessage(
  cib: Cib,
  from: string,
  message: ControllerMessage,
  position: Position = { view: 0, sequence: 0 },
  commonFeatureSet: number = featureSet,
): Outcome {
  const result = effectOf(cib, from, message, position, commonFeatureSet);
  if (!result.ok) return result;
  const { cib: after, arrivals } = withOpenMigrations(cib, result.value.cib);
  const locked = withShutdownLocks(cib, after, message);
  const forgotten = [...result.value.forgotten, ...arrivals];
  return ok({ cib: after === cib ? counted(cib, locked) : locked, arrivals, forgotten });
}

function effectOf(
  cib: Cib,
  from: string,
  message: ControllerMessage,
  position: Position,
  commonFeatureSet: number,
): Outcome {
  switch (message.type) {
    case 'change': {
      if (message.ifEpoch !== undefined && message.ifEpoch !== cib.version.epoch) {
        return fail([{ path: 'version.epoch', expected: message.ifEpoch, found: cib.version.epoch }]);
      }
      const applied = applyChange(cib, message.change);
      if (!applied.ok) return applied;
      const after = withCurrentMachines(applied.value, cib.configuration);
      return ok({ cib: after, forgotten: [], arrivals: [] });
    }
    case 'join': {
      const member = joined(cib, { name: from, ...message });
      const after = withJoinedFailures(cib, member, from);
      const known = withJoinedHistory(cib, after, from);
      const { cib: unknown, arrivals } = withoutNotedArrivals(cib, known, from);
      return ok({ cib: counted(cib, unknown), forgotten: arrivals, arrivals: [] });
    }
    case 'perform': {
      const after = performed(cib, from, message, position);
      return status(cib, withMachine(after, message.action));
    }
    case 'result': {
      const result = { node: from, ...message };
      const after = isRefusedWhileWorking(cib, result)
        ? withRefusal(cib, result)
        : withFencingFailure(withResult(cib, result), result);
      const heard = affectsState(message.record) ? withArrivalKnown(after, from, message.resource) : after;
      const isStarted = isStart(message.record) && message.hasSucceeded;
      const known = isStarted ? withDeparturesOver(heard, from, message.resource) : heard;
      return status(cib, isDisconnected(message) ? withoutHolder(known, from, message.resource) : known);
    }
    case 'relayed':
      return relayed(cib, from, message, position, commonFeatureSet);
    case 'maintained':
      return status(cib, withMaintenance(cib, message.nodes));
    case 'unmanaged': {
      const { cib: after, forgotten } = withUnmanaged(cib, message);
      return ok({ cib: counted(cib, after), forgotten, arrivals: [] });
    }
    case 'leaseExpired':
      return status(cib, message.view === position.view ? withLeaseExpired(cib, message) : cib);
    case 'cancelled':
      return status(cib, withoutRecords(cib, from, message.resource, message.removed));
    case 'forgotten':
      return status(cib, withoutRecords(cib, from, message.resource, message.records));
    case 'refused':
      return status(cib, message.resource === undefined ? cib : withoutPending(cib, from, message.resource));
    case 'attributes': {
      const stopAt = clusterStopTime(message);
      const after = stopAt === undefined ? withTheirAttributes(cib, message) : withAllShuttingDown(cib, stopAt);
      const mayStop = stopAt !== undefined || 'standby' in message.values || 'shutdown' in message.values;
      return status(cib, mayStop ? withoutObsoleteRefusals(cib, after) : after);
    }
    case 'cleaned':
      return cleaned(cib, message);
    case 'fenced':
      return status(cib, message.action === 'on' || isOutlived(cib, message) ? cib : fenced(cib, message.target));
    case 'readmit':
    case 'migrating':
    case 'markFailed': // the node's own `result` records the failure
    case 'hello':
    case 'state':
    case 'statePart':
    case 'settled':
    case 'waiting':
    case 'outages':
    case 'alerted':
    case 'gaveWay': // affects only the history of configurations
      return ok({ cib, forgotten: [], arrivals: [] });
  }
}

/** Applies the departures of a view change. */
export function applyDepartures(cib: Cib, departed: readonly DepartedMember[]): Applied {
  const after = departed.reduce(
    (before, { name, cause }) =>
      cause === 'left' ? withArrivalsLeftBehind(before, leftCleanly(before, name), name) : lost(before, name),
    cib,
  );
  const left = departed.reduce((before, { name }) => withoutHolder(before, name), after);
  const { cib: known, arrivals } = withOpenMigrations(cib, left);
  const locked = withShutdownLocks(cib, known);
  return { cib: counted(cib, locked), arrivals, forgotten: arrivals };
}

/**
 * Marks nodes that an operator has just added as down instead of lost, because they have never run anything for this
 * cluster. Nodes that the cluster adds itself at startup are different: they have not been seen yet, and may be running
 * resources.
 */
export function withNewNodes(cib: Cib, before: Cib): Cib {
  const known = new Set(before.configuration.nodes.map(({ name }) => name));
  const added = cib.configuration.nodes.filter(({ name, type }) => !known.has(name) && (type ?? 'member') === 'member');
  return added.reduce((after, { name }) => (nodeState(after, name) === undefined ? fenced(after, name) : after), cib);
}

/**
 * Corrects an adopted CIB, which may list members that are absent, or an earlier incarnation of one that is present.
 */
export function reconciled(cib: Cib, members: readonly ViewMember[]): Cib {
  const isMember = (node: string): boolean =>
    members.some(({ name, incarnation }) => name === node && isJoined(cib, name, incarnation));
  const listed = cib.status.nodes.filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true);
  const holders = new Set(cib.status.nodes.flatMap(({ id, name = id }) => remoteTerm(cib, name)?.holder ?? []));
  let after = cib;
  for (const { id, name = id } of listed) if (!isMember(name)) after = lost(after, name);
  for (const holder of holders) if (!isMember(holder)) after = withoutHolder(after, holder);
  return counted(cib, after);
}

const status = (before: Cib, after: Cib): Result<Applied, never> =>
  ok({ cib: counted(before, after), forgotten: [], arrivals: [] });

/** Increments the CIB's version if anything has changed. */
const counted = (before: Cib, after: Cib): Cib =>
  after === before ? before : { ...after, version: afterStatusChange(before.version) };

function performed(cib: Cib, from: string, message: Perform, position: Position): Cib {
  const { to, transitionKey, action } = message;
  const operation = pendingOperationOf(action, to, transitionKey);
  if (operation === undefined) return cib;
  // No member can execute the command.
  if (nodeState(cib, to)?.isRemote === true && holderOf(cib, to) === undefined) return cib;
  return withPending(withTerm(cib, to, action, position), { ...operation, orderedBy: from });
}

/** Whether the result reports that a remote connection was closed or lost. */
const isDisconnected = ({ agent, record, hasSucceeded }: Extract<ControllerMessage, { type: 'result' }>): boolean =>
  isRemoteAgent(agent) && hasSucceeded && record.operation === 'stop';

/** The relayed messages that have not been applied yet. Empty if the sender is no longer the node's holder. */
export function unappliedMessages(cib: Cib, from: string, message: Relayed): readonly Relayed['message'][] {
  if (!isFromHolder(cib, from, message)) return [];
  const { node, number, message: inner, missed = [] } = message;
  const isSameRun = inner.type !== 'join' || isKnownRun(cib, node, inner.incarnation);
  const heard = isSameRun ? lastHeard(cib, node) : 0;
  const isNew = inner.type === 'join' || number === undefined || number > heard;
  return [...missed.filter((one) => one.number > heard).map((one) => one.message), ...(isNew ? [inner] : [])];
}

function relayed(cib: Cib, from: string, message: Relayed, position: Position, commonFeatureSet: number): Outcome {
  const { node, number } = message;
  const forgotten: Forgettable[] = [];
  let after = cib;
  for (const one of unappliedMessages(cib, from, message)) {
    const inner = one.type === 'join' ? withKeptAttributes(after, node, one) : one;
    const result = effectOf(after, node, inner, position, commonFeatureSet);
    if (!result.ok) return result;
    const before = nodeState(after, node);
    after = one.type === 'join' ? withObeyed(result.value.cib, message, before) : result.value.cib;
    forgotten.push(...result.value.forgotten);
    if (one.type !== 'join' && number !== undefined) after = withHeard(after, node, number);
  }
  return ok({ cib: after === cib ? cib : counted(cib, { ...after, version: cib.version }), forgotten, arrivals: [] });
}

/** Applies transient attributes, unless the node is not in the cluster. */
function withTheirAttributes(cib: Cib, { node, values, failuresOf }: Attributes): Cib {
  if (nodeState(cib, node)?.inCluster !== 'true') return cib;
  const after = withAttributes(cib, node, values);
  return failuresOf === undefined ? after : withoutOldFailure(after, node, failuresOf);
}

/**
 * Clears failures or a resource's whole history, so that it is probed again. An absent node cannot be probed, so the
 * history of anything that may be running there is kept. Otherwise it would be started a second time.
 */
function cleaned(cib: Cib, message: Cleaned): Result<Applied, never> {
  const forgotten: Forgettable[] = [];
  const fate = message.isGivenAway === true ? ({ isGivenAway: true } as const) : {};
  let after = cib;
  for (const state of cib.status.nodes) {
    const node = state.name ?? state.id;
    if (message.node !== undefined && message.node !== node) continue;
    const names = failureAttributes(cib, node, message);
    const failed = new Set(names.map((name) => name.replace(/^(?:fail-count|last-failure)-/, '').replace(/#.*$/, '')));
    // A cleanup also acknowledges the resource's "ran twice" notes, which the operator has seen in the status.
    const seen = [...names, ...notesOn(cib, node, message.resource)];
    after = withAttributes(after, node, Object.fromEntries(seen.map((name) => [name, null])));
    for (const history of state.history) {
      const { id, operations } = history;
      if (state.inCluster !== 'true' && mayRun(history)) continue;
      if (isSending(state, history)) continue;
      const isMeant =
        message.resource === undefined || id === message.resource || id.startsWith(`${message.resource}:`);
      const hasFailed = failed.has(id) || operations.some((record) => record.id === lastFailureId(id));
      if (!isMeant || (!message.isWhole && !hasFailed)) continue;
      forgotten.push({ node, resource: id, ...fate });
      after = withoutRecords(after, node, id);
    }
  }
  return ok({ cib: counted(cib, after), forgotten, arrivals: [] });
}
