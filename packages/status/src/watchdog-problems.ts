/**
 * Explains why a node's watchdog cannot be trusted to reset it in time, although `fencing-watchdog-timeout` relies on
 * that.
 */
import { type Cib, reportedWatchdogMs, watchdogTimeoutMs } from '@systole/cib';
import { nodeState } from '@systole/crm';

export function watchdogProblemOf(cib: Cib, node: string): string | undefined {
  const timeoutMs = watchdogTimeoutMs(cib.configuration);
  const state = nodeState(cib, node);
  const ownMs = state === undefined ? undefined : reportedWatchdogMs(state);
  if (timeoutMs <= 0 || ownMs === undefined || (ownMs > 0 && ownMs < timeoutMs)) return undefined;
  if (ownMs === 0) return 'there is none';
  return `its timeout is ${ownMs / 1000} s, and fencing-watchdog-timeout is ${timeoutMs / 1000} s`;
}
