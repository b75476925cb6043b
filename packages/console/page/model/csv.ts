/** CSV export (RFC 4180). */
import { type Availability, outageCount } from '@systole/api/availability';

type Cell = string | number;

/** Names and causes are untrusted text, so cells that a spreadsheet would evaluate as a formula are escaped. */
const cellText = (cell: Cell): string => {
  const text = typeof cell === 'string' && /^[=+\-@\t\r]/.test(cell) ? `'${cell}` : String(cell);
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
};

export const csvOf = (rows: readonly (readonly Cell[])[]): string =>
  rows.map((row) => `${row.map(cellText).join(',')}\r\n`).join('');

const iso = (at: number): string => new Date(at).toISOString();

const answer = (isSo = false): string => (isSo ? 'yes' : 'no');

/** `until`: the end of the measured period, in milliseconds since 1970. */
export const summaryCsv = (rows: readonly Availability[], until: number): string =>
  csvOf([
    ['service', 'since', 'until', 'percent', 'outages', 'down_seconds', 'mean_repair_seconds', 'estimated'],
    ...rows.map(({ resource, since, percent, measuredMs, outages, downMs, meanRepairMs, removedAt = until }) => [
      resource,
      iso(since),
      iso(Math.min(until, removedAt)),
      measuredMs === 0 ? '' : percent,
      outageCount(outages),
      downMs / 1000,
      meanRepairMs === undefined ? '' : meanRepairMs / 1000,
      answer(outages.some(({ isEstimated }) => isEstimated)),
    ]),
  ]);

export const outagesCsv = (rows: readonly Availability[]): string =>
  csvOf([
    ['service', 'from', 'to', 'seconds', 'cause', 'estimated'],
    ...rows.flatMap(({ resource, outages }) =>
      outages.map(({ from, to, cause, isEstimated }) => [
        resource,
        iso(from),
        iso(to),
        (to - from) / 1000,
        cause,
        answer(isEstimated),
      ]),
    ),
  ]);
