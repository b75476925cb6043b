/** Between the daemon and its answering process. */
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Question, QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { Story, StoryQuestion } from '@systole/diagnostics/questions/answer-story';
import type { EventRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { Part } from '@systole/node';

/** What the members have told, as it came. */
export interface PackedStory {
  readonly parts: readonly Part[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
}

/** What is known beside it. */
export interface StoryNow extends Pick<Story, 'now' | 'resources'> {
  readonly self: string;
  /** By this node, since the members were asked. */
  readonly heard: readonly EventRow[];
}

/** The last of each that was sent counts on. */
export type QuestionMessage = { readonly id: number } & (
  | { readonly question: Question; readonly present: Present; readonly cib?: Cib }
  | ({ readonly story: StoryQuestion; readonly told?: PackedStory } & StoryNow)
);

export interface AnswerMessage {
  readonly id: number;
  readonly outcome: QuestionOutcome;
}
