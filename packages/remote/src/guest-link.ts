/**
 * Decides when the link to a guest node has failed.
 *
 * A guest node is a virtual machine or a bundle's container that runs on this member as a resource. No other member can
 * take its connection over, so the link is kept even without quorum and is retried for longer: until the start times out
 * while the guest boots, and for 10 s afterwards. Then the connection fails and the policy engine restarts the guest, which is
 * how a guest is fenced.
 */
import { type Cib, fencingGraceMs } from '@systole/cib';
import { elapsed, type Instant } from '@systole/kernel';
import type { Hold } from './hold.ts';
import { guestTimeoutMinMs, connectTimeoutMs } from './link-timing.ts';

/** A guest may only be paused, so it gets the fencing grace period. Its machine's own monitor notices if it has stopped. */
export const guestTimeoutMs = (cib: Cib): number => Math.max(guestTimeoutMinMs, fencingGraceMs(cib.configuration));

/** Whether a guest that was connected has been unreachable for so long that it must be restarted. */
export function isGuestLost({ giveUpAt, incarnation, failingSince }: Hold, cib: Cib, now: Instant): boolean {
  if (giveUpAt === undefined || incarnation === undefined || failingSince === undefined) return false;
  return elapsed(failingSince, now) >= guestTimeoutMs(cib);
}

export type GuestLinkState =
  /** The first connection is still being attempted. */
  | 'booting'
  | 'startTimedOut'
  /** Connected, or down for less than the timeout. */
  | 'alive'
  | 'lost'
  /** Lost, and commands are queued, but no monitor has run to report the failure. This can happen after maintenance. */
  | 'unmonitored';

export function guestLinkState(hold: Hold, cib: Cib, now: Instant): GuestLinkState {
  const { giveUpAt = now, incarnation, failingSince = now, isMonitorTriggered, unsent } = hold;
  if (incarnation === undefined) return giveUpAt > now ? 'booting' : 'startTimedOut';
  if (!isGuestLost(hold, cib, now)) return 'alive';
  const isOverdue = elapsed(failingSince, now) >= guestTimeoutMs(cib) + connectTimeoutMs;
  return isMonitorTriggered && unsent.length > 0 && isOverdue ? 'unmonitored' : 'lost';
}
