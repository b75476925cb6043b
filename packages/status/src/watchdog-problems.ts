/** Nodes whose silence does not prove that their watchdogs have reset them, though `fencing-watchdog-timeout` relies on it. */
import { type Cib, watchdogTimeoutMs } from '@systole/cib';
import { nodeState, toldWatchdogMs } from '@systole/crm';

export function watchdogProblemOf(cib: Cib, node: string): string | undefined {
  const timeoutMs = watchdogTimeoutMs(cib.configuration);
  const state = nodeState(cib, node);
  const ownMs = state === undefined ? undefined : toldWatchdogMs(state);
  if (timeoutMs <= 0 || ownMs === undefined || (ownMs > 0 && ownMs < timeoutMs)) return undefined;
  if (ownMs === 0) return 'there is none';
  return `it takes ${ownMs / 1000} s, and fencing-watchdog-timeout is ${timeoutMs / 1000} s`;
}
