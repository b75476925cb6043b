/** What happened, for pages: asked of a process of its own, since all nodes together remember much. */
import type { Availabilities, EventRow, Failovers, Timeline, TimelineRow } from '@systole/api';
import { measure } from '../history/availability.ts';
import { failoversIn } from '../history/failovers.ts';
import { concerns } from '../history/timeline.ts';

/** All times are in milliseconds since 1970. */
export type StoryQuestion =
  | {
      readonly type: 'timeline';
      readonly levels: readonly EventRow['level'][];
      readonly about?: string;
      readonly before?: number;
      readonly limit: number;
    }
  | { readonly type: 'failovers'; readonly since: number }
  | { readonly type: 'availability'; readonly since?: number; readonly until?: number };

export interface Story {
  /** Oldest first. */
  readonly rows: readonly TimelineRow[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
  /** Ids of all resources. */
  readonly resources: readonly string[];
  readonly now: number;
}

interface StoryAnswers {
  readonly timeline: Timeline;
  readonly failovers: Failovers;
  readonly availability: Availabilities;
}

export type StoryAnswerTo<Asked extends StoryQuestion> = StoryAnswers[Asked['type']];

export function answerStory(question: StoryQuestion, story: Story): StoryAnswers[StoryQuestion['type']] {
  const { now } = story;
  const resources = story.resources.map((id) => ({ id }));
  switch (question.type) {
    case 'timeline': {
      const { rows, hasEarlier } = lastOf(story.rows, question);
      const failovers = failoversIn(story.rows, resources, now).filter(({ from, to }) =>
        rows.some(({ at }) => at >= from && at <= to),
      );
      return { rows, missing: story.missing, hasEarlier, failovers };
    }
    case 'failovers':
      return { failovers: failoversIn(story.rows, resources, now).filter(({ to }) => to >= question.since) };
    case 'availability': {
      const { type: _type, ...period } = question;
      return { resources: measure({ events: story.rows, resources, now, ...period }) };
    }
  }
}

/** Events of one instant are never parted: who asks for what was before the oldest misses none. */
function lastOf(
  all: Story['rows'],
  { levels, about, before = Infinity, limit }: Extract<StoryQuestion, { type: 'timeline' }>,
): Pick<Timeline, 'rows' | 'hasEarlier'> {
  const found = all.filter(
    (row) => row.at < before && levels.includes(row.level) && (about === undefined || concerns(row, about)),
  );
  const oldest = found.at(-limit)?.at ?? -Infinity;
  const rows = found.filter(({ at }) => at >= oldest);
  return { rows, hasEarlier: rows.length < found.length };
}
