/**
 * Runs the state machine of `controller.machine.ts`: gives it the events, and carries out its actions with
 * `dc-transitions.ts`, `planning-readiness.ts`, and the agreement on a CIB.
 */
import { type Instant, later, start, stateName, step, unreachable } from '@systole/kernel';
import type { CrmInput, CrmOptions } from '../context/contract.ts';
import { type ControllerEvent, controllerMachine } from './controller.machine.ts';
import type { CrmContext } from '../context/crm-context.ts';
import type { DcTransitions } from './dc-transitions.ts';
import { movingResources } from './moving-resources.ts';
import type { PlanningReadiness } from './planning-readiness.ts';
import { report } from '../context/reports.ts';
import type { FencingGrace } from '../member/fencing-grace.ts';
import type { LocalQuorum } from '../member/local-quorum.ts';
import type { View } from '../replication/view.ts';
import type { Position } from '../context/messages.ts';

/** After so long a policy engine that failed is asked again, if nothing has changed before: its thread may run again by then. */
const planRetryMs = 10_000;
const timerMaxMs = 2 ** 31 - 1;
const readinessTimer = 'crm.readiness';
const recheckTimer = 'crm.recheck';

export interface DcLoopParts {
  readonly options: CrmOptions;
  readonly dc: DcTransitions;
  readonly readiness: PlanningReadiness;
  readonly quorum: LocalQuorum;
  readonly grace: FencingGrace;
  readonly view: () => View | undefined;
  readonly context: CrmContext;
  /** Of the last message that was delivered. */
  readonly position: () => Position;
  readonly compareCibs: () => void;
}

export interface PlanningWait {
  readonly reason: string;
  readonly until: Instant;
}

export class DcLoop {
  readonly #parts: DcLoopParts;
  #waiting: PlanningWait | undefined;
  #machine: ReturnType<typeof start<typeof controllerMachine>>['snapshot'];

  constructor(parts: DcLoopParts) {
    this.#parts = parts;
    this.#machine = start(controllerMachine, { self: parts.options.self }).snapshot;
  }

  get state(): string {
    return stateName(this.#machine);
  }

  /** What keeps the DC from planning, until then at most. */
  get waiting(): PlanningWait | undefined {
    return this.state === 'dc.integrating' ? this.#waiting : undefined;
  }

  get dcName(): string | undefined {
    return this.#machine.context.dc;
  }

  /** The status is another now: what was planned may not be right any more. */
  news(reason: string): void {
    if (this.state !== 'following') this.#parts.dc.noteCause(reason);
    if (this.#machine.matches('dc')) this.take({ type: 'news', reason }); // only the DC plans
  }

  /** The configuration or an attribute is another now: a transition under way goes on if it would have been planned the same. */
  newsOfSettings(reason: string): void {
    const { dc } = this.#parts;
    if (this.state !== 'dc.executing') {
      this.news(reason);
      return;
    }
    this.planAgainAfterwards(reason);
    dc.reconsider(reason);
  }

  /** The transition under way goes on, but more may be to do after it than it knows. */
  planAgainAfterwards(reason: string): void {
    this.#parts.dc.noteCause(reason);
    this.take({ type: 'outdated' });
  }

  take(event: ControllerEvent): void {
    const { dc, context, compareCibs } = this.#parts;
    const { snapshot, effects } = step(controllerMachine, this.#machine, event);
    const before = stateName(this.#machine);
    this.#machine = snapshot;
    const after = stateName(snapshot);
    if (before !== after) {
      const text = `${before} → ${after} on ${event.type}`;
      context.emit(report('debug', 'controller.state', text, { from: before, to: after }));
      if (after === 'following') dc.forgetCause();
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
          dc.abort('the view ended');
          break;
        case 'checkReadiness':
          this.checkReadiness();
          break;
        case 'schedule':
          dc.schedule();
          break;
        case 'discardSchedule':
          dc.discardSchedule();
          break;
        case 'carryOut':
          dc.carryOut();
          break;
        case 'abortTransition':
          dc.abort(String(params['reason']));
          break;
        case 'settle':
          this.#settle();
          break;
        case 'lookAgain':
          context.emit({ type: 'startTimer', id: recheckTimer, delayMs: planRetryMs });
          break;
      }
    }
  }

  /** Tells the machine `fit` if there is no barrier to planning. Otherwise it is checked again, after a time or by an input. */
  checkReadiness(): void {
    if (this.state !== 'dc.integrating') return;
    const { dc, readiness, quorum, view, context } = this.#parts;
    this.#waiting = undefined;
    const barrier = readiness.barrier({
      cib: context.cib(),
      view: view(),
      quorum: quorum.state,
      firstQuorateAt: quorum.firstHeldAt,
      exclusiveAt: quorum.exclusiveAt,
      isFinishing: dc.progress !== undefined,
      quorumWait: this.#parts.grace.quorumWait(),
      backoffLeftMs: dc.backoffLeftMs(),
      now: context.now,
    });
    switch (barrier.type) {
      case 'clear':
        context.emit({ type: 'stopTimer', id: readinessTimer });
        this.take({ type: 'fit' });
        break;
      case 'wait':
        context.emit({ type: 'startTimer', id: readinessTimer, delayMs: barrier.delayMs });
        this.#waiting = { reason: barrier.reason, until: later(context.now, barrier.delayMs) };
        break;
      case 'announced':
        if (barrier.ask !== undefined) context.post(barrier.ask);
        break;
      default:
        unreachable(barrier);
    }
  }

  scheduled({ scheduleId, outcome }: Extract<CrmInput, { type: 'scheduled' }>): void {
    const { dc, context } = this.#parts;
    if (dc.takeReconsidered(scheduleId, outcome.type === 'failed' ? undefined : outcome.transition)) return;
    if (outcome.type === 'failed') {
      const text = `nothing is planned: the policy engine failed: ${outcome.message}`;
      const isAwaited = dc.takePlan(scheduleId, emptyTransition) !== 'stale';
      const kept = isAwaited ? dc.keepFailure() : undefined;
      context.emit(report('error', 'schedule.failed', text, kept === undefined ? {} : { transition: kept }));
      if (isAwaited) this.take({ type: 'planFailed' });
      return;
    }
    const plan = dc.takePlan(scheduleId, outcome.transition);
    if (plan === 'stale') return;
    dc.hasPlanned();
    this.take({ type: 'scheduled', isEmpty: plan === 'empty' });
  }

  takeTransitionEnd(): void {
    const { dc } = this.#parts;
    for (let end = dc.takeEnd(); end !== undefined; end = dc.takeEnd()) {
      this.take({ type: 'transitionEnded', isDone: end.isDone });
      this.checkReadiness();
    }
  }

  /** True if the timer was one of the DC's loop. */
  timerExpired(id: string): boolean {
    if (id === readinessTimer) this.checkReadiness();
    else if (id === recheckTimer) {
      this.#parts.dc.noteCause('time to look again');
      this.take({ type: 'recheck' });
    } else return false;
    return true;
  }

  #settle(): void {
    const { dc, context, position } = this.#parts;
    const delayMs = Math.min(dc.rest(), timerMaxMs);
    context.emit({ type: 'startTimer', id: recheckTimer, delayMs });
    // What was planned for them is held back, and their end is news.
    if (movingResources(context.cib()).length > 0 || this.#parts.grace.forPlanning().length > 0) return;
    const last = dc.records.at(-1)?.id;
    context.post({ type: 'settled', asOf: position(), ...(last === undefined ? {} : { transitionId: last }) });
  }
}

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
