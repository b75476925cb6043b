/** Decides whether a node offers its database server for the read address. The address's location rules rank these offers. */
import type { ResourceRow } from '@systole/api';

/** PostgreSQL reports no seconds, and is `catching-up` when its replay is 15 s behind. */
const readLagMaxS = 10;
/** How long a standby must stay within the limit before it is offered. That doubles each time it falls behind again. */
const probationMs = { first: 15_000, max: 600_000 };

export interface ReadOffer {
  readonly role?: 'primary' | 'standby';
  /** Since when the standby has been within the limit. */
  readonly since?: number;
  /** The probation after it has last fallen behind, and when that was. */
  readonly penalty?: { readonly ms: number; readonly at: number };
}

/** `paused`: the server is stopped or about to be, which says nothing about its ability to keep up. */
export type ReadState = 'primary' | 'current' | 'behind' | 'paused';

export function readStateOf(row: Pick<ResourceRow, 'role' | 'failed' | 'replication'> | undefined): ReadState {
  if (row === undefined || row.failed) return 'paused';
  if (row.role === 'Promoted') return 'primary';
  const { state, lagSeconds = 0, isUnreachable } = row.replication ?? {};
  if (row.role !== 'Unpromoted' || state === undefined) return 'paused';
  const isCurrent = (state === 'in-sync' || state === 'asynchronous') && lagSeconds < readLagMaxS;
  return isCurrent && isUnreachable !== true ? 'current' : 'behind';
}

/** An offer is withdrawn immediately, and renewed slowly, so that a standby which keeps falling behind does not make the address flap. */
export function nextOffer({ role, since, penalty }: ReadOffer, state: ReadState, now: number): ReadOffer {
  const kept = penalty !== undefined && now - penalty.at < 2 * probationMs.max ? { penalty } : {};
  if (state === 'primary') return { ...kept, role: 'primary' };
  if (state === 'current') {
    const isProven = role === 'standby' || now - (since ?? now) >= (kept.penalty?.ms ?? probationMs.first);
    return { ...kept, since: since ?? now, ...(isProven && { role: 'standby' }) };
  }
  if (state === 'paused' || role !== 'standby') return kept;
  return { penalty: { ms: Math.min(2 * (kept.penalty?.ms ?? probationMs.first), probationMs.max), at: now } };
}
