/** Inputs and effects of the transition engine. */
import type { StartTimer, StopTimer, TimerExpired } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';

/** What comes after an aborted transition. Of several aborts the strongest counts: `shutdown`, then `stop`. */
export type AfterAbort = 'restart' | 'stop' | 'shutdown';

export type TransitionInput =
  /** Begins a transition. The previous one must have ended or been aborted. */
  | { readonly type: 'start'; readonly transitionId: string; readonly transition: Transition }
  /** What became of an action that was asked for. Late answers of earlier transitions are ignored. */
  | {
      readonly type: 'actionEnded';
      readonly transitionId: string;
      /** Its index in the transition's actions. */
      readonly action: number;
      readonly outcome: 'done' | 'failed' | 'timedOut';
      readonly exitCode?: number;
    }
  /**
   * An event that the current transition did not foresee. From now on it begins only notifications with at least `priority`.
   * Its operations in flight continue, and the next transition may start meanwhile.
   */
  | { readonly type: 'abort'; readonly reason: string; readonly priority: number; readonly then: AfterAbort }
  /** It is not known yet whether news aborts: until `goOn` or `abort` only what an abort would let begin does. */
  | { readonly type: 'hold' }
  | { readonly type: 'goOn' }
  | TimerExpired;

export type TransitionEffect =
  | {
      readonly type: 'runAction';
      readonly transitionId: string;
      readonly index: number;
      readonly action: TransitionAction;
    }
  | StartTimer
  | StopTimer
  /** The current transition was aborted and still has operations in flight. `transitionEnded` follows their results. */
  | {
      readonly type: 'transitionAborted';
      readonly transitionId: string;
      readonly reason: string;
      readonly failed: number;
    }
  /** No result arrived within the timeout of the action plus `cluster-delay`. The action counts as failed. */
  | { readonly type: 'actionOverdue'; readonly transitionId: string; readonly index: number }
  /** An action of a transition that had already been aborted has failed. */
  | { readonly type: 'lateFailure'; readonly reason: string }
  | TransitionEnded;

export interface TransitionEnded {
  readonly type: 'transitionEnded';
  readonly transitionId: string;
  readonly outcome:
    /** Every action was done. */
    | 'complete'
    /** It was cut short, or an action failed: the present status needs a new transition. */
    | 'aborted'
    /** As aborted, but no new transition is wanted now. */
    | 'stopped'
    /** Nothing could go on though nothing had failed: the graph has a loop, which the policy engine must not make. */
    | 'failed';
  readonly then: AfterAbort;
  /** Why it ended early; absent when complete. */
  readonly reason?: string;
  readonly done: number;
  readonly failed: number;
  /** Actions that were never begun. */
  readonly skipped: number;
}
