/** A node that is cut off reports all others as lost. Their services ran on, so those reports are no outages. */
import type { EventRow, TimelineRow } from '@systole/api';

type Row = EventRow & Partial<Pick<TimelineRow, 'tellers'>>;

/** So near to its report the losing side of a split has lost quorum, or has been fenced. */
const withinMs = 30_000;

/** Without losses that only the losing side of a split reported, of a node whose daemon went on. `rows`: oldest first. */
export function withoutOneSidedLosses<Told extends Row>(rows: readonly Told[]): readonly Told[] {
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
