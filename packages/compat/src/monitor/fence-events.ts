/** The fencing history in the formats of `crm_mon` and `stonith_admin`. */
import type { FencingRow } from '@systole/api';
import type { XmlOutput } from '@systole/cib';
import { dateWithOffset } from '../call/dates.ts';
import { element } from '../call/result-xml.ts';
import { optional } from './list.ts';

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

const delegateOf = (row: FencingRow): string | undefined => (row.state === 'pending' ? undefined : row.originator);

const failureOf = (row: FencingRow): string | undefined =>
  eventStatus(row) === 'failed' ? (row.outcome ?? row.reason) : undefined;

export function eventText(row: FencingRow, { timeZone, isDetailed, isFullHistory }: EventStyle): string {
  const word = row.state === 'ok' ? 'successful' : eventStatus(row);
  const delegate = delegateOf(row);
  const subject = `${actionNames[row.action] ?? row.action} of ${row.target}`;
  const result = word + optional` (${failureOf(row)})`;
  const time = completedAt(row, timeZone);
  // `last` marks an event that stands for all earlier ones of its kind.
  const qualifier = isFullHistory || row.state === 'pending' ? '' : 'last ';
  const timeField = isFullHistory ? 'completed' : `last-${word}`;
  const parts = isDetailed
    ? [
        ` ${result}: `,
        optional`delegate=${delegate}, `,
        `client=${row.client}, origin=${row.originator}`,
        optional`, ${timeField}='${time}'`,
      ]
    : [optional` by ${delegate}`, ` for ${row.client}@${row.originator} `, qualifier, result, optional` at ${time}`];
  return subject + parts.join('');
}

export function eventElement(row: FencingRow, timeZone: string): XmlOutput {
  const status = eventStatus(row);
  return element('fence_event', {
    action: row.action,
    target: row.target,
    client: row.client,
    origin: row.originator,
    status,
    'exit-reason': failureOf(row),
    // ocf:pacemaker:controld searches for this word.
    'extended-status': status === 'pending' ? 'pending' : undefined,
    delegate: delegateOf(row),
    completed: completedAt(row, timeZone),
  });
}
