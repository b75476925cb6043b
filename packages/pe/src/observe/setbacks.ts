/**
 * The self-healing policy for one resource on one node: when its failures exclude the node, when the node may be tried
 * again, and when the failures are forgotten. Everything is derived from the status section, so a new DC continues
 * where the previous one stopped.
 */
import { healingNotes, INFINITY, quickFailuresMax } from '@systole/cib';
import {
  type ClusterState,
  type History,
  isActiveRole,
  type Node,
  type PrimitiveInstance,
  type RecordedFailure,
  type Setback,
} from './cluster-state.ts';
import { failCountsOf, totalOf } from './fail-counts.ts';
import { banAfter } from './failure-policy.ts';
import { isFailureRecord, isProbe } from './records.ts';
import type { Subject } from './subjects.ts';

/** The delays before the first retries on a node. After a short outage, the wait is shorter than the outage was. */
const firstDelaysSeconds = [2, 4, 8, 10, 15, 20, 30, 45];
const delayMaxSeconds = 60;

/** A resource that has been running for this long has recovered. */
export const stableSeconds = 300;

/** `counts` are the fail counts that have not expired. */
export function setbacksOf(
  subject: Subject,
  nodes: readonly Node[],
  histories: readonly History[],
  counts: ReadonlyMap<Node, number>,
): ReadonlyMap<Node, Setback> {
  const troubled = new Set(histories.filter((one) => one.observation.failures.length > 0).map(({ node }) => node));
  const setbacks = nodes
    .filter((node) => node.failures.size > 0 || troubled.has(node))
    .flatMap((node) => setbackOn(subject, node, histories, counts.get(node) ?? 0) ?? []);
  return new Map(setbacks.map((setback) => [setback.node, setback]));
}

function setbackOn(subject: Subject, node: Node, histories: readonly History[], count: number): Setback | undefined {
  const { meta, isUnique, migrationThreshold } = subject.definition.settings;
  const entries = failCountsOf(node, subject.name, isUnique);
  const note = (name: string): number => entries.find(({ operation }) => operation === name)?.lastFailure ?? 0;
  const history = histories.find((one) => one.node === node);
  const failures = history?.observation.failures ?? [];
  // A count without a date was set by an operator.
  const needsOperator = entries.some((one) => one.count > 0 && (one.operation === 'stop' || one.lastFailure === 0));
  if (needsOperator || !failures.every(isRetriable)) return undefined;
  const failedAt = totalOf(entries).lastFailure || (failures.at(-1)?.record.lastChange ?? 0);
  const isForgotten = count === 0 && note(healingNotes.moved) > 0;
  if (failedAt === 0 || (count === 0 && failures.length === 0 && !isForgotten)) return undefined;

  const threshold = meta.has('migration-threshold') ? migrationThreshold || Infinity : quickFailuresMax;
  const isHardError = failures.some((failure) => banAfter(failure, node) !== undefined);
  const isExhausted = isForgotten || isHardError || count >= threshold;
  const counted = totalOf(entries.filter((one) => one.count < INFINITY)).count;
  const retries = note(healingNotes.retries) + Math.max(0, counted - (isHardError ? 1 : threshold));
  const healthy = histories.filter(isHealthy);
  const isRunning = healthy.some((one) => one.node === node);
  const runningSince = Math.min(...healthy.filter((one) => !isRunning || one.node === node).map(activeSince));
  // The delay separates attempts, so the time for which a failed copy has run counts towards it.
  const attemptedAt = Math.min(failedAt, history === undefined ? Infinity : activeSince(history));
  return {
    node,
    count,
    failedAt,
    isExhausted,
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
  (response === 'restart' || response === 'restart-container') && record.operation !== 'stop';

const isHealthy = ({ node, observation }: History): boolean =>
  node.isOnline && isActiveRole(observation.role) && observation.failure === undefined;

/** When the copy reached its role; infinite if it is stopped or on its way. */
export function activeSince({ observation: { role, current, pending } }: History): number {
  if (!isActiveRole(role) || pending.some((record) => record.intervalMs === 0 && !isProbe(record))) return Infinity;
  const { lastChange = 0, execMs = 0 } = current.findLast((one) => one.intervalMs === 0 && one.callId >= 0) ?? {};
  return lastChange + Math.floor(execMs / 1000);
}

/** Clearing a fail count removes the record of the failure only if a successful operation has followed it. */
function hasObsoleteFailure({ source: { id, operations } }: History): boolean {
  const last = operations.find((record) => record.id === `${id}_last_0`);
  return last?.exitCode === 0 && operations.some((record) => isFailureRecord(record) && record.callId < last.callId);
}

/** When a resource that is stopped because of its failures is tried again, in seconds since the Unix epoch. */
export function nextAttempt({ now, options }: ClusterState, instance: PrimitiveInstance): number | undefined {
  const { copies, isManaged, targetRole, roleLimit, setbacks } = instance;
  const isHeld = !isManaged || targetRole === 'Stopped' || roleLimit?.role === 'Stopped' || options.stopsAll;
  if (copies.length > 0 || isHeld) return undefined;
  const times = [...setbacks.values()]
    .filter(({ node, excludesNode, retryAt }) => excludesNode && retryAt >= now && node.isOnline && !node.isStandby)
    .map(({ retryAt }) => retryAt);
  return times.length === 0 ? undefined : Math.min(...times);
}
