/** The attributes that Systole adds to a member's node state. Pacemaker records none of them. */
import type { NodeState } from './status.ts';

export const incarnationKey = 'systole-incarnation';
export const watchdogKey = 'systole-watchdog-ms';

/** In the policy engine's input, marks a lost member that is presented as online during its grace period. It has no vote. */
export const presumedOnline = 'systole-presumed-online';

/** In the policy engine's input, marks a DC that postpones part of the plan for the sake of resources that have state. */
export const postponesActions = 'systole-postpones-actions';

/** The watchdog timeout that the node reported when it joined; 0 if it has no watchdog. */
export function reportedWatchdogMs({ other }: NodeState): number | undefined {
  const text = other?.[watchdogKey];
  return text === undefined ? undefined : Number(text);
}

/** A transient attribute of a member that may run only stateless resources. Its value is a `StatelessOnlyCause`. */
export const statelessOnlyAttribute = 'systole-stateless-only';

/**
 * - `no-watchdog`: the node's configured watchdog device does not exist. The node sets this when it joins.
 * - `quorum-ending`: members that are shutting down will take quorum with them. The DC adds this to the policy engine's input.
 */
export type StatelessOnlyCause = 'no-watchdog' | 'quorum-ending';

export function statelessOnlyCause(attributes: ReadonlyMap<string, string>): StatelessOnlyCause | undefined {
  const value = attributes.get(statelessOnlyAttribute);
  return value === 'no-watchdog' || value === 'quorum-ending' ? value : undefined;
}
