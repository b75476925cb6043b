/** Decides what becomes of a server's data before it follows a primary. */
import type { Guarantee } from './record.ts';

/**
 * `contained`: the primary has all of this data. `expired`: the same, but it no longer has the log from which the server could catch up.
 * `diverged`: it may lack some. `unknown`: it has not responded.
 */
export type Relation = 'contained' | 'expired' | 'diverged' | 'unknown';

/** A `dataset` may be the only copy, so it is kept until an operator deletes it. `writes` are kept if there is room, until the next time. */
export type Kept = 'dataset' | 'writes';

export interface Rejoin {
  readonly keep: Kept | undefined;
  /** Whether the data must be replaced with a copy of the primary's. */
  readonly rebuild: boolean;
}

/** Undefined if the server must wait. `term` is that of its data. */
export function planRejoin(guarantee: Guarantee, relation: Relation, term: number): Rejoin | undefined {
  if (relation === 'contained' || relation === 'expired') return { keep: undefined, rebuild: relation === 'expired' };
  // After a forced promotion, this server may be the only one that has some acknowledged writes.
  if (guarantee === 'synchronous') return relation === 'unknown' ? undefined : { keep: 'dataset', rebuild: true };
  // Asynchronous replication accepts the loss of a former primary's last writes, so they must not delay the return of redundancy.
  return { keep: term === 0 ? 'dataset' : 'writes', rebuild: true };
}
