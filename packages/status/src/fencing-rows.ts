/** Fencing operations as shown in the status and the history. */
import type { FencingRow } from '@systole/api';
import { type Cib, isFenceHost, readFenceDelays } from '@systole/cib';
import { notedCause } from '@systole/crm';
import { epoch } from '@systole/kernel';
import { type ClusterNode, fenceDevices } from '@systole/node';
import { withoutDelay } from '@systole/stonith';
import type { StatusSources } from './status-sources.ts';

/** Adds the time at which a pending operation's delay ends, if all suitable devices have a delay that is still running. */
export function fencingRow(
  row: FencingRow,
  cib: Cib,
  { node, wall, timeZone }: Pick<StatusSources, 'node' | 'wall' | 'timeZone'>,
): FencingRow {
  if (row.state !== 'pending' || row.action === 'on' || row.reason === withoutDelay) return row;
  const delays = fenceDevices(cib, node.self, { at: epoch(wall()), timeZone })
    .devices.filter(({ parameters }) => isFenceHost(parameters, row.target))
    .map(({ parameters }) => readFenceDelays(parameters, row.target).baseMs);
  const delayMs = delays.length === 0 ? 0 : Math.min(...delays);
  const actsFrom = row.startedAt + delayMs;
  return delayMs === 0 || actsFrom <= wall() ? row : { ...row, actsFrom };
}

/** The fencing history, newest first, with the cluster's reason for each operation. */
export const fencingRows = ({
  cib,
  fencingHistory,
}: Pick<ClusterNode, 'cib' | 'fencingHistory'>): readonly FencingRow[] =>
  fencingHistory.map((row) => {
    const cause = row.client === 'te' ? notedCause(cib, row.target, row.startedAt) : undefined;
    return cause === undefined ? row : { ...row, cause };
  });
