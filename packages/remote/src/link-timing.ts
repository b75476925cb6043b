/** Timeouts and intervals of a member's links to remote nodes. */
import { silenceMs } from './protocol.ts';

/** So long a node that does not answer is tried before it counts as not reached from here. */
export const patienceMs = 3000;
/** A machine that refuses is alive: its executor is being started again. */
export const refusedPatienceMs = 10_000;
/** So long the link to a guest may be down before its machine is restarted. */
export const guestPatienceMs = 10_000;
/** The result of a start that fails must be there before the start has timed out. */
export const answerMs = 500;
export const dialAgainMs = 250;
/** Whom another member holds is asked again after so long. */
export const refusedAgainMs = 1000;
/** The holder it obeyed last may have to be silent for 5 s first. */
export const refusedMaxMs = silenceMs + 3000;
export const lookAgainMs = 10_000;
export const tickMs = 250;
