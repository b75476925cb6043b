/**
 * Executes transitions. An action starts when all its predecessors are done, and pseudo-actions complete immediately.
 * The first failure, or any unanticipated event, aborts the transition. A transition is never repaired; a new one is
 * planned instead.
 *
 * Only one transition is current. An aborted one remains until its operations in flight have finished and their
 * notifications are sent, but it does not delay the next. The caller must leave conflicting actions out of that next
 * transition.
 */
import { type Instant, invariant, type Subsystem, unreachable } from '@systole/kernel';
import type { TransitionAction } from '@systole/pe';
import type { TransitionEffect, TransitionEnded, TransitionInput } from './contract.ts';
import { Load } from './load.ts';
import { Progress } from './progress.ts';

/**
 * The highest action priority. Pseudo-actions such as "clone promoted" have it, as do the notifications after them. A
 * promoted agent that updates the configuration aborts the transition, and the other instances must still be notified
 * of the promotion.
 */
const highestPriority = 1_000_000;

/** The timeout for actions that specify none. The executor's default is shorter, so it answers first. */
const timeoutDefaultMs = 60_000;

interface Execution {
  readonly id: string;
  readonly progress: Progress;
  /** How the reason for an abort names a resource. */
  readonly nameOf: (resource: string) => string;
  /** The reason for the first abort. */
  abortReason?: string;
  isHeld: boolean;
  /** The actions that may start although the transition is on hold. */
  exempt?: ReadonlySet<TransitionAction>;
}

/** An action that has not started. If `blocker` is absent, it is waiting for a concurrency limit. */
export interface BlockedAction {
  readonly action: TransitionAction;
  readonly blocker?: TransitionAction;
}

export class TransitionEngine implements Subsystem<TransitionInput, TransitionEffect> {
  readonly #load = new Load();
  /** The current transition and the aborted ones that have not ended, oldest first. */
  readonly #executions = new Map<string, Execution>();
  #current: Execution | undefined;

  /** The transition that is being executed and has not been aborted. */
  get current(): { readonly id: string; readonly counts: Progress['counts'] } | undefined {
    return this.#current === undefined ? undefined : { id: this.#current.id, counts: this.#current.progress.counts };
  }

  /** The actions of the current transition whose predecessors are done, but that have not started. */
  ready(): readonly TransitionAction[] {
    return this.#current?.progress.ready() ?? [];
  }

  /** The actions of the current transition that have not started. */
  blocked(): readonly BlockedAction[] {
    if (this.#current === undefined) return [];
    const { progress } = this.#current;
    const { actions } = progress.transition;
    return [...progress.blockers()].flatMap(([index, first]) => {
      const [action, blocker] = [actions[index], actions[first ?? -1]];
      return action === undefined ? [] : [{ action, ...(blocker === undefined ? {} : { blocker }) }];
    });
  }

  step(input: TransitionInput, _now: Instant): readonly TransitionEffect[] {
    const effects: TransitionEffect[] = [];
    switch (input.type) {
      case 'start':
        invariant(this.#current === undefined, 'one current transition at a time');
        this.#current = {
          id: input.transitionId,
          progress: new Progress(input.transition, this.#load),
          nameOf: input.nameOf ?? String,
          isHeld: false,
        };
        this.#executions.set(input.transitionId, this.#current);
        break;
      case 'actionEnded':
        this.#actionEnded(input, effects);
        break;
      case 'abort':
        if (this.#current !== undefined) this.#abort(this.#current, input.reason);
        break;
      case 'hold':
      case 'resume':
        if (this.#current === undefined) break;
        this.#current.isHeld = input.type === 'hold';
        this.#current.exempt = new Set(input.type === 'hold' ? input.except : []);
        break;
      case 'timerExpired':
        this.#timerExpired(input.id, effects);
        break;
      default:
        return unreachable(input);
    }
    for (const execution of this.#executions.values()) this.#advance(execution, effects);
    return effects;
  }

  #actionEnded(input: Extract<TransitionInput, { type: 'actionEnded' }>, effects: TransitionEffect[]): void {
    const execution = this.#executions.get(input.transitionId);
    if (execution?.progress.isRunning(input.action) !== true) return; // a late or duplicate result
    const { progress } = execution;
    const action = progress.transition.actions[input.action];
    invariant(action !== undefined, 'a running action belongs to the transition');
    effects.push({
      type: 'stopTimer',
      id: timerOf(execution, input.action),
      transitionId: execution.id,
      index: input.action,
    });
    if (input.outcome === 'done' || action.canFail === true) {
      progress.done(input.action);
      return;
    }
    const what = input.outcome === 'timedOut' ? 'timed out' : failure(input.exitCode);
    this.#fail(execution, input.action, `${describe(action, execution.nameOf)} ${what}`, effects);
  }

  #timerExpired(id: string, effects: TransitionEffect[]): void {
    for (const execution of this.#executions.values()) {
      const { progress } = execution;
      const index = progress.running().find((candidate) => timerOf(execution, candidate) === id);
      const action = progress.transition.actions[index ?? -1];
      if (index === undefined || action === undefined) continue;
      effects.push({ type: 'actionOverdue', transitionId: execution.id, index });
      this.#fail(
        execution,
        index,
        `timed out waiting for the result of ${describe(action, execution.nameOf)}`,
        effects,
      );
    }
  }

  /** A failure in an aborted transition also aborts the current one, which was planned without knowing of it. */
  #fail(execution: Execution, index: number, reason: string, effects: TransitionEffect[]): void {
    execution.progress.failed(index);
    this.#abort(this.#current ?? execution, reason);
    if (execution !== this.#current) effects.push({ type: 'lateFailure', reason });
  }

  #abort(execution: Execution, reason: string): void {
    execution.isHeld = false;
    execution.abortReason ??= reason;
  }

  /** Starts every action that is ready, and ends the transition when nothing is running and nothing more can start. */
  #advance(execution: Execution, effects: TransitionEffect[]): void {
    const { id, progress, abortReason, isHeld, exempt } = execution;
    const isAllowed = (action: TransitionAction): boolean =>
      survivesAbort(action) || (isHeld ? exempt?.has(action) === true : abortReason === undefined);
    for (let index = progress.begin(isAllowed); index !== undefined; index = progress.begin(isAllowed)) {
      const action = progress.transition.actions[index];
      invariant(action !== undefined, 'a started action belongs to the transition');
      if (action.kind === 'pseudo') {
        progress.done(index);
      } else {
        const delayMs = answerTimeoutMs(execution, action);
        effects.push({ type: 'startTimer', id: timerOf(execution, index), delayMs, transitionId: id, index });
        effects.push({ type: 'runAction', transitionId: id, index, action });
      }
    }
    const { running, waiting, failed } = progress.counts;
    // An action may be ready and wait for a limit that the operations of another transition have used up.
    const hasEnded = running === 0 && !(isHeld && waiting > 0) && !(this.#load.isBusy && progress.hasReady(isAllowed));
    if (hasEnded) {
      this.#executions.delete(id);
      effects.push(ended(execution));
    }
    if (execution !== this.#current || (!hasEnded && abortReason === undefined)) return;
    this.#current = undefined;
    if (!hasEnded && abortReason !== undefined)
      effects.push({ type: 'transitionAborted', transitionId: id, reason: abortReason, failed });
  }
}

/**
 * Only notifications survive an abort, because the next transition is planned without knowing what the aborted one will
 * still start.
 */
const survivesAbort = ({ kind, operation, priority = 0 }: TransitionAction): boolean =>
  priority >= highestPriority && (kind === 'pseudo' || operation === 'notify');

function ended({ id, progress, abortReason }: Execution): TransitionEnded {
  const { done, failed, waiting } = progress.counts;
  const base = { type: 'transitionEnded', transitionId: id, done, failed, skipped: waiting } as const;
  if (abortReason !== undefined)
    return { ...base, outcome: waiting === 0 && failed === 0 ? 'complete' : 'aborted', reason: abortReason };
  if (waiting === 0) return { ...base, outcome: 'complete' };
  return { ...base, outcome: 'failed', reason: `${waiting} actions are blocked by a dependency cycle` };
}

const timerOf = (execution: Execution, index: number): string => `te.${execution.id}.${index}`;

/** How long to wait for a result: the action's own timeout, plus `cluster-delay` for the round trip. */
function answerTimeoutMs(execution: Execution, action: TransitionAction): number {
  const { clusterDelayMs, fencingTimeoutMs } = execution.progress.transition.settings;
  const own = action.timeoutMs ?? timeoutDefaultMs;
  const startDelay = Number(action.meta['start_delay'] ?? 0);
  return (
    clusterDelayMs +
    (action.kind === 'fence' ? Math.max(own, fencingTimeoutMs) : own + (Number.isFinite(startDelay) ? startDelay : 0))
  );
}

const describe = (action: TransitionAction, nameOf: Execution['nameOf']): string =>
  action.kind === 'fence'
    ? `fencing of ${action.node ?? '?'} (${action.operation})`
    : `${action.operation} of ${nameOf(action.instance ?? action.resource ?? action.key)} on ${action.node ?? '?'}`;

/** Exit code 0 also ends a transition, for example when a probe finds a resource that was assumed to be stopped. */
function failure(exitCode: number | undefined): string {
  if (exitCode === undefined) return 'failed';
  return exitCode === 0 ? 'returned the unexpected exit code 0' : `failed with exit code ${exitCode}`;
}
