/**
 * Corrects the resource rows where the observed state differs from what the policy engine assumes. With
 * `on-fail=ignore`, for example, the engine treats a failed operation as a success, and so considers a dead service
 * started.
 */
import {
  isCrashLooping,
  isLapsed,
  isTicketHeld,
  mustRunOnce,
  parseReplication,
  recoveryClass,
  type Replication,
  replicationAttribute,
  resourceIdOf,
  traitsOf,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { readConstraints } from '../rolling/read-constraints.ts';
import { ticketDependents } from '../constraints/ticket-dependents.ts';
import { cloneOf, type ClusterState, type History, isPrimitive } from '../observe/cluster-state.ts';
import { standbyState } from './database-standbys.ts';
import { type MissingEvidence, missingEvidence } from './evidence.ts';
import { isKnownToRun, type Service, servicesOf } from './services.ts';
import { resourceRows, type ResourceStatusRow } from './status-rows.ts';
import { outsideTimeRules } from './time-rules.ts';
import { lastVerification, serviceVolumes, volumeCopyState } from './volume-copies.ts';

export interface ObservedRow extends Omit<ResourceStatusRow, 'flags'> {
  readonly flags: readonly string[];
  /** For a stopped resource: the ticket that it needs, directly or through a colocation or order constraint. */
  readonly ticket?: string;
  /** For a resource with the flag `outside-time-rule`: the location constraint that keeps it stopped. */
  readonly timeRule?: string;
  readonly isPassive?: true;
  readonly replication?: Replication;
}

export const servicesIn = (state: ClusterState): ReadonlyMap<string, Service<ObservedRow>> =>
  servicesOf({ resources: observedRows(state), modes: state.options.stopsAll ? ['stop-all'] : [] });

export function observedRows(state: ClusterState): readonly ObservedRow[] {
  const hasTickets = state.cib.configuration.constraints.some(({ kind }) => kind === 'ticket');
  const tickets = hasTickets ? ticketDependents(readConstraints(state)) : undefined;
  let timeRules: ReadonlyMap<string, string> | undefined;
  const volumes = serviceVolumes(state.cib);
  return resourceRows(state, { isComplete: true }).map((planned): ObservedRow => {
    const row = withoutLostCopies(state, planned);
    const name = row.inside ?? resourceIdOf(row.id);
    if (isOnLostGuest(state, row)) return { ...row, flags: [...row.flags, 'unclean'] };
    if (row.flags.includes('failure-ignored') && historiesOf(state, row).some(isFailing))
      return { ...row, failed: true };
    if (row.managed && historiesOf(state, row).some((history) => isLooping(history, state.now)))
      return { ...row, flags: [...row.flags, 'crash-loop'] };
    const volume = isKnownToRun(row) ? volumes.get(name) : undefined;
    const copy =
      volume &&
      volumeCopyState(
        volume,
        row.nodes[0] ?? '',
        lastVerification(volume, state.nodes),
        replicationOf(state, row, name),
      );
    if (row.role === 'Promoted') return { ...row, ...defined({ replication: confirmed(row, copy) }) };
    if (row.role === 'Unpromoted') {
      const passive = isPassive(state, name, tickets?.promoted.get(name)) && ({ isPassive: true } as const);
      const reported = confirmed(row, copy ?? replicationOf(state, row, name));
      const isDatabase = reported !== undefined && traitsOf(row.agent).database !== undefined;
      const replication = isDatabase
        ? standbyState(state, name, row.nodes[0] ?? '', reported, passive !== false)
        : reported;
      return { ...row, ...passive, ...defined({ replication }) };
    }
    if (row.role !== 'Stopped') return row;
    const ticket = tickets?.started.get(name);
    if (ticket !== undefined && isElsewhere(state, ticket))
      return { ...row, ticket, flags: [...row.flags, 'awaits-ticket'] };
    const timeRule = (timeRules ??= outsideTimeRules(state)).get(name);
    if (timeRule !== undefined) return { ...row, timeRule, flags: [...row.flags, 'outside-time-rule'] };
    if (ticket !== undefined) return { ...row, ticket };
    return isLeftStopped(state, row, name) ? { ...row, flags: [...row.flags, 'left-stopped'] } : row;
  });
}

/** Undefined if the row has evidence, or needs none because it is not said to be running. */
export const evidenceMissingFor = (state: ClusterState, row: ObservedRow): MissingEvidence | undefined =>
  isKnownToRun(row) ? missingEvidence(state, historiesOf(state, row)) : undefined;

/** Only a running monitor vouches for `in-sync`. A reported problem stays, because nothing shows that it has ended. */
const confirmed = ({ flags }: ResourceStatusRow, replication: Replication | undefined): Replication | undefined =>
  (replication?.state === 'in-sync' || replication?.state === 'asynchronous') && flags.includes('maintenance')
    ? { ...replication, state: 'unknown', cause: 'not monitored during maintenance' }
    : replication;

/** The attribute outlives its instance, so it counts only while that is known to run. In a bundle, it is on the guest node or its host. */
function replicationOf({ nodeByName }: ClusterState, row: ResourceStatusRow, name: string): Replication | undefined {
  if (!isKnownToRun(row)) return undefined;
  const [value] = [...(row.inside === undefined ? [] : [row.id]), ...row.nodes].flatMap((holder) => {
    const node = nodeByName.get(holder);
    return (node?.isOnline === true ? node.attributes.get(replicationAttribute(name)) : undefined) ?? [];
  });
  return parseReplication(value);
}

/** A resource that allows duplicates starts elsewhere before its lost node is fenced. That is a failover, not a second copy. */
function withoutLostCopies(state: ClusterState, row: ResourceStatusRow): ResourceStatusRow {
  if (row.nodes.length < 2 || mustRunOnce(recoveryClass(state.cib.configuration, row.id))) return row;
  const nodes = row.nodes.filter((node) => state.nodes.some(({ name, isOnline }) => name === node && isOnline));
  return nodes.length === 0 ? row : { ...row, nodes };
}

/** The engine does not consider a guest unclean after its connection has failed, but nobody knows whether its services work. */
const isOnLostGuest = ({ nodeByName }: ClusterState, row: ResourceStatusRow): boolean =>
  isKnownToRun(row) &&
  row.nodes.length > 0 &&
  row.nodes.every((name) => {
    const node = nodeByName.get(name);
    return node?.kind === 'guest' && !node.isOnline && (node.connection?.lastFailures.size ?? 0) > 0;
  });

/** Whether a stopped resource has not failed, and the operator has told the cluster to leave it alone. */
function isLeftStopped(state: ClusterState, { failed, flags }: ResourceStatusRow, name: string): boolean {
  const isTakenOver = state.options.isMaintenance || flags.includes('unmanaged') || flags.includes('maintenance');
  if (failed || !isTakenOver) return false;
  // A monitor that finds an unmanaged resource stopped leaves only a fail count.
  const hasFailCount = state.instancesByConfigId.get(name)?.some((one) => isPrimitive(one) && one.failCounts.size > 0);
  return hasFailCount !== true && !state.failedOperations.some(({ instance }) => instance.configId === name);
}

/** The resource's history on the nodes of the row. */
function historiesOf(state: ClusterState, { id, inside, nodes }: Omit<ResourceStatusRow, 'flags'>): readonly History[] {
  const [name, places] = inside === undefined ? [id, nodes] : [inside, [id]];
  return (state.instancesByConfigId.get(name) ?? [state.instanceById.get(name)])
    .flatMap((instance) => (instance !== undefined && isPrimitive(instance) ? instance.histories : []))
    .filter(({ node }) => places.includes(node.name));
}

/** Whether no operation has succeeded since the last failure. */
function isFailing({ source: { id, operations } }: History): boolean {
  const failure = operations.find((record) => record.id === `${id}_last_failure_0`);
  return failure !== undefined && operations.every(({ callId }) => callId <= failure.callId);
}

function isLooping({ source: { id, operations } }: History, now: number): boolean {
  const [operation, failure] = [`${id}_last_0`, `${id}_last_failure_0`].map((key) =>
    operations.find((one) => one.id === key),
  );
  return isCrashLooping({ operation, failure }, now);
}

/** Whether a promotable clone is meant to have no promoted instance. `ticket` is the one that promotion requires. */
function isPassive(state: ClusterState, name: string, ticket: string | undefined): boolean {
  if (ticket !== undefined && isElsewhere(state, ticket)) return true;
  const [instance] = state.instancesByConfigId.get(name) ?? [];
  return instance !== undefined && (instance.targetRole !== undefined || cloneOf(instance)?.promotedMax === 0);
}

/** Whether this site is not meant to hold the ticket now, as opposed to having lost it without a known successor. */
function isElsewhere({ cib, nowMs }: ClusterState, id: string): boolean {
  const ticket = cib.status.tickets.find((each) => each.id === id);
  if (ticket === undefined) return true;
  if (ticket.isGranted === true) return ticket.isStandby === true && isTicketHeld(ticket, nowMs / 1000);
  return !isLapsed(ticket);
}
