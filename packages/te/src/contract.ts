/** Inputs and effects of the transition engine. */
import type { StartTimer, StopTimer, TimerExpired } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';

export type TransitionInput =
  /** Starts a transition. The previous one must have ended or been aborted. */
  | {
      readonly type: 'start';
      readonly transitionId: string;
      readonly transition: Transition;
      readonly nameOf?: (resource: string) => string;
    }
  /** The result of a requested action. Results for transitions that have ended are ignored. */
  | {
      readonly type: 'actionEnded';
      readonly transitionId: string;
      /** The action's index in the transition. */
      readonly action: number;
      readonly outcome: 'done' | 'failed' | 'timedOut';
      readonly exitCode?: number;
    }
  /**
   * An event that the current transition did not anticipate. From now on it starts only the notifications about
   * what has already happened. Its operations in flight continue, and the next transition may start meanwhile.
   */
  | { readonly type: 'abort'; readonly reason: string }
  /**
   * Pauses the transition until `resume` or `abort`, while the caller decides whether an event invalidates it. Only
   * actions that would survive an abort, and those in `except`, start meanwhile.
   */
  | { readonly type: 'hold'; readonly except?: readonly TransitionAction[] }
  | { readonly type: 'resume' }
  | TimerExpired;

export type TransitionEffect =
  | {
      readonly type: 'runAction';
      readonly transitionId: string;
      readonly index: number;
      readonly action: TransitionAction;
    }
  /** The timer of an action runs from its start until its result. */
  | ((StartTimer | StopTimer) & { readonly transitionId: string; readonly index: number })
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
    /** Every action was executed. */
    | 'complete'
    /** The transition was aborted or an action failed, so a new one must be planned. */
    | 'aborted'
    /** No action failed but none could start: the graph has a cycle, which is a bug in the policy engine. */
    | 'failed';
  /** Why the transition was aborted or failed, if it was. */
  readonly reason?: string;
  readonly done: number;
  readonly failed: number;
  /** The number of actions that were never started. */
  readonly skipped: number;
}
