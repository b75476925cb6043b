/**
 * Drives the state machine in `controller.machine.ts`: feeds it events, and executes its actions through
 * `dc-transitions.ts`, `planning-readiness.ts` and the CIB agreement.
 */
import type { Unmanaged } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { elapsed, type Instant, later, start, stateName, step, unreachable } from '@systole/kernel';
import { membershipCause } from './transition-history.ts';
import type { CrmInput, CrmOptions } from '../contract/contract.ts';
import { type CibChange, starvedRuns, type Verdict } from './concurrent-changes.ts';
import { type ControllerEvent, controllerMachine } from './controller.machine.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { DcTransitions } from './dc-transitions.ts';
import { TransitionDelay } from './transition-delay.ts';
import { listedMax, noWaitingActions, waitingActions } from './waiting-actions.ts';
import { exclusivityBarrier, type PlanningReadiness } from './planning-readiness.ts';
import { report } from '../contract/reports.ts';
import type { FencingGrace } from '../member/fencing-grace.ts';
import type { LocalQuorum } from '../member/local-quorum.ts';
import type { View } from '../replication/view.ts';
import { isRecorded, nothingUnmanaged } from '../status/ended-maintenance.ts';
import type { Position, RemainingWork, Waiting, WaitingAction, WaitingActions } from '../contract/messages.ts';

/** Retry delay after a policy engine failure, if nothing changes sooner. Its thread may have been restarted by then. */
const planRetryMs = 10_000;
const timerMaxMs = 2 ** 31 - 1;
const readinessTimer = 'crm.readiness';
const recheckTimer = 'crm.recheck';
const replanTimer = 'crm.replan';
const progressTimer = 'crm.progress';
/** How often a busy DC reports what its actions wait for, and checks whether its transition has stalled. */
const progressIntervalMs = 1000;
/**
 * Results may arrive by the thousand, so after each plan the DC waits this multiple of the planning time before
 * replanning for them.
 */
const replanPauseFactor = 4;

export interface DcLoopParts {
  readonly options: CrmOptions;
  readonly dc: DcTransitions;
  readonly readiness: PlanningReadiness;
  readonly quorum: LocalQuorum;
  readonly grace: FencingGrace;
  readonly view: () => View | undefined;
  readonly context: CrmContext;
  /** The position of the last delivered message. */
  readonly position: () => Position;
  readonly isUnchangedSince: (position: Position) => boolean;
  readonly compareCibs: () => void;
}

export interface PlanningWait {
  readonly reason: string;
  readonly until: Instant;
}

export class DcLoop {
  readonly #parts: DcLoopParts;
  readonly #delay: TransitionDelay;
  #waiting: PlanningWait | undefined;
  /** A barrier is in force, and the DC plans only for the stateless resources. */
  #isLimited = false;
  /** The actions of the last plan, while `transition-delay` postpones them. A discarded plan that will be made again has none. */
  #delayed: { readonly actions: readonly TransitionAction[]; readonly until: Instant } | undefined;
  /** The DC's last report, which every member keeps. */
  #waitingActions = noWaitingActions;
  #remaining: RemainingWork | undefined;
  #requestedAt: Instant | undefined;
  /** The earliest time to plan again because operations have finished. */
  #replanAt: Instant | undefined;
  #isReplanTimerRunning = false;
  #isProgressTimerRunning = false;
  /** The transition and its progress at the last expiry of the progress timer. */
  #lastProgress = '';
  #machine: ReturnType<typeof start<typeof controllerMachine>>['snapshot'];

  constructor(parts: DcLoopParts) {
    this.#parts = parts;
    this.#delay = new TransitionDelay(parts.context, parts.options.wallClock);
    this.#machine = start(controllerMachine, { self: parts.options.self }).snapshot;
  }

  get state(): string {
    return stateName(this.#machine);
  }

  /** Why the DC is not planning yet, and the latest time at which it will. */
  get waiting(): PlanningWait | undefined {
    if (this.state === 'dc.integrating' || (this.#isLimited && this.#machine.matches('dc'))) return this.#waiting;
    const { quorum, context } = this.#parts;
    if (this.state !== 'following' || quorum.state !== 'held') return undefined;
    // The wait without fencing can last minutes. Every member has the facts to calculate it.
    const barrier = exclusivityBarrier({ cib: context.cib(), exclusiveAt: quorum.exclusiveAt, now: context.now });
    return barrier && { reason: barrier.reason, until: later(context.now, barrier.delayMs) };
  }

  get waitingActions(): WaitingActions {
    return this.#waitingActions;
  }

  get remainingActions(): readonly WaitingAction[] | undefined {
    const remaining = this.#remaining;
    return remaining !== undefined && this.#parts.isUnchangedSince(remaining.asOf)
      ? [...remaining.running, ...this.#waitingActions.actions]
      : undefined;
  }

  /** Stores the DC's report of waiting actions. Called without a report when the cluster becomes idle. */
  waitingDelivered(from: string, { actions, unlisted, remaining }: Omit<Waiting, 'type'> = noWaitingActions): void {
    if (from !== this.dcName) return;
    this.#waitingActions = { actions, unlisted };
    this.#remaining = remaining;
  }

  get dcName(): string | undefined {
    return this.#machine.context.dc;
  }

  /** Handles a status change, which may invalidate the current plan. */
  statusChanged(reason: string): void {
    this.#delay.noteEvent();
    this.#replan(reason);
  }

  #replan(reason: string, change: CibChange = { kind: 'status' }): void {
    this.#parts.dc.changes.note(change);
    if (this.state !== 'following') this.#parts.dc.noteCause(reason);
    if (this.#machine.matches('dc')) this.take({ type: 'statusChanged', reason }); // only the DC plans
  }

  /**
   * Handles a change to the configuration or an attribute. A running transition continues if it would have been planned
   * the same.
   */
  settingsChanged(reason: string, change: CibChange): void {
    const { dc } = this.#parts;
    this.#delay.noteEvent();
    if (this.state !== 'dc.executing') return this.#replan(reason, change);
    dc.changes.note(change);
    this.replanAfterTransition(reason);
    dc.reconsider(reason);
  }

  /** Lets the current transition continue, and plans again when it ends. */
  replanAfterTransition(reason: string): void {
    this.#parts.dc.noteCause(reason);
    // In any other state the action belonged to an aborted transition, and a plan may have been requested before its result.
    if (this.state === 'dc.executing') this.take({ type: 'outdated' });
    else this.#replan(reason);
  }

  take(event: ControllerEvent): void {
    const { dc, context, compareCibs } = this.#parts;
    const { snapshot, effects } = step(controllerMachine, this.#machine, event);
    const before = stateName(this.#machine);
    this.#machine = snapshot;
    const after = stateName(snapshot);
    if (before !== after) {
      const text = `${before} → ${after} on ${event.type}`;
      context.emit(report('debug', 'controller.state', text, { from: before, to: after, on: event.type }));
      if (after === 'following') dc.forgetCause();
      if (after === 'pending') this.#waitingActions = noWaitingActions;
    }
    for (const { type, params } of effects) {
      switch (type) {
        case 'compareCibs':
          compareCibs();
          break;
        case 'lead':
          dc.lead();
          break;
        case 'stepDown':
          dc.abort(membershipCause);
          break;
        case 'checkReadiness':
          this.checkReadiness();
          break;
        case 'schedule':
          this.#requestedAt = context.now;
          this.#delayed = undefined;
          dc.schedule(this.#isLimited);
          break;
        case 'discardSchedule':
          dc.discardSchedule();
          break;
        case 'carryOut':
          this.#startProgressTimer();
          dc.carryOut();
          break;
        case 'abortTransition':
          dc.abort(String(params['reason']));
          break;
        case 'settle':
          this.#settle();
          break;
        case 'wait':
          this.#startProgressTimer();
          this.#becomeIdle();
          break;
        case 'scheduleRecheck':
          context.emit({ type: 'startTimer', id: recheckTimer, delayMs: planRetryMs });
          break;
      }
    }
  }

  /** Sends `fit` to the machine if nothing blocks planning. Otherwise a timer or a later input repeats the check. */
  checkReadiness(): void {
    if (this.state !== 'dc.integrating') {
      if (this.#isLimited && this.#machine.matches('dc')) this.#replan(membershipCause);
      return;
    }
    const { dc, readiness, quorum, view, context } = this.#parts;
    this.#waiting = undefined;
    const barrier = readiness.barrier({
      cib: context.cib(),
      view: view(),
      quorum: quorum.state,
      isSuperseded: quorum.isSuperseded,
      firstQuorateAt: quorum.firstHeldAt,
      exclusiveAt: quorum.exclusiveAt,
      quorumWait: this.#parts.grace.quorumWait(),
      backoffLeftMs: dc.backoff.leftMs(context.now),
      now: context.now,
    });
    this.#isLimited = barrier.exemptsStateless === true;
    switch (barrier.type) {
      case 'clear':
        context.emit({ type: 'stopTimer', id: readinessTimer, awaits: { type: 'readiness' } });
        this.take({ type: 'fit' });
        break;
      case 'wait':
        context.emit({
          type: 'startTimer',
          id: readinessTimer,
          delayMs: barrier.delayMs,
          awaits: { type: 'readiness' },
        });
        this.#waiting = { reason: barrier.reason, until: later(context.now, barrier.delayMs) };
        break;
      case 'announced':
        if (barrier.ask !== undefined) context.post(barrier.ask);
        break;
      default:
        unreachable(barrier);
    }
    if (barrier.exemptsStateless === true) this.take({ type: 'fit' });
  }

  scheduled({ scheduleId, outcome }: Extract<CrmInput, { type: 'scheduled' }>): void {
    const { dc, context } = this.#parts;
    if (dc.takeReconsidered(scheduleId, outcome.type === 'failed' ? undefined : outcome.transition)) return;
    if (outcome.type === 'failed') {
      const text = `no transition was planned because the policy engine failed: ${outcome.message}`;
      const isAwaited = dc.takePlan(scheduleId, emptyTransition) !== undefined;
      const kept = isAwaited ? dc.keepFailure() : undefined;
      context.emit(report('error', 'schedule.failed', text, kept === undefined ? {} : { transition: kept }));
      if (isAwaited) this.take({ type: 'planFailed' });
      return;
    }
    const plan = dc.takePlan(scheduleId, outcome.transition);
    if (plan === undefined) return;
    dc.hasPlanned();
    this.#replanAt = later(context.now, replanPauseFactor * elapsed(this.#requestedAt ?? context.now, context.now));
    if (!this.#machine.matches({ dc: 'scheduling' })) return;
    const verdict = dc.changes.runEnded();
    const { unmanaged = nothingUnmanaged } = outcome.transition;
    if (!isRecorded(context.cib(), unmanaged)) return this.#recordUnmanaged(unmanaged, verdict);
    if (!verdict.isCurrent) return this.#useStalePlan(plan, verdict);
    if (!this.#isLimited) dc.pending.endNeedlessWaits(outcome.transition);
    const until = this.#delay.delayOf(plan);
    this.#delayed = until === undefined ? undefined : { actions: plan.actions, until };
    const isExecuted = until === undefined && plan.actions.length > 0;
    const next = isExecuted ? 'executing' : dc.isWaiting || until !== undefined ? 'waiting' : 'idle';
    this.take({ type: 'scheduled', next });
    if (dc.needsFollowUp && this.state === 'dc.executing') this.take({ type: 'outdated' });
  }

  /** Discards the plan, which may rely on outdated probes. The delivery of the message triggers the next one. */
  #recordUnmanaged(unmanaged: Unmanaged, { isCurrent }: Verdict): void {
    const { context } = this.#parts;
    context.post({ type: 'unmanaged', ...unmanaged });
    if (!isCurrent) return this.take({ type: 'staleDiscarded' });
    this.#delayed = { actions: [], until: later(context.now, planRetryMs) };
    this.take({ type: 'scheduled', next: 'waiting' });
  }

  unmanagedRecorded(): void {
    this.#replan('maintenance began or ended');
  }

  /** Uses as much of the plan as the verdict allows, and asks the policy engine about the changes that it missed. */
  #useStalePlan(plan: Transition, { usable, volatile, isStarved }: Verdict): void {
    const { context, dc } = this.#parts;
    if (isStarved === true) {
      const text = `recovery is delayed: the cluster state changed during each of the last ${starvedRuns} policy engine runs`;
      context.emit(report('warn', 'schedule.outdated', text));
    }
    const reason = 'a change during planning';
    if (usable === 'all' && this.#delay.delayOf(plan) === undefined && plan.actions.length > 0) {
      this.take({ type: 'staleAccepted' });
      dc.reconsider(reason);
    } else if (usable === 'fencing' && dc.keepOnlyFencing()) {
      this.take({ type: 'staleAccepted' });
      dc.abort(reason);
    } else {
      if (volatile !== undefined && plan.actions.length === 0 && !dc.isWaiting) this.#settle({ volatile });
      this.take({ type: 'staleDiscarded' });
    }
  }

  /**
   * Called after each step. Handles the end of the current transition, and of operations that were in flight when it
   * was planned.
   */
  takeTransitionEnd(): void {
    const { dc } = this.#parts;
    do {
      const failure = dc.takeLateFailure();
      const givenUp = dc.takeAlsoGivenUp();
      if (givenUp !== undefined && this.state === 'dc.waiting') {
        // A new plan would request both fencings again immediately, and fail in the same way.
        dc.pending.disregardFencing(givenUp);
        this.take({ type: 'transitionEnded', isDone: true, isWaiting: dc.isWaiting });
      } else if (failure !== undefined) this.#replan(failure);
      for (let end = dc.takeEnd(); end !== undefined; end = dc.takeEnd()) {
        this.take({ type: 'transitionEnded', isDone: end.isDone, isWaiting: end.isDone && dc.isWaiting });
        if (this.state === 'dc.integrating') this.checkReadiness();
      }
    } while (this.#followResults());
  }

  /** Replans if operations have finished that actions may be waiting for. Returns true if it did. */
  #followResults(): boolean {
    const { dc, context } = this.#parts;
    const { state } = this;
    if (this.#isReplanTimerRunning || (state !== 'dc.executing' && state !== 'dc.waiting')) return false;
    const finished = dc.pending.finished();
    if (finished === undefined) return false;
    // Notifications leave no record, so aborting between them and their action would repeat them.
    if (state === 'dc.executing' && (!finished.isUrgent || dc.isExecuting(isNotification))) return false;
    const delayMs = elapsed(context.now, this.#replanAt ?? context.now);
    if (delayMs > 0 && dc.pending.inFlight().length > 0) {
      this.#isReplanTimerRunning = true;
      context.emit({ type: 'startTimer', id: replanTimer, delayMs });
      return false;
    }
    dc.backoff.noteContinuation();
    this.#replan(finished.reason);
    return true;
  }

  /** Returns true if the timer belongs to the DC loop. */
  timerExpired(id: string): boolean {
    if (id === readinessTimer) this.checkReadiness();
    else if (id === replanTimer) this.#isReplanTimerRunning = false;
    else if (id === progressTimer) this.#checkProgress();
    else if (id === recheckTimer) {
      this.#parts.dc.noteCause('a scheduled recheck');
      this.take({ type: 'recheck' });
    } else return false;
    return true;
  }

  #startProgressTimer(): void {
    if (this.#isProgressTimerRunning) return;
    this.#isProgressTimerRunning = true;
    this.#parts.context.emit({ type: 'startTimer', id: progressTimer, delayMs: progressIntervalMs });
  }

  #checkProgress(): void {
    this.#isProgressTimerRunning = false;
    if (!this.#machine.matches('dc') || this.state === 'dc.idle') return;
    this.#startProgressTimer();
    this.#reportProgress();
    this.#replanIfStalled();
  }

  #reportProgress(): void {
    const { dc, context, position } = this.#parts;
    const waiting = waitingActions({
      held: dc.pending.held,
      blocked: dc.blocked,
      delayed: this.#delayed?.actions ?? [],
      watches: dc.watches,
    });
    const running = waiting.unlisted === 0 ? this.#lastOperations() : undefined;
    const reported = this.remainingActions && this.#remaining?.running;
    if (JSON.stringify([waiting, running]) === JSON.stringify([this.#waitingActions, reported])) return;
    context.post({ type: 'waiting', ...waiting, ...(running && { remaining: { asOf: position(), running } }) });
  }

  /** The operations in flight, if the current plan is up to date and so contains everything that follows them. */
  #lastOperations(): RemainingWork['running'] | undefined {
    const { dc, grace } = this.#parts;
    const hasPlan = this.state === 'dc.waiting' || (this.state === 'dc.executing' && !this.#machine.context.isStale);
    if (!hasPlan || this.#isLimited || dc.pending.finished() !== undefined || grace.forPlanning().length > 0)
      return undefined;
    const running = dc.pending
      .inFlight()
      .map(({ operation, resource = '', node }) => ({ operation, ...(resource !== '' && { resource }), node }));
    return running.length > 0 && running.length <= listedMax ? running : undefined;
  }

  /** Work that was deferred until after the transition must not wait for a long operation in it. */
  #replanIfStalled(): void {
    const { dc } = this.#parts;
    const progress = JSON.stringify(dc.progress ?? null);
    const isStalled = this.state === 'dc.executing' && progress === this.#lastProgress;
    this.#lastProgress = progress;
    if (!isStalled || dc.isExecuting((action) => action.kind === 'fence' || isNotification(action))) return;
    if (!this.#machine.context.isStale && !dc.isRecheckDue && dc.pending.finished() === undefined) return;
    dc.backoff.noteContinuation();
    this.#replan('further work is due while a long operation is in flight');
  }

  /** Schedules the next plan while nothing is being executed. */
  #becomeIdle(): void {
    const { dc, context } = this.#parts;
    const delayedMs = this.#delayed === undefined ? timerMaxMs : elapsed(context.now, this.#delayed.until);
    const delayMs = Math.min(dc.rest(this.#delayed !== undefined), delayedMs, timerMaxMs);
    context.emit({ type: 'startTimer', id: recheckTimer, delayMs });
  }

  #settle(exceptions: Pick<Verdict, 'volatile'> = {}): void {
    const { dc, context, position } = this.#parts;
    this.#becomeIdle();
    if (this.#isLimited || this.#parts.grace.forPlanning().length > 0) {
      // The cluster is not idle yet: the end of the barrier or grace period triggers a new plan.
      if (this.#waitingActions.actions.length > 0) context.post({ type: 'waiting', ...noWaitingActions });
      return;
    }
    const last = dc.records.at(-1)?.id;
    context.post({
      type: 'settled',
      asOf: position(),
      ...exceptions,
      ...(last === undefined ? {} : { transitionId: last }),
    });
  }
}

const isNotification = ({ operation }: TransitionAction): boolean => operation === 'notify';

const emptyTransition = {
  settings: {
    clusterDelayMs: 60_000,
    fencingTimeoutMs: 60_000,
    batchLimit: 0,
    migrationLimit: -1,
    failedStopOffset: 0,
    failedStartOffset: 0,
  },
  actions: [],
  orderings: [],
} as const;
