/** The result type of the takeover checks. */

/**
 * The category of a finding. `lost`: something would not work afterwards, which blocks the takeover. `different`: it
 * works, but differently. `known`: informational.
 */
export type Head = 'lost' | 'different' | 'known';

export interface TakeoverFinding {
  readonly head: Head;
  /** The ID or name that the finding is about, if any. */
  readonly about?: string;
  readonly text: string;
  /** The remedy. `takeover check --json` has released it under this name. */
  readonly cure: string;
}
