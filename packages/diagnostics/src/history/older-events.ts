/**
 * Recovers the fields that release 0.5.0 and earlier wrote only into an event's text. Their events remain in journals,
 * and are sent by members during a rolling upgrade. The patterns describe those releases, and must not change.
 */
import type { EventRow } from '@systole/api';

const recoveries: ReadonlyMap<string, (text: string) => EventRow['fields']> = new Map([
  ['node.lost', (text: string): EventRow['fields'] => ({ summary: text.replace(/\): .*/, ')') })],
  ['transition.started', (text) => ({ transitionNumber: /^transition (\d+)/.exec(text)?.[1] })],
  ['transition.ended', (text) => ({ reason: /^transition \d+ \S+: (.*)$/s.exec(text)?.[1] })],
]);

/** An event's fields as this release writes them. */
export const fieldsOf = ({ event, text, fields }: EventRow): EventRow['fields'] => ({
  ...recoveries.get(event)?.(text),
  ...fields,
});
