/** What members tell each other of their consoles. */

/** Ends one session of a user, all sessions of a user, or without a user all sessions. Times are milliseconds since 1970. */
export interface Revocation {
  readonly at: number;
  readonly user?: string;
  /** `until`: it would have ended then anyway. */
  readonly session?: { readonly id: string; readonly until: number };
}

/** More of them become one that ends all passes. */
export const revocationsMax = 1000;

export interface ConsoleNotice {
  readonly node: string;
  /** Absent: it is off. */
  readonly url?: string;
  readonly revocations: readonly Revocation[];
}
