/**
 * Runs resource agent operations on this node and records their results.
 *
 * Each resource has a queue and at most one operation in progress. Resources are independent, except that the number of
 * concurrent probes is limited. A recurring operation is queued again one interval after its last run ended. An
 * operation that changes a resource's state first cancels its recurring operations and kills any that is running, so a
 * stop never waits for a hung monitor.
 *
 * The life cycle of an operation is: queued → (delaying) → (blocked) → (reading secrets) → running, or asking the
 * fencer → (awaiting agent metadata) → reported. This file manages the queues. `runner.ts` executes an operation,
 * `reporting.ts` records and reports its result, and `cancellation.ts` cancels it. `recovery.ts` handles a daemon
 * restart, after which nothing runs until the previous run's resources have been probed. `DESIGN.md` gives the
 * rationale.
 *
 * The semantics follow Pacemaker's executor and controller.
 */
import { isCheckTimeout, type ResourceHistory } from '@systole/cib';
import { migrateSavedResource } from '@systole/cib/migrations';
import {
  byCodeUnit,
  defined,
  describeOutcome,
  elapsed,
  epoch,
  type QueueUsage,
  type Instant,
  type Subsystem,
  unreachable,
} from '@systole/kernel';
import {
  type AgentCommand,
  type AgentDescription,
  executionStatus,
  exitCode,
  isSameAgent,
  locateAgent,
  unitName,
  unitOfScript,
} from '@systole/ra';
import { killCommand } from './kill-command.ts';
import { LrmContext } from './lrm-context.ts';
import { delayToNextRun } from './next-run.ts';
import type { Execute, Forget, LrmEffect, LrmInput, LrmOptions, Restore, StraySuspected } from './contract.ts';
import { Descriptions, readsDescription } from './descriptions.ts';
import { markedAsFailed, cancelled, type RunOutcome, withoutRun } from './run-outcome.ts';
import { hasSucceeded, lastFailureId, withRestartDigest } from './record.ts';
import { announcePending, healthAfter, refuse, report, seenRecord } from './reporting.ts';
import { changesState, isOwnProbe, isProbe, isSameRun, markedFailed, ownProbe, withoutDelay } from './request.ts';
import {
  type Current,
  delayTimer,
  historyOf,
  intervalTimer,
  newResource,
  type Queued,
  readTimer,
  type Recurring,
  recurringKey,
  type ResourceState,
} from './resource.ts';
import {
  adoptionProbe,
  isMerelyStopped,
  expectedStateOf,
  matchesExpectedState,
  Recovery,
  revived,
} from './recovery.ts';
import { Hints } from './hints.ts';
import { Runner } from './runner.ts';
import {
  asEvidence,
  asStarted,
  expectArrival,
  isStart,
  mayHaveArrived,
  noteResult,
  restoreArrival,
  stopBefore,
  takeOver,
} from './started-with.ts';
import { reportsPromoted, withAssumedRole } from './promoted-role.ts';
import { Cancellation } from './cancellation.ts';
import { isAmbiguous, isSelfHealing } from './confirmation.ts';
import { checkDuration, checkTarget, degraded, enforceCheck, isHotStandby } from './health-check.ts';
import { judgeFailingCheck, type Verdict } from './tolerance.ts';

/** Maximum number of queued operations per resource. Further ones are refused; a healthy DC requests only a few. */
const queueLengthMax = 100;

export class LocalResourceManager implements Subsystem<LrmInput, LrmEffect> {
  readonly #context: LrmContext;
  readonly #descriptions: Descriptions;
  readonly #cancellation: Cancellation;
  readonly #runner: Runner;
  readonly #hints: Hints;
  #recovery: Recovery | undefined;
  /** The number of probes in progress. `#waiting` holds the resources that are waiting for a probe slot. */
  #probes = 0;
  readonly #waiting = new Set<ResourceState>();

  constructor(options: LrmOptions) {
    this.#context = new LrmContext(options);
    this.#descriptions = new Descriptions(options);
    this.#cancellation = new Cancellation(this.#context, (state, current) =>
      this.#end(state, current, withoutRun(cancelled)),
    );
    this.#runner = new Runner(this.#context, this.#descriptions, (...ended) => this.#end(...ended));
    this.#hints = new Hints(this.#context, (...again) => this.#runAgain(...again));
  }

  step(input: LrmInput, now: Instant): readonly LrmEffect[] {
    const effects = this.#context.begin(now);
    switch (input.type) {
      case 'execute':
        this.#execute(input);
        break;
      case 'cancel':
        this.#cancellation.cancel(input);
        this.#beginAll(input.resource);
        break;
      case 'cancelAll':
        for (const state of this.#context.resources.values()) this.#cancellation.recurring(state);
        break;
      case 'forget':
        this.#forget(input);
        break;
      case 'markFailed':
        this.#markFailed(input.resource);
        break;
      case 'hint':
        this.#hints.take(input);
        break;
      case 'straySuspected':
        this.#probeStopped(input);
        break;
      case 'expectArrival': {
        const state = this.#stateFor(input.request);
        expectArrival(state, input.request, now);
        this.#context.save(state);
        break;
      }
      case 'restore':
        this.#restore(input);
        break;
      case 'secretsRead':
        this.#runner.secretsRead(input);
        break;
      case 'deviceAnswered':
        this.#runner.deviceAnswered(input.requestId, input.isOk, input.reason);
        break;
      case 'connectionAnswered':
        this.#runner.connectionAnswered(input);
        break;
      case 'connectionLost':
        this.#stop(input.resource, 'lost');
        break;
      case 'stopAll':
        for (const { name, agent } of this.#context.resources.values())
          if (agent.class !== 'stonith') this.#stop(name, 'alone');
        break;
      case 'cancelQueued':
        for (const state of this.#context.resources.values())
          this.#cancellation.queued(state, ({ request }) => request.intervalMs === 0);
        break;
      case 'processGone':
        this.#runner.processGone(input.id);
        break;
      case 'processEnded':
        this.#context.stuck.ended(input);
        if (this.#recovery?.survivorEnded(input.id) === true) this.#continueRecovery();
        else this.#runner.processEnded(input);
        if (readsDescription(input.id)) this.#beginReloads();
        break;
      case 'timerExpired':
        this.#timerExpired(input.id);
        break;
      default:
        unreachable(input);
    }
    for (const state of this.#waiting) {
      if (this.#isProbingEnough) break;
      this.#waiting.delete(state);
      this.#begin(state);
    }
    return effects;
  }

  /**
   * Whether the probe limit is reached. A joining node is probed for every resource at once, which could otherwise
   * starve all other work.
   */
  get #isProbingEnough(): boolean {
    return this.#probes >= this.#context.options.probesAtOnce;
  }

  /**
   * The operation history, including pending operations, sorted by resource id, for the DC when this node joins. It
   * omits resources that may have arrived by migration since they were last seen stopped, so that they are probed.
   */
  history(): readonly ResourceHistory[] {
    return [...this.#context.resources.values()]
      .filter((state) => !mayHaveArrived(state))
      .toSorted((a, b) => byCodeUnit(a.name, b.name))
      .map(historyOf)
      .filter(({ operations }) => operations.length > 0);
  }

  /** How to kill the resource with the parameters that it was started with. Undefined unless it may be running. */
  killCommandOf(resource: string): AgentCommand | undefined {
    const started = this.#context.resources.get(resource)?.startedWith;
    return started && killCommand(started, this.#context.options);
  }

  /** The length of the longest resource queue. */
  get queueUsage(): readonly QueueUsage[] {
    const count = Math.max(0, ...[...this.#context.resources.values()].map(({ queue }) => queue.length));
    return [{ queue: 'lrm operations of one resource', count, max: queueLengthMax }];
  }

  /** The ids of all operations that are queued or in progress. */
  get underWay(): readonly string[] {
    return [...this.#context.resources.values()].flatMap(({ current, queue }) =>
      [...(current === undefined ? [] : [current]), ...queue].map(({ request }) => request.operationId),
    );
  }

  /** Whether no operation is queued or in progress. Recurring operations between runs do not count. */
  isIdle(): boolean {
    const states = [...this.#context.resources.values()];
    return states.every(({ current, queue }) => current === undefined && queue.length === 0);
  }

  /** The resources with an operation in progress, or that may be running although their history has been cleared. */
  unsettled(): readonly string[] {
    return [...this.#context.resources.values()]
      .filter(
        ({ current, queue, startedWith, records }) =>
          current !== undefined || queue.length > 0 || (startedWith !== undefined && records.size === 0),
      )
      .map(({ name }) => name);
  }

  // -- requests -------------------------------------------------------------------------------

  #execute(request: Execute): void {
    const known = this.#context.resources.get(request.resource);
    if (known !== undefined && isKnown(known, request.operationId)) {
      this.#context.reject(`duplicate request for operation ${request.operationId} of ${request.resource}`);
      return;
    }
    if (known !== undefined && known.queue.length >= queueLengthMax) {
      const exitReason = `${queueLengthMax} operations are already queued for ${request.resource}`;
      refuse(this.#context, request, { status: executionStatus.error, exitCode: exitCode.generic, exitReason });
      return;
    }
    const state = this.#stateFor(request);
    this.#describe(request.agent);
    if (isProbe(request) && this.#joinsOwnProbe(state, request)) return;
    if (request.intervalMs > 0) {
      this.#executeRecurring(state, request);
      return;
    }
    if (changesState(request.operation)) this.#cancellation.recurring(state);
    this.#enqueue(state, request);
  }

  /**
   * Returns the resource's state, creating it if necessary. If the resource is stopped and its agent has changed, the
   * old history is discarded.
   */
  #stateFor(request: Execute): ResourceState {
    const known = this.#context.resources.get(request.resource);
    if (known === undefined) {
      const state = newResource(request.resource, request.agent);
      this.#context.resources.set(request.resource, state);
      return state;
    }
    const mayRun = known.startedWith !== undefined && known.agent.class !== 'stonith';
    if (!mayRun && !isSameAgent(known.agent, request.agent)) {
      this.#cancellation.recurring(known);
      this.#cancellation.queued(known, () => true);
      known.agent = request.agent;
      known.records.clear();
      known.pending.clear();
      known.startedWith = undefined;
    }
    return known;
  }

  #describe(agent: Execute['agent']): void {
    const wanted = this.#descriptions.wanted(agent);
    if (wanted !== undefined) this.#context.emit(wanted);
  }

  /**
   * A repeated request for a recurring operation replaces the earlier one and runs promptly, so there is only ever one.
   */
  #executeRecurring(state: ResourceState, request: Execute): void {
    takeOver(state);
    const key = recurringKey(request.operation, request.intervalMs);
    const before = state.recurring.get(key);
    const last = before?.last;
    if (before?.request.operationId !== request.operationId) this.#cancellation.answerWaiting(before);
    state.recurring.set(key, {
      request,
      mustReport: true,
      ...defined({ last, hasReportedRole: before?.hasReportedRole }),
    });
    const { current } = state;
    if (current !== undefined && isRunOf(current, request) && !current.isCancelled) {
      if (isSameRun(current.request, request)) {
        state.current = { ...current, request };
        announcePending(this.#context, state, request);
        return;
      }
      this.#cancellation.inFlight(state, current);
    }
    this.#context.emit({ type: 'stopTimer', id: intervalTimer(state, key) });
    const waiting = state.queue.find((queued) => isRunOf(queued, request));
    if (waiting === undefined) {
      this.#enqueue(state, request);
      return;
    }
    state.queue = state.queue.map((queued) => (queued === waiting ? { ...queued, request } : queued));
    announcePending(this.#context, state, request);
  }

  #enqueue(state: ResourceState, request: Execute, isAdoption = false): void {
    state.queue = [...state.queue, { request, queuedAt: this.#context.now, isAdoption }];
    if (!isAdoption) announcePending(this.#context, state, request);
    this.#begin(state);
  }

  /**
   * Merges a requested probe with an internal probe that is queued or running. Returns false if there is none to merge
   * with.
   */
  #joinsOwnProbe(state: ResourceState, request: Execute): boolean {
    const isOwn = (queued: Queued): boolean => isOwnProbe(queued.request) && !queued.isAdoption;
    const run = asStarted(request, state, this.#context.now);
    const { current } = state;
    if (current !== undefined && !current.isCancelled && isOwn(current)) {
      if (!isSameRun({ ...current.run, timeoutMs: run.timeoutMs }, run)) return false;
      state.current = { ...current, request, run };
    } else if (state.queue.some(isOwn)) {
      state.queue = state.queue.map((queued) => (isOwn(queued) ? { ...queued, request } : queued));
    } else return false;
    announcePending(this.#context, state, request);
    return true;
  }

  /** Queues the failure like an operation, so that it is ordered correctly among the results. */
  #markFailed(resource: string): void {
    const state = this.#context.resources.get(resource);
    if (state?.startedWith === undefined) return; // the resource has already stopped
    if (state.queue.some((queued) => queued.request.operation === markedFailed)) return;
    const request = {
      ...withoutDelay(state.startedWith.request),
      operationId: `failed/${resource}`,
      operation: markedFailed,
      transitionKey: `-1:-1:${exitCode.ok}:marked`,
      expectedExitCode: exitCode.ok,
    };
    state.queue = [...state.queue, { request, queuedAt: this.#context.now, isAdoption: false }];
    this.#begin(state);
  }

  /** Any other operation of the resource makes the probe unnecessary, because the cluster is about to learn its state. */
  #probeStopped({ resource, responds }: StraySuspected): void {
    const state = this.#context.resources.get(resource);
    if (state?.lastChecked === undefined || state.startedWith !== undefined) return;
    if ([state.current, ...state.queue].some((queued) => queued?.request.intervalMs === 0)) return;
    const request = ownProbe(state.lastChecked, responds === true ? 'check' : 'unit');
    state.queue = [...state.queue, { request, queuedAt: this.#context.now, isAdoption: false }];
    this.#begin(state);
  }

  /** Issues an internal stop, which is reported like any other. */
  #stop(resource: string, why: string): void {
    const state = this.#context.resources.get(resource);
    // A monitor requested before the connection was known to be lost still reports it as up, so a stop must be recorded
    // after it.
    const [monitor] = state?.recurring.values() ?? [];
    const request = state?.startedWith?.request ?? (why === 'lost' ? monitor?.request : undefined);
    if (request === undefined) return;
    this.#execute({
      ...withoutDelay(request),
      operationId: `${why}/${resource}`,
      operation: 'stop',
      intervalMs: 0,
      transitionKey: `-1:-1:${exitCode.ok}:${why}`,
      expectedExitCode: exitCode.ok,
    });
  }

  // -- scheduling -----------------------------------------------------------------------------

  #beginAll(resource: string): void {
    const state = this.#context.resources.get(resource);
    if (state !== undefined) this.#begin(state);
  }

  #beginReloads(): void {
    for (const state of this.#context.resources.values())
      if (state.queue.some(({ request }) => request.operation === 'reload-agent')) this.#begin(state);
  }

  /** Starts a resource's next queued operation, if nothing blocks it. */
  #begin(state: ResourceState): void {
    if (state.current !== undefined) return;
    if (state.forgetting !== undefined) this.#completeForget(state, state.forgetting);
    // After a restart, only recovery probes run until recovery is complete.
    const next = state.queue.find(({ isAdoption }) => isAdoption || this.#recovery === undefined);
    if (next === undefined) return;
    // The executor's own probes, such as the one after a refresh, record digests too.
    if (isOwnProbe(next.request)) this.#describe(next.request.agent);
    // The metadata says which reload action the agent implements.
    if (next.request.operation === 'reload-agent' && this.#descriptions.isBeingRead(next.request.agent)) return;
    if (isProbe(next.request)) {
      if (this.#isProbingEnough) {
        this.#waiting.add(state);
        return;
      }
      this.#probes += 1;
    }
    const room = stopBefore(next.request, state.startedWith);
    if (room === undefined) state.queue = state.queue.filter((queued) => queued !== next);
    const current: Current = {
      ...(room === undefined
        ? next
        : { request: room, queuedAt: this.#context.now, isAdoption: false, makesRoom: true }),
      run: room ?? asStarted(next.request, state, this.#context.now),
      callId: this.#context.nextCallId(),
      phase: { type: 'delaying' },
      isCancelled: false,
      ...(room === undefined ? this.#hints.takenBy(state, next.request) : {}),
    };
    if (next.request.operation === markedFailed) {
      if (state.startedWith === undefined) this.#begin(state);
      else this.#end(state, current, markedAsFailed(this.#context.options.wallClock()));
      return;
    }
    state.current = current;
    const delayMs = current.request.startDelayMs ?? 0;
    if (delayMs > 0) this.#context.emit({ type: 'startTimer', id: delayTimer(state), delayMs });
    else this.#runner.begin(state, state.current);
  }

  // -- results --------------------------------------------------------------------------------

  #end(state: ResourceState, current: Current, ended: RunOutcome): void {
    state.current = undefined;
    if (isProbe(current.request)) this.#probes -= 1;
    if (isProbe(current.request) || current.request.operation === 'stop') state.lastChecked = current.request;
    const outcome = { ...ended, result: asEvidence(state, current, ended.result) };
    // The next attempt is timed from this one, even if the agent could not be run.
    if (
      outcome.startedAt === undefined &&
      isAmbiguous(outcome.result) &&
      isSelfHealing(this.#context.options, current.request)
    )
      outcome.startedAt = this.#context.options.wallClock();
    const isChange = mayHaveChanged(state, current);
    const description = this.#descriptions.of(current.run.agent);
    if (current.makesRoom === true) this.#madeRoom(state, current, outcome);
    else if (current.isAdoption) this.#adopted(state, current, outcome, description);
    else if (current.request.intervalMs > 0) this.#recurringEnded(state, current, outcome);
    else report(this.#context, { state, current: asSeen(current, outcome), outcome, description });
    if (isChange && (isRunning(outcome.result) || current.check === 'unhealthy')) this.#watch(state);
    this.#hints.follow(state);
    this.#begin(state);
  }

  /** Handles the result of a stop that had to precede a start. If the old instance is not stopped, the start fails. */
  #madeRoom(state: ResourceState, current: Current, { result, output }: RunOutcome): void {
    noteResult(state, current, result);
    this.#context.save(state);
    if (state.startedWith === undefined) return;
    const start = state.queue.find(({ request }) => isStart(request));
    if (start === undefined) return;
    state.queue = state.queue.filter((queued) => queued !== start);
    const exitReason = `the previously started instance could not be stopped: ${result.exitReason ?? `exit code ${result.exitCode}`}`;
    const failed = { status: executionStatus.error, exitCode: exitCode.generic, exitReason };
    const phase = { type: 'delaying' } as const;
    const callId = this.#context.nextCallId();
    const refused = { ...start, run: start.request, callId, phase, isCancelled: false };
    report(this.#context, {
      state,
      current: refused,
      outcome: { ...withoutRun(failed), output },
      description: undefined,
    });
  }

  /** Refreshes the host's watch on a resource after an operation that may have changed its components. */
  #watch({ name, agent, startedWith, mark }: ResourceState): void {
    if (startedWith === undefined || mark === undefined) return;
    const { places, firstExisting } = this.#context.options;
    const located = locateAgent(agent, places, firstExisting);
    if (located === undefined) return;
    this.#context.emit({
      type: 'watchResource',
      resource: name,
      mark,
      program: located.path,
      values: Object.values(startedWith.request.parameters),
      ...(located.kind === 'ocf'
        ? {}
        : { unit: located.kind === 'lsb' ? unitOfScript(located.path) : unitName(agent.type) }),
    });
  }

  #recurringEnded(state: ResourceState, current: Current, run: RunOutcome): void {
    const { request } = current;
    const key = recurringKey(request.operation, request.intervalMs);
    const recurring = state.recurring.get(key);
    if (run.result.status === executionStatus.cancelled || recurring === undefined) return;
    const ended = { ...run, result: withAssumedRole(recurring, run.result) };
    const failingSince =
      current.check === undefined ? undefined : (recurring.failingSince ?? current.begunAt ?? this.#context.now);
    const verdict = this.#verdictOn(state, current, recurring, ended.result, failingSince);
    if (verdict?.type === 'confirm') {
      state.recurring.set(key, { ...recurring, isConfirming: true, ...defined({ failingSince }) });
      this.#checkAgain(state, current, ended);
      return;
    }
    const isTolerated = verdict?.type === 'tolerate';
    const result = isTolerated
      ? { ...ended.result, ...degraded(request, `${ended.result.exitReason} (${verdict.note})`) }
      : ended.result;
    const outcome = { ...ended, result: this.#hints.judge(state, current, result) };
    const health = hasSucceeded(result, request.expectedExitCode)
      ? healthAfter(state, request, isTolerated)
      : undefined;
    const { status, exitCode: code } = outcome.result;
    const { last } = recurring;
    const excuse = isTolerated ? verdict.excuse : undefined;
    // A hot standby's failed check is noted even if its confirmation passes, because clients have a better node to go to.
    const isNewCheckFailure =
      (failingSince ?? recurring.failingSince) !== undefined && last?.health === undefined && isHotStandby(request);
    const isSame = !isNewCheckFailure && last?.status === status && last.exitCode === code && last.health === health;
    // If the monitor was requested again after its failure expired, a persisting failure counts as a new one.
    const isNewFailure = recurring.mustReport && code !== request.expectedExitCode;
    const changedAt =
      isSame && !isNewFailure ? last.changedAt : (outcome.startedAt ?? this.#context.options.wallClock());
    const { checkFailures: earlier = [] } = recurring;
    const checkFailures = isNewCheckFailure ? [...earlier.slice(-1), changedAt] : earlier;
    state.recurring.set(key, {
      request,
      checkFailures,
      last: { status, exitCode: code, changedAt, health, excuse },
      mustReport: false,
      hasReportedRole: recurring.hasReportedRole === true || reportsPromoted(run.result),
      ...defined({ failingSince }),
    });
    if (!isSame || last.excuse !== excuse || recurring.mustReport || request.notify === 'always') {
      const description = this.#descriptions.of(request.agent);
      report(this.#context, { state, current, outcome, description, changedAt, isTolerated, checkFailures });
    }
    const { intervalMs } = request;
    const periodMs = checkTarget(request) === undefined ? intervalMs : delayToNextRun(this.#context.now, intervalMs);
    const delayMs = isTolerated ? verdict.pauseMs : periodMs;
    this.#context.emit({ type: 'startTimer', id: intervalTimer(state, key), delayMs });
  }

  /** Undefined unless the result is a new failure that may be transient. `failingSince` is set for a failed health check. */
  #verdictOn(
    state: ResourceState,
    { request, check }: Current,
    { last, isConfirming, failingSince: failedBefore }: Recurring,
    result: RunOutcome['result'],
    failingSince: Instant | undefined,
  ): Verdict | undefined {
    const { now, options } = this.#context;
    if (!isAmbiguous(result) || (last?.status === result.status && last.exitCode === result.exitCode)) return undefined;
    const heals = isSelfHealing(options, request);
    if (failingSince === undefined) return { type: heals && isConfirming !== true ? 'confirm' : 'fail' };
    return judgeFailingCheck({
      failingMs: elapsed(failingSince, now),
      isConfirmed: isConfirming === true || failedBefore !== undefined || check === 'confirmed',
      isSelfHealing: heals,
      occupation: check === 'busy' || check === 'restarting' ? check : undefined,
      hasIdenticalInstances: options.hasIdenticalInstances?.(state.name) === true,
      isShared: () =>
        options.isFailureShared?.({
          resource: state.name,
          since: epoch(options.wallClock() - elapsed(failingSince, now)),
          hasTimedOut: isCheckTimeout(result.reasonCode),
        }) === true,
      fixedMs: checkDuration(request, 'toleranceMs'),
      minMs: checkDuration(request, 'toleranceMinMs'),
      usualStartMs: state.usualStartMs,
      startLeftMs: Math.max(0, elapsed(now, state.readyBy ?? now)),
      intervalMs: request.intervalMs,
    });
  }

  /** Repeats a monitor instead of reporting its result. */
  #checkAgain(state: ResourceState, { request, hint }: Current, { result }: RunOutcome): void {
    state.hint ??= hint;
    const text = `${request.operation} of ${state.name} failed: ${describeOutcome(result)}; checking again`;
    this.#context.emit({ type: 'confirmingFailure', resource: state.name, text });
    this.#runAgain(state, request);
  }

  #timerExpired(id: string): void {
    const timer = readTimer(id);
    const state = timer === undefined ? undefined : this.#context.resources.get(timer.resource);
    if (timer === undefined) {
      this.#context.reject(`unknown timer ${id}`);
    } else if (timer.type === 'delay') {
      if (state !== undefined) this.#runner.timerExpired(state);
    } else if (timer.type === 'hint') {
      if (state !== undefined) this.#hints.follow(state);
    } else {
      const recurring = state?.recurring.get(timer.key);
      if (state !== undefined && recurring !== undefined) this.#runAgain(state, recurring.request);
    }
  }

  /** Queues a recurring operation, unless a run is already queued or in progress. That run restarts the interval. */
  #runAgain(state: ResourceState, request: Execute): void {
    const { current, queue } = state;
    if ([...queue, ...(current === undefined ? [] : [current])].some((queued) => isRunOf(queued, request))) return;
    state.queue = [...queue, { request: withoutDelay(request), queuedAt: this.#context.now, isAdoption: false }];
    this.#begin(state);
  }

  // -- clearing history -----------------------------------------------------------------------

  #forget(input: Forget): void {
    const { resource, operationId, only } = input;
    const state = this.#context.resources.get(resource);
    const answer = {
      type: 'historyForgotten',
      ...(operationId === undefined ? {} : { operationId }),
      resource,
    } as const;
    if (state === undefined) {
      this.#context.emit(answer);
      return;
    }
    if (only !== undefined) {
      const id = lastFailureId(state.name);
      const failure = state.records.get(id);
      const isMeant = failure?.operation === only.operation && failure.intervalMs === only.intervalMs;
      if (isMeant) state.records.delete(id);
      this.#context.save(state);
      this.#context.emit({ ...answer, records: isMeant ? [id] : [] });
      return;
    }
    this.#cancellation.recurring(state);
    this.#cancellation.queued(state, () => true);
    // If an earlier request is still awaiting its answer, it is answered when both are complete.
    const waiting = operationId ?? state.forgetting?.operationId;
    state.forgetting = { ...input, ...(waiting === undefined ? {} : { operationId: waiting }) };
    this.#begin(state);
  }

  #completeForget(state: ResourceState, { operationId, looksAfterwards, isGivenAway }: Forget): void {
    state.forgetting = undefined;
    enforceCheck(state);
    state.records.clear();
    state.pending.clear();
    // Keep `startedWith` until the resource is probed, so that the watchdog stays armed and the daemon's next run
    // checks for it.
    if (state.agent.class === 'stonith') state.startedWith = undefined;
    if (isGivenAway === true) [state.startedWith, state.arriving] = [undefined, undefined];
    const isGone = state.startedWith === undefined;
    const isNeeded = !isGone || state.arriving !== undefined || state.queue.length > 0 || state.isDeviceStarted;
    if (!isNeeded) this.#context.resources.delete(state.name);
    for (const { request } of state.queue) announcePending(this.#context, state, request);
    const resource = state.name;
    if (isGone && state.arriving === undefined) this.#context.emit({ type: 'saveHistory', resource });
    else this.#context.save(state);
    this.#context.emit({ type: 'historyForgotten', ...(operationId === undefined ? {} : { operationId }), resource });
    // Skip an expected arrival if a transition requested the deletion, because another deletion would follow the probe,
    // in a loop.
    const origin = state.startedWith ?? (operationId === undefined ? state.arriving : undefined);
    if (looksAfterwards !== true || origin === undefined) return;
    if (state.queue.some(({ request }) => isProbe(request))) return;
    const probe = { request: ownProbe(origin.request), queuedAt: this.#context.now, isAdoption: false };
    state.queue = [probe, ...state.queue];
  }

  // -- recovery after a restart ---------------------------------------------------------------

  #restore(stored: Restore): void {
    const input = { ...stored, saved: stored.saved.map(migrateSavedResource) };
    if (this.#recovery !== undefined || this.#context.resources.size > 0) {
      this.#context.reject('restore must be the first input');
      return;
    }
    this.#recovery = new Recovery(input);
    for (const id of input.survivors) this.#context.emit({ type: 'killProcess', id, signal: 'SIGKILL' });
    for (const saved of input.saved) {
      this.#context.continueAfter(saved.callId);
      if (input.hasRebooted) {
        this.#context.emit({ type: 'saveHistory', resource: saved.resource });
      } else if (!isMerelyStopped(saved)) {
        const state = revived(saved);
        restoreArrival(state, saved, this.#context.now, this.#context.options.wallClock());
        this.#context.resources.set(saved.resource, state);
        this.#describe(saved.agent);
      }
    }
    this.#continueRecovery();
  }

  /**
   * Advances recovery: waits for the previous run's processes to exit, probes their resources, then resumes normal
   * operation.
   */
  #continueRecovery(): void {
    const recovery = this.#recovery;
    if (recovery === undefined || recovery.hasSurvivors()) return;
    for (const saved of recovery.takeUnprobed()) {
      const state = this.#context.resources.get(saved.resource);
      const probe = adoptionProbe(saved);
      if (state === undefined || probe === undefined) recovery.probed(saved.resource);
      else this.#enqueue(state, probe, true);
    }
    if (!recovery.isComplete()) return;
    this.#recovery = undefined;
    const states = [...this.#context.resources.values()];
    for (const state of states) {
      for (const [key, { request }] of state.recurring) {
        this.#context.emit({ type: 'startTimer', id: intervalTimer(state, key), delayMs: request.intervalMs });
      }
    }
    this.#context.emit({ type: 'ready', history: this.history(), ...(recovery.omitsStopped && { isPartial: true }) });
    for (const state of states) this.#begin(state);
  }

  /**
   * Keeps the history if the recovery probe confirms it. Otherwise replaces it with the probe's result, preserving the
   * last failure.
   */
  #adopted(state: ResourceState, current: Current, outcome: RunOutcome, description?: AgentDescription): void {
    const saved = this.#recovery?.probed(state.name);
    if (saved === undefined || !matchesExpectedState(expectedStateOf(saved), outcome.result)) {
      const seen = seenRecord(this.#context, state, current, outcome);
      const failure = state.records.get(lastFailureId(state.name));
      state.records.clear();
      for (const [key, { request }] of state.recurring) {
        // Keep recurring operations that were requested since the restart and are still queued.
        if (!state.queue.some((queued) => isRunOf(queued, request))) state.recurring.delete(key);
      }
      for (const record of failure === undefined ? [seen] : [failure, seen]) state.records.set(record.id, record);
    }
    for (const [id, record] of state.records)
      state.records.set(id, withRestartDigest(record, current.run, description));
    noteResult(state, current, outcome.result);
    this.#context.save(state);
    this.#continueRecovery();
  }
}

const isKnown = ({ current, queue }: ResourceState, operationId: string): boolean =>
  current?.request.operationId === operationId || queue.some(({ request }) => request.operationId === operationId);

/**
 * Whether the resource's components may have changed, as opposed to a routine monitor that confirms the previous state.
 */
const mayHaveChanged = ({ recurring }: ResourceState, { request, hint }: Current): boolean =>
  request.intervalMs === 0
    ? !['stop', 'migrate_to', 'notify'].includes(request.operation)
    : hint !== undefined || recurring.get(recurringKey(request.operation, request.intervalMs))?.mustReport === true;

const isRunning = (result: RunOutcome['result']): boolean =>
  hasSucceeded(result, exitCode.ok) || hasSucceeded(result, exitCode.promoted);

/** Whatever an internal probe finds counts as the expected result, not as a failure. */
const asSeen = (current: Current, { result }: RunOutcome): Current =>
  isOwnProbe(current.run) && result.status === executionStatus.done
    ? { ...current, run: { ...current.run, expectedExitCode: result.exitCode } }
    : current;

const isRunOf = ({ request }: Queued, recurring: Execute): boolean =>
  request.operation === recurring.operation && request.intervalMs === recurring.intervalMs;
