/** The fencing history in the formats of `crm_mon` and `stonith_admin`. */
import type { FencingRow } from '@systole/api';
import type { XmlOutput } from '@systole/cib';
import { dateWithOffset } from '../call/dates.ts';
import { element } from '../call/result-xml.ts';

export interface EventStyle {
  readonly timeZone: string;
  /** Use the `name=value` form. */
  readonly isDetailed: boolean;
  /** Every event is listed, not only the latest of its kind. */
  readonly isFullHistory: boolean;
}

export const eventStatus = ({ state }: FencingRow): 'success' | 'pending' | 'failed' =>
  state === 'ok' ? 'success' : state === 'pending' ? 'pending' : 'failed';

const completedAt = ({ endedAt }: FencingRow, timeZone: string): string | undefined =>
  endedAt === undefined ? undefined : dateWithOffset(Math.floor(endedAt / 1000), timeZone);

/** Keeps pending events, and the latest of the others for each target, action and outcome. `rows` are newest first. */
export function latestEvents(rows: readonly FencingRow[]): readonly FencingRow[] {
  const groups = Map.groupBy(rows, (row) =>
    row.state === 'pending' ? row.id : `${row.target} ${row.action} ${eventStatus(row)}`,
  );
  return [...groups.values()].flatMap((group) => group.slice(0, 1));
}

const actionNames: Readonly<Record<string, string>> = { on: 'unfencing', off: 'turning off' };

export function eventText(row: FencingRow, { timeZone, isDetailed, isFullHistory }: EventStyle): string { throw new Error('REWRITE'); }

export function eventElement(row: FencingRow, timeZone: string): XmlOutput {
  const status = eventStatus(row);
  return element('fence_event', {
    action: row.action,
    target: row.target,
    client: row.client,
    origin: row.originator,
    status,
    'exit-reason': status === 'failed' ? (row.outcome ?? row.reason) : undefined,
    // ocf:pacemaker:controld searches for this word.
    'extended-status': status === 'pending' ? 'pending' : undefined,
    delegate: status === 'pending' ? undefined : row.originator,
    completed: completedAt(row, timeZone),
  });
}
