/**
 * An isolated node reports all other nodes as lost. Their resources kept running, so those reports must not count as
 * outages.
 */
import type { EventRow, TimelineRow } from '@systole/api';

type Row = EventRow & Partial<Pick<TimelineRow, 'tellers'>>;

/** The losing side of a partition loses quorum or is fenced within this time of reporting a loss. */
const withinMs = 30_000;

/**
 * Removes losses that only the losing side of a partition reported, if the supposedly lost daemon kept running. `rows`
 * is sorted oldest first.
 */
export function withoutOneSidedLosses<T extends Row>(rows: readonly T[]): readonly T[] {
  const defeats = rows.filter(({ event }) => event === 'quorum.lost' || event === 'node.fenced');
  const hasLost = (node: string, around: number): boolean =>
    defeats.some(
      ({ event, at, fields, tellers = [] }) =>
        Math.abs(at - around) <= withinMs &&
        (event === 'node.fenced' ? fields['node'] === node : tellers.includes(node)),
    );
  return rows.filter(({ event, at, fields, tellers }, place) => {
    if (event !== 'node.lost' || tellers?.every((node) => hasLost(node, at)) !== true) return true;
    const next = rows.find((row, later) => later > place && row.tellers?.includes(String(fields['node'])) === true);
    return next === undefined || next.event === 'daemon.started';
  });
}
