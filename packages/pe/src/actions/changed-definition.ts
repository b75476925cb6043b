/** Whether what runs is still configured as it was when it was started. */
import type { AgentName } from '@systole/cib';
import { parametersOn } from '../cluster-state/parameters.ts';
import { needsHostName } from '../read-configuration/bundle.ts';
import type { PrimitiveInstance, Node } from '../cluster-state/nodes-and-instances.ts';
import type { Plan } from '../graph/plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { compareDigests, currentDigests } from '../cluster-state/digests.ts';
import type { HistoryEntry } from '../cluster-state/history.ts';
import type { Subject } from '../graph/plan-elements.ts';
import { historyOn } from '../read-status/resource-history.ts';

export const isSameAgent = (a: Partial<AgentName>, b: Partial<AgentName>): boolean =>
  a.type === b.type && a.class === b.class && a.provider === b.provider;

/** Operations whose parameters are those that the resource runs with, if they succeed. */
export const startLike: ReadonlySet<string> = new Set(['monitor', 'start', 'promote', 'demote', 'migrate_from']);

export const tellsOfStart = ({ operation, intervalMs }: HistoryEntry): boolean =>
  intervalMs === 0 && startLike.has(operation);

export const hasSucceeded = ({ status, exitCode, expectedExitCode }: HistoryEntry): boolean =>
  status === 0 && exitCode === expectedExitCode;

/** A bundle's connection whose address is its container's host. */
export const needsHost = (plan: Plan, subject: Subject): boolean =>
  isPrimitive(subject) &&
  primitive(subject).isConnection &&
  needsHostName(parametersOn(plan.clusterState, subject.of, undefined));

/** Whether what runs on the node is configured otherwise now, in a way that needs a restart. */
export function needsRestart(plan: Plan, subject: Subject, node: Node): boolean {
  const instance = primitive(subject);
  const history = historyOn(instance, node);
  if (history === undefined) return false;
  if (!isSameAgent(instance.agent, history.source.agent)) return true;
  // A probe that has found it tells as much as its start.
  const newest = history.entries.findLast(
    (entry) => tellsOfStart(entry) && (entry.exitCode === 0 || entry.exitCode === 8),
  );
  if (newest === undefined || needsHost(plan, subject)) return false;
  const { record } = newest;
  const comparison = compareDigests(plan.clusterState, instance, node, record);
  if (comparison !== 'restart' && (comparison !== 'reload' || record.restartDigest !== undefined)) return false;
  return !differsInSecretsOnly(plan, instance, node, newest);
}

/** Of a CIB whose secrets may have been masked: what else the operation was given is what it would be given now. */
export function differsInSecretsOnly(
  { clusterState, mayBeMasked }: Plan,
  instance: PrimitiveInstance,
  node: Node,
  { operation, intervalMs, record }: HistoryEntry,
  hostName?: string,
): boolean {
  if (!mayBeMasked || record.secureDigest === undefined) return false;
  const now = currentDigests(clusterState, instance, node, operation, intervalMs, record, hostName);
  return now.secure() === record.secureDigest;
}
