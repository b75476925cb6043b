/**
 * The self-healing policy for one resource on one node: when its failures exclude the node, when the node may be tried
 * again, and when the failures are forgotten. Everything is derived from the status section, so a new DC continues
 * where the previous one stopped.
 */
import { healingNotes, healthOf, INFINITY, isUnhealthyStart, quickFailuresMax } from '@systole/cib';
import {
  type ClusterState,
  type History,
  isActiveRole,
  type Node,
  type PrimitiveInstance,
  type RecordedFailure,
  type FailureBackoff,
} from './cluster-state.ts';
import { failCountsOf, totalOf } from './fail-counts.ts';
import { banAfter } from './failure-policy.ts';
import { endOf, hasSucceeded, isFailureRecord, isProbe } from './records.ts';
import type { ObservedResource } from './observed-resources.ts';

/** The delays before the first retries on a node. After a short outage, the wait is shorter than the outage was. */
const firstDelaysSeconds = [2, 4, 8, 10, 15, 20, 30, 45];
const delayMaxSeconds = 60;

/** A resource that has been running for this long has recovered. */
export const stableSeconds = 300;

/** `counts` are the fail counts that have not expired. */
export function backoffsOf(
  observed: ObservedResource,
  nodes: readonly Node[],
  histories: readonly History[],
  counts: ReadonlyMap<Node, number>,
): ReadonlyMap<Node, FailureBackoff> {
  const troubled = new Set(
    histories.filter((one) => one.observation.failures.length > 0 || hasUnhealthyCopy(one)).map(({ node }) => node),
  );
  const backoffs = nodes
    .filter((node) => node.failures.size > 0 || troubled.has(node))
    .flatMap((node) => backoffOn(observed, node, histories, counts.get(node) ?? 0) ?? []);
  return new Map(backoffs.map((backoff) => [backoff.node, backoff]));
}

function backoffOn(
  observed: ObservedResource,
  node: Node,
  histories: readonly History[],
  count: number,
): FailureBackoff | undefined {
  const { meta, isUnique } = observed.definition.settings;
  const entries = failCountsOf(node, observed.name, isUnique);
  const note = (name: string): number => entries.find(({ operation }) => operation === name)?.lastFailure ?? 0;
  const history = histories.find((one) => one.node === node);
  const failures = history?.observation.failures ?? [];
  // A count without a date was set by an operator.
  const needsOperator = entries.some((one) => one.count > 0 && (one.operation === 'stop' || one.lastFailure === 0));
  if (needsOperator || !failures.every(isRetriable)) return undefined;
  const isUnhealthy = history !== undefined && hasUnhealthyCopy(history);
  const lastRecord = failures.at(-1)?.record ?? (isUnhealthy ? history.observation.current[0] : undefined);
  const failedAt = totalOf(entries).lastFailure || (lastRecord?.lastChange ?? 0);
  const isForgotten = count === 0 && !isUnhealthy && note(healingNotes.moved) > 0;
  if (failedAt === 0 || (count === 0 && lastRecord === undefined && !isForgotten)) return undefined;

  const threshold = failuresMax(observed.definition.settings);
  const isHardError = failures.some((failure) => banAfter(failure, node) !== undefined);
  const isExhausted = isForgotten || isHardError || isUnhealthy || count >= threshold;
  const counted = totalOf(entries.filter((one) => one.count < INFINITY)).count;
  const retries = note(healingNotes.retries) + Math.max(0, counted - (isHardError ? 1 : threshold));
  const healthy = histories.filter(isHealthy);
  const isRunning = healthy.some((one) => one.node === node);
  const runningSince = Math.min(...healthy.filter((one) => !isRunning || one.node === node).map(activeSince));
  // The delay separates attempts, so the time for which a failed copy has run counts towards it.
  const startedAt = Math.min(failedAt, history === undefined ? Infinity : activeSince(history));
  // An unhealthy copy is stopped like a healthy one, and its retry needs a later plan.
  const stop = history?.observation.current.find(({ operation }) => operation === 'stop');
  const wasUnhealthy = failures.some(({ record }) => isUnhealthyStart(record));
  const attemptedAt = wasUnhealthy ? Math.max(startedAt, stop?.lastChange ?? 0) : startedAt;
  return {
    node,
    count,
    failedAt,
    isExhausted,
    isUnhealthy,
    wasUnhealthy: wasUnhealthy && !isUnhealthy,
    workedUntil: totalOf(entries.filter(({ intervalMs }) => intervalMs > 0)).lastFailure,
    promotionFailedAt: note('promote'),
    isForgotten,
    excludesNode: isExhausted && !isRunning,
    retryAt: attemptedAt + (firstDelaysSeconds[retries] ?? delayMaxSeconds),
    forgetAt: isForgotten
      ? 0
      : meta.has('failure-timeout')
        ? Infinity
        : Math.max(failedAt, runningSince) + stableSeconds,
    isClearable: count > 0 || (history !== undefined && hasObsoleteFailure(history)),
  };
}

/** Any other response was chosen with `on-fail`, or means that the resource may still be running. */
const isRetriable = ({ response, record }: RecordedFailure): boolean =>
  response === 'resume' ||
  ((response === 'restart' || response === 'restart-container') && record.operation !== 'stop');

/** The fail count at which a resource leaves a node. */
export const failuresMax = ({
  meta,
  migrationThreshold,
}: Pick<PrimitiveInstance, 'meta' | 'migrationThreshold'>): number =>
  meta.has('migration-threshold') ? migrationThreshold || Infinity : quickFailuresMax;

const isUp = ({ node, observation }: History): boolean =>
  node.isOnline && isActiveRole(observation.role) && observation.failure === undefined;

const isHealthy = (history: History): boolean => isUp(history) && !hasUnhealthyCopy(history);

/** With several monitors, the first one that passes the health check ends this state. */
export function hasUnhealthyCopy(history: History): boolean {
  const { current } = history.observation;
  if (!current.some((record) => healthOf(record) === 'unhealthy') || !isUp(history)) return false;
  return current.every(
    (record) => record.intervalMs === 0 || !hasSucceeded(record) || healthOf(record) === 'unhealthy',
  );
}

/** Since when the copy has been passing its health check; infinite if it is not. */
export function passingSince(history: History): number {
  const { current } = history.observation;
  if (!isUp(history) || current.some((record) => healthOf(record) !== undefined)) return Infinity;
  return Math.max(activeSince(history), ...current.map(({ lastChange = 0 }) => lastChange));
}

/** When the copy reached its role; infinite if it is stopped or on its way. */
export function activeSince({ observation: { role, current, pending } }: History): number {
  if (!isActiveRole(role) || pending.some((record) => record.intervalMs === 0 && !isProbe(record))) return Infinity;
  return endOf(current.findLast((one) => one.intervalMs === 0 && one.callId >= 0) ?? {});
}

/** Clearing a fail count removes the record of the failure only if a successful operation has followed it. */
function hasObsoleteFailure({ source: { id, operations } }: History): boolean {
  const last = operations.find((record) => record.id === `${id}_last_0`);
  return last?.exitCode === 0 && operations.some((record) => isFailureRecord(record) && record.callId < last.callId);
}

/** When a resource that is stopped because of its failures is tried again, in seconds since the Unix epoch. */
export function nextAttempt({ now, options }: ClusterState, instance: PrimitiveInstance): number | undefined {
  const { copies, isManaged, targetRole, roleLimit, backoffs } = instance;
  const isHeld = !isManaged || targetRole === 'Stopped' || roleLimit?.role === 'Stopped' || options.stopsAll;
  if (copies.length > 0 || isHeld) return undefined;
  const times = [...backoffs.values()]
    .filter(({ node, excludesNode, retryAt }) => excludesNode && retryAt >= now && node.isOnline && !node.isStandby)
    .map(({ retryAt }) => retryAt);
  return times.length === 0 ? undefined : Math.min(...times);
}
