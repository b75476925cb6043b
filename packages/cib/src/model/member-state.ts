/** The attributes that a Systole member adds to its node state when it joins. Pacemaker records neither. */
import type { NodeState } from './status.ts';

export const incarnationKey = 'systole-incarnation';
export const watchdogKey = 'systole-watchdog-ms';

/** The watchdog timeout that the node reported when it joined; 0 if it has no watchdog. */
export function reportedWatchdogMs({ other }: NodeState): number | undefined {
  const text = other?.[watchdogKey];
  return text === undefined ? undefined : Number(text);
}
