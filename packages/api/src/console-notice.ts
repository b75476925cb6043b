/** The console state that members exchange: their URLs and revoked sessions. */

/**
 * Revokes one session, all sessions of a user, or, without a user, all sessions. Times are milliseconds since the Unix
 * epoch.
 */
export interface Revocation {
  readonly at: number;
  readonly user?: string;
  /** `until` is the session's expiry time, after which the revocation can be discarded. */
  readonly session?: { readonly id: string; readonly until: number };
}

/** Maximum number of revocations. Beyond this, they are replaced by one that revokes all sessions. */
export const revocationsMax = 1000;

export interface ConsoleNotice {
  readonly node: string;
  /** Absent if the node's console is disabled. */
  readonly url?: string;
  readonly revocations: readonly Revocation[];
}
