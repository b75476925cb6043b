/** A node with a watchdog is reset if it runs resources that have state without quorum, whatever `no-quorum-policy` is. */
import { type Cib, clusterOption, reportedWatchdogMs, watchdogTimeoutMs } from '@systole/cib';
import { nodeState } from './node-state.ts';

/** The watchdog may serve watchdog fencing or disk fencing. */
export function hasWatchdog(cib: Cib, node: string, ownWatchdogMs: number | undefined): boolean {
  const state = nodeState(cib, node);
  const reportedMs = state === undefined ? undefined : reportedWatchdogMs(state);
  return (reportedMs ?? 0) > 0 || watchdogTimeoutMs(cib.configuration, ownWatchdogMs) > 0;
}

export const runsWithoutQuorum = (cib: Cib, members: readonly string[]): boolean =>
  clusterOption(cib.configuration, 'no-quorum-policy') === 'ignore' &&
  !members.some((node) => hasWatchdog(cib, node, 1));
