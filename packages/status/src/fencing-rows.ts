/** Fencing operations as shown in the status and the history. */
import type { FencingRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import { notedCause } from '@systole/crm';
import { epoch } from '@systole/kernel';
import { type ClusterNode, fenceDevices, fencerNodes } from '@systole/node';
import { withoutDelay } from '@systole/stonith';
import { firstAttempts, levelsFor, totalDelays } from '@systole/stonith/devices';
import type { StatusSources } from './status-sources.ts';

/** Adds the time at which a pending operation's delay ends, if all suitable devices have a delay that is still running. */
export function fencingRow(
  row: FencingRow,
  cib: Cib,
  { node, wall, timeZone }: Pick<StatusSources, 'node' | 'wall' | 'timeZone'>,
): FencingRow {
  if (row.state !== 'pending' || row.action === 'on' || row.reason === withoutDelay) return row;
  const time = { at: epoch(wall()), timeZone };
  const levels = levelsFor(row.target, cib.configuration.fencingLevels, fencerNodes(cib, time));
  const attempts = firstAttempts(row.target, fenceDevices(cib, node.self, time).devices, levels);
  const delayMs = totalDelays(row.target, attempts).baseMs;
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
