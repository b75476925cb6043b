/** Messages between the daemon and `answers-process`. */
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Question, QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { MergedHistory, TimelineQuestion } from '@systole/diagnostics/questions/answer-timeline-question';
import type { EventRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { PlanningJob } from '@systole/compat/call/planning';
import type { Part } from '@systole/node';
import type { PlanningStep } from './planning-sessions.ts';
import type { Trial } from './request-trial.ts';

/** The members' histories, still compressed. */
export interface PackedHistory {
  readonly parts: readonly Part[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
}

/** The current state that complements the history. */
export interface HistoryContext extends Pick<MergedHistory, 'now' | 'services'> {
  readonly self: string;
  /** This node's events since the members were queried. */
  readonly newer: readonly EventRow[];
}

/** If the CIB or the history is omitted, the process uses the last one that it received. */
export type QuestionMessage = { readonly id: number } & (
  | { readonly question: Question; readonly present: Present; readonly cib?: Cib }
  | { readonly trial: Trial; readonly cib?: Cib }
  | { readonly planning: PlanningStep; readonly cib?: Cib }
  | { readonly job: PlanningJob }
  | ({ readonly timeline: TimelineQuestion; readonly history?: PackedHistory } & HistoryContext)
);

export interface AnswerMessage {
  readonly id: number;
  readonly outcome: QuestionOutcome;
}
