/** Whether a resource may be running, according to its history on a node. Any uncertainty counts as running. */
import { isRemoteAgent, type OperationRecord, type ResourceHistory } from '@systole/cib';

const pendingStatus = -1;
const okCode = 0;
/** Probe exit codes that mean stopped: the agent is not installed, or reports "not running". */
const absentCodes: ReadonlySet<number> = new Set([5, 7]);

/** Whether the operation has been requested or started, and has no result yet. */
export const isPending = ({ status }: OperationRecord): boolean => status === pendingStatus;

/** The most recent of several operations on one node. */
export const newestOf = (records: readonly OperationRecord[]): OperationRecord | undefined =>
  records.reduce<OperationRecord | undefined>(
    (newest, record) => (newest === undefined || record.callId > newest.callId ? record : newest),
    undefined,
  );

/**
 * Whether the agent is a fence device or a remote connection, for which "started" only means monitored or connected.
 */
export const runsNothing = (agent: ResourceHistory['agent']): boolean =>
  agent.class === 'stonith' || isRemoteAgent(agent);

export const mayRun = (history: ResourceHistory): boolean => !runsNothing(history.agent) && isActive(history);

/** Like `mayRun`, but also true for a fence device or a connection that is started. */
export function isActive({ operations }: Pick<ResourceHistory, 'operations'>): boolean {
  const once = operations.filter(({ intervalMs, operation }) => intervalMs === 0 && operation !== 'notify');
  if (once.some(isPending)) return true; // the outcome is not known yet
  const last = newestOf(once);
  if (last === undefined) return false;
  if (last.operation === 'stop') return last.exitCode !== okCode;
  return !(last.operation === 'monitor' && absentCodes.has(last.exitCode));
}

/** The history of a resource that has ended without a stop operation. */
export function asStopped(history: ResourceHistory): ResourceHistory {
  const stop = { id: `${history.id}_last_0`, key: `${history.id}_stop_0`, operation: 'stop', intervalMs: 0 };
  return { ...history, operations: [{ ...stop, callId: 1, exitCode: okCode, status: 0 }] };
}
