/**
 * A lease that lets only one operator run a takeover at a time. Otherwise, one operator's failed switch could end
 * Pacemaker's maintenance mode while the other is stopping it. Each shell first announces itself in a node attribute
 * and then checks for others, so at least one of two sees the other.
 */
import type { Cib } from '@systole/cib';

export const leasePrefix = 'systole-takeover-';
/** How long the lease of a killed shell blocks others. */
export const leaseMs = 30_000;

/**
 * Returns the node of another shell that holds a lease. `own` is this shell's attribute. Each attribute's value is its
 * last renewal time, on the same clock as `now`.
 */
export function otherLeaseHolder({ status }: Cib, own: string, now: number): string | undefined {
  const state = status.nodes.find(({ transientAttributes }) =>
    transientAttributes
      .flatMap(({ pairs }) => pairs)
      .some(({ name = '', value }) => name.startsWith(leasePrefix) && name !== own && now - Number(value) < leaseMs),
  );
  return state?.name ?? state?.id;
}
