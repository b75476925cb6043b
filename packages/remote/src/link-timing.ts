/** Timeouts and intervals of a member's links to remote nodes. */
import { busyTimeoutMs, silenceMs } from './protocol.ts';

/** How long to retry before reporting the node as unreachable from this member. */
export const connectTimeoutMs = 3000;
/** A machine that has accepted or refused the TCP connection is not dead, so its executor gets more time. */
export const reachTimeoutMs = (isMachineUp: boolean): number => (isMachineUp ? busyTimeoutMs : connectTimeoutMs);
/** How long the link to a guest may be down before the guest is restarted. */
export const guestTimeoutMinMs = 10_000;
/** A failing start is reported this long before the operation's own timeout. */
export const answerMs = 500;
export const redialMs = 250;
/** Delay before retrying a node that refuses the connection or is held by another member. */
export const refusedRetryMs = 1000;
/** How long to retry a node that another member holds. The node may need 5 s to notice that its holder is silent. */
export const refusedMaxMs = silenceMs + 3000;
export const probeIntervalMs = 10_000;
export const tickMs = 250;
/** A longer gap between two steps is a stall of this member. The excess counts toward no timeout. */
export const stepGapMaxMs = 2 * tickMs;
