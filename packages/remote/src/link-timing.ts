/** Timeouts and intervals of a member's links to remote nodes. */
import { silenceMs } from './protocol.ts';

/** How long to retry before reporting the node as unreachable from this member. */
export const connectTimeoutMs = 3000;
/** The longer timeout for refused connections: the machine is up, and its executor is probably restarting. */
export const refusedTimeoutMs = 10_000;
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
