/** What a team is told before it takes over a cluster of another manager. */

/**
 * `lost`: it would not work afterwards, so that the takeover waits until it is settled. `different`: it works, otherwise.
 * `known`: good to know.
 */
export type Head = 'lost' | 'different' | 'known';

export interface TakeoverFinding {
  readonly head: Head;
  /** An id or a name, or nothing. */
  readonly about?: string;
  readonly text: string;
  readonly cure: string;
}
