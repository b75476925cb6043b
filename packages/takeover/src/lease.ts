/**
 * One operator at a time changes the manager: a second one whose switch fails would end Pacemaker's maintenance while the first
 * stops it. Each shell announces itself in a node attribute and then looks for others, so that of two at least one sees the other.
 */
import type { Cib } from '@systole/cib';

export const leasePrefix = 'systole-takeover-';
/** A shell that was killed is in the way for so long. */
export const leaseMs = 30_000;

/** The node of another shell than that with the attribute `own`. Values are the times of the last renewals, as `now` is one. */
export function otherLeaseHolder({ status }: Cib, own: string, now: number): string | undefined {
  const state = status.nodes.find(({ transientAttributes }) =>
    transientAttributes
      .flatMap(({ pairs }) => pairs)
      .some(({ name = '', value }) => name.startsWith(leasePrefix) && name !== own && now - Number(value) < leaseMs),
  );
  return state?.name ?? state?.id;
}
