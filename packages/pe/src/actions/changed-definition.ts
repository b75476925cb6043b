/** Detects whether an active resource's definition has changed since the resource was started. */
import type { AgentName } from '@systole/cib';
import { parametersOn } from '../cluster-state/parameters.ts';
import { needsHostName } from '../read-configuration/bundle.ts';
import type { PrimitiveInstance, Node } from '../cluster-state/nodes-and-instances.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { compareDigests, currentDigests } from '../cluster-state/digests.ts';
import type { HistoryEntry } from '../cluster-state/history.ts';
import type { Subject } from '../graph/plan-elements.ts';
import { historyOn } from '../read-status/resource-history.ts';

export const isSameAgent = (a: Partial<AgentName>, b: Partial<AgentName>): boolean =>
  a.type === b.type && a.class === b.class && a.provider === b.provider;

/** Operations that, when successful, record the parameters that the resource is running with. */
export const startLike: ReadonlySet<string> = new Set(['monitor', 'start', 'promote', 'demote', 'migrate_from']);

export const recordsStartParameters = ({ operation, intervalMs }: HistoryEntry): boolean =>
  intervalMs === 0 && startLike.has(operation);

export const hasSucceeded = ({ status, exitCode, expectedExitCode }: HistoryEntry): boolean =>
  status === 0 && exitCode === expectedExitCode;

/** Whether the resource is a bundle connection whose address is the host of its container. */
export const needsHost = (plan: ActionPlan, subject: Subject): boolean =>
  isPrimitive(subject) &&
  primitive(subject).isConnection &&
  needsHostName(parametersOn(plan.clusterState, subject.of, undefined));

/** Whether the definition of the resource active on `node` has changed in a way that requires a restart. */
export function needsRestart(plan: ActionPlan, subject: Subject, node: Node): boolean {
  const instance = primitive(subject);
  const history = historyOn(instance, node);
  if (history === undefined) return false;
  if (!isSameAgent(instance.agent, history.source.agent)) return true;
  // A probe that found the resource active is as informative as a start.
  const newest = history.entries.findLast(
    (entry) => recordsStartParameters(entry) && (entry.exitCode === 0 || entry.exitCode === 8),
  );
  if (newest === undefined || needsHost(plan, subject)) return false;
  const { record } = newest;
  const comparison = compareDigests(plan.clusterState, instance, node, record);
  if (comparison !== 'restart' && (comparison !== 'reload' || record.restartDigest !== undefined)) return false;
  return !differsInSecretsOnly(plan, instance, node, newest);
}

/**
 * For a CIB whose secrets may be masked: whether all non-secret parameters of the recorded operation still match the
 * configuration.
 */
export function differsInSecretsOnly(
  { clusterState, mayBeMasked }: ActionPlan,
  instance: PrimitiveInstance,
  node: Node,
  { operation, intervalMs, record }: HistoryEntry,
  hostName?: string,
): boolean {
  if (!mayBeMasked || record.secureDigest === undefined) return false;
  const now = currentDigests(clusterState, instance, node, operation, intervalMs, record, hostName);
  return now.secure() === record.secureDigest;
}
