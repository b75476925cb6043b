/**
 * Console queries about the event history. They run in a separate process, because the combined history of all nodes is
 * large.
 */
import type { Availabilities, AvailabilityRecord, EventRow, Failovers, Timeline, TimelineRow } from '@systole/api';
import { plainIds } from '@systole/cib';
import { type MeasuredService, measureServices, recordedServices } from '../history/availability.ts';
import { failoversIn } from '../history/failovers.ts';
import { nodeOutagesIn } from '../history/node-outages.ts';
import { isProtocolEvent } from '../history/protocol-events.ts';
import { concerns } from '../history/timeline.ts';

/** All times are Unix times in milliseconds. */
export type TimelineQuestion =
  | {
      readonly type: 'timeline';
      readonly levels: readonly EventRow['level'][];
      readonly about?: string;
      readonly hidesProtocol?: boolean;
      readonly before?: number;
      readonly limit: number;
    }
  | { readonly type: 'failovers'; readonly since: number }
  | { readonly type: 'availability'; readonly since?: number; readonly until?: number };

export interface MergedHistory {
  /** Oldest first. */
  readonly rows: readonly TimelineRow[];
  readonly records: readonly AvailabilityRecord[];
  /** Members that did not respond in time. */
  readonly missing: readonly string[];
  readonly services: readonly MeasuredService[];
  readonly now: number;
}

interface TimelineAnswers {
  readonly timeline: Timeline;
  readonly failovers: Failovers;
  readonly availability: Availabilities;
}

export type TimelineAnswerTo<Query extends TimelineQuestion> = TimelineAnswers[Query['type']];

export function answerTimelineQuestion(
  question: TimelineQuestion,
  history: MergedHistory,
): TimelineAnswers[TimelineQuestion['type']] {
  const { now, records, services } = history;
  switch (question.type) {
    case 'timeline': {
      const { rows, hasEarlier } = lastOf(history, question);
      const failovers = failoversIn(history.rows, services, now, records).filter(({ from, to }) =>
        rows.some(({ at }) => at >= from && at <= to),
      );
      return { rows, missing: history.missing, hasEarlier, failovers };
    }
    case 'failovers':
      return { failovers: failoversIn(history.rows, services, now, records).filter(({ to }) => to >= question.since) };
    case 'availability': {
      const { type: _type, ...period } = question;
      return {
        resources: measureServices(services, { records, events: history.rows, now, ...period }),
        nodes: nodeOutagesIn(history.rows, now),
        at: now,
      };
    }
  }
}

/**
 * Returns one page of events. Events with the same timestamp are never split across pages, so paging by `before` misses
 * none.
 */
function lastOf(
  { rows: all, services, records }: MergedHistory,
  { levels, about, before = Infinity, limit, hidesProtocol = false }: Extract<TimelineQuestion, { type: 'timeline' }>,
): Pick<Timeline, 'rows' | 'hasEarlier'> {
  const members = recordedServices(services, records).find(({ name }) => name === about)?.resources;
  const found = all.filter(
    (row) =>
      row.at < before &&
      levels.includes(row.level) &&
      !(hidesProtocol && isProtocolEvent(row)) &&
      (about === undefined || concerns(row, about, plainIds, members)),
  );
  const oldest = found.at(-limit)?.at ?? -Infinity;
  const rows = found.filter(({ at }) => at >= oldest);
  return { rows, hasEarlier: rows.length < found.length };
}
