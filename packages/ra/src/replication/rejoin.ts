/** Decides what becomes of a server's data before it follows a primary. */
import type { Guarantee } from './record.ts';

/**
 * `contained`: the primary has all of this data. `expired`: the same, but it no longer has the log from which the server could catch up.
 * `diverged`: it may lack some. `unknown`: it has not responded.
 */
export type Relation = 'contained' | 'expired' | 'diverged' | 'unknown';

/** A `dataset` may be the only copy, so it is kept until an operator deletes it. Only the latest `writes` are kept. */
export type Kept = 'dataset' | 'writes';

/** Each kept data set can take as much space as the database, and only an operator may delete one. */
export const keptDataSetsMax = 3;

export interface Rejoin {
  readonly keep: Kept | undefined;
  /** Whether the data must be replaced with a copy of the primary's. */
  readonly rebuild: boolean;
}

/**
 * Undefined if the server must wait.
 *
 * @param term That of its data.
 * @param mayBeSoleCopy The primary may lack acknowledged writes, as after a forced promotion.
 */
export function planRejoin(
  guarantee: Guarantee,
  relation: Relation,
  term: number,
  mayBeSoleCopy = false,
): Rejoin | undefined {
  if (relation === 'contained' || relation === 'expired') return { keep: undefined, rebuild: relation === 'expired' };
  if (guarantee === 'synchronous' && relation === 'unknown') return undefined;
  // The guarantee does not cover a former primary's last writes, so they must not delay the return of redundancy.
  return { keep: term === 0 || mayBeSoleCopy ? 'dataset' : 'writes', rebuild: true };
}

/** An operator's request replaces even data that seems intact. It is kept whole, because the doubt may concern any of it. */
export const planRequestedRejoin = (hasPrimaryResponded: boolean): Rejoin | undefined =>
  hasPrimaryResponded ? { keep: 'dataset', rebuild: true } : undefined;
