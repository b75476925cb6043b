/** The messages between the main thread and the policy thread. */
import type { Cib } from '@systole/cib';
import type { KeepInput, ScheduleOutcome } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Predicted, Prediction } from '@systole/diagnostics/decision/prediction';
import type { Epoch } from '@systole/kernel';
import type { Delta } from './delta.ts';
import type { InputBounds } from './policy-inputs.ts';

export interface Question {
  readonly type: 'ask';
  readonly scheduleId: number;
  readonly cib: Cib;
  readonly at: Epoch;
}

/** A request as it is sent, with the CIB encoded as a delta from the previous request's. */
export interface SentQuestion extends Omit<Question, 'cib'> {
  readonly delta: Delta;
}

export interface PredictionRequest {
  readonly type: 'predict';
  readonly query: Prediction;
  readonly cib: Cib;
  readonly present: Present;
}

/** `value` is undefined if the policy engine has thrown an error. */
export interface PredictionAnswer {
  readonly type: 'predicted';
  readonly value: Predicted<Prediction> | undefined;
}

/** A message to the thread: a scheduling request, an instruction to store the last input, or a prediction. */
export type PolicyInput = SentQuestion | KeepInput | PredictionRequest;

/** The schedule id of a warm-up request, whose result is discarded. */
export const warming = -1;

export interface PolicyAnswer {
  readonly type: 'answer';
  readonly scheduleId: number;
  readonly outcome: ScheduleOutcome;
}

/** An input could not be stored. Scheduling is not affected. */
export interface InputNotStored {
  readonly type: 'notStored';
  readonly transitionId: string;
  readonly problem: string;
}

export type PolicyOutput = PolicyAnswer | InputNotStored | PredictionAnswer;

/** The thread's startup parameters. */
export interface PolicySetup {
  readonly node: string;
  readonly release: string;
  /** The time zone for dates in rules. */
  readonly timeZone: string;
  /** The directory for stored inputs. */
  readonly directory: string;
  readonly bounds: InputBounds;
}
