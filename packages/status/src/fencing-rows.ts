/** Fencing as the status and the history tell it. */
import type { FencingRow } from '@systole/api';
import { type Cib, isFenceHost, readFenceDelays } from '@systole/cib';
import { notedCause } from '@systole/crm';
import { epoch } from '@systole/kernel';
import { type ClusterNode, fenceDevices } from '@systole/node';
import type { StatusSources } from './status-sources.ts';

/** With the instant from which the devices act, where all that could do it wait first. */
export function fencingRow(
  row: FencingRow,
  cib: Cib,
  { node, wall, timeZone }: Pick<StatusSources, 'node' | 'wall' | 'timeZone'>,
): FencingRow {
  if (row.state !== 'pending') return row;
  const delays = fenceDevices(cib, node.self, { at: epoch(wall()), timeZone })
    .devices.filter(({ parameters }) => isFenceHost(parameters, row.target))
    .map(({ parameters }) => readFenceDelays(parameters, row.target).baseMs);
  const delayMs = delays.length === 0 ? 0 : Math.min(...delays);
  return delayMs === 0 ? row : { ...row, actsFrom: row.startedAt + delayMs };
}

/** The history of fencing, newest first, with what the cluster wanted it for. */
export const fencingRows = ({
  cib,
  fencingHistory,
}: Pick<ClusterNode, 'cib' | 'fencingHistory'>): readonly FencingRow[] =>
  fencingHistory.map((row) => {
    const cause = row.client === 'te' ? notedCause(cib, row.target, row.startedAt) : undefined;
    return cause === undefined ? row : { ...row, cause };
  });
