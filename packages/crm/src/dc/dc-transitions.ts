/**
 * The DC's work on transitions. It passes the CIB to the policy engine and the resulting transition to the transition
 * engine, dispatches its actions, and feeds their results back.
 *
 * It executes what `controller.machine.ts` decides. Its state is discarded when the node stops being DC; operations
 * still running by then are recorded as pending in the status.
 */
import { type Cib, clusterOption, configuredNames, type Location, policyInput } from '@systole/cib';
import { idMaker, invariant, unreachable } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import { type BlockedAction, type TransitionEffect, TransitionEngine } from '@systole/te';
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { Fenced } from '../contract/messages.ts';
import type { FencingGrace, PlannedAbsence } from '../member/fencing-grace.ts';
import type { UnfencedMigrations } from './unfenced-migrations.ts';
import { isLost, nodeId, nodeState } from '../status/node-state.ts';
import { withQuorumEnding } from '../status/quorum-ending.ts';
import { ActionDispatcher } from './action-dispatcher.ts';
import { Backoff } from './backoff.ts';
import { ConcurrentChanges } from './concurrent-changes.ts';
import { withEverythingStopped } from './everything-stopped.ts';
import { asIfPresent, fencedAnyway, recoveryBans, withConstraints, withoutAbsent } from './grace-plan.ts';
import type { Ordered } from './in-flight.ts';
import { onlyStateless, withPostponement } from './only-stateless.ts';
import { PendingWork } from './pending-work.ts';
import { isSamePlan, withSettingsOf } from './same-plan.ts';
import { membershipCause, TransitionHistory, type TransitionRecord } from './transition-history.ts';
import { withoutActions } from './without-actions.ts';

interface Running extends Ordered {
  readonly transitionId: string;
  readonly index: number;
  /** The id of the command's message, which messaging may still reject. */
  readonly messageId?: number;
}

/** A check of whether the current transition would be the same with the new settings. */
interface Reconsideration {
  readonly scheduleId: number;
  readonly reason: string;
  /** The actions that were ready when it began. It covers everything that their predecessors have written. */
  readonly ready: readonly TransitionAction[];
}

const retryMs = 60_000; // retry delay after fencing has been given up

export class DcTransitions {
  readonly #options: CrmOptions;
  readonly #context: CrmContext;
  readonly #grace: FencingGrace;
  /** The lost nodes that were presented as online in the policy engine's last input. */
  #absent: readonly PlannedAbsence[] = [];
  #recoveryBans: readonly Location[] = [];
  readonly #makeId: (prefix: string) => string;
  #engine = new TransitionEngine();
  readonly pending: PendingWork;
  readonly backoff = new Backoff();
  readonly changes = new ConcurrentChanges();
  readonly #history: TransitionHistory;
  readonly #dispatcher: ActionDispatcher;
  #planned: Transition | undefined;
  /** The part of the plan that does not wait for operations in flight. */
  #executable: Transition | undefined;
  #needsFollowUp = false;
  #isLimited = false;
  /** The `scheduleId` that produced the plan. */
  #plannedBy = 0;
  /** The CIB of the last scheduling request. */
  #asked: Cib | undefined;
  #reconsidered: Reconsideration | undefined;
  /** Whether the policy engine's last run failed. */
  #isFailing = false;
  #scheduleId = 0;
  readonly #running = new Map<string, Running>();
  readonly #fenceFailures = new Map<string, number>();
  #hasGivenUp = false;
  #alsoGivenUp: string | undefined;

  constructor(options: CrmOptions, context: CrmContext, grace: FencingGrace, migrations: UnfencedMigrations) {
    this.#options = options;
    this.#grace = grace;
    this.#context = context;
    this.#makeId = idMaker(options.random);
    this.#history = new TransitionHistory(context, options.wallClock);
    this.#dispatcher = new ActionDispatcher(options, context, grace);
    this.pending = new PendingWork(context, {
      cib: () => asIfPresent(context.cib(), grace.forPlanning()),
      ordered: () => [...this.#running.values()],
      unfencedMigrations: () => migrations.inFlight(),
    });
  }

  get records(): readonly TransitionRecord[] {
    return this.#history.records;
  }

  /** The transition in progress, if any. */
  get current(): TransitionRecord | undefined {
    return this.#engine.current === undefined ? undefined : this.records.at(-1);
  }

  get progress(): TransitionEngine['current'] {
    return this.#engine.current;
  }

  /** Whether the next plan may differ although this one succeeds, as when it stops a resource and withholds other actions. */
  get needsFollowUp(): boolean {
    return this.#needsFollowUp;
  }

  /** The tests of hot standby instances that are in progress. */
  get watches(): NonNullable<Transition['watches']> {
    return this.#planned?.watches ?? [];
  }

  /** Whether work remains although there is nothing to execute now. */
  get isWaiting(): boolean {
    return this.pending.awaitsResults() || this.watches.length > 0;
  }

  get blocked(): readonly BlockedAction[] {
    return this.#engine.blocked();
  }

  /** Whether a matching action of the current transition is in flight. */
  isExecuting(matches: (action: TransitionAction) => boolean): boolean {
    const id = this.#engine.current?.id;
    return this.#running.values().some(({ transitionId, action }) => transitionId === id && matches(action));
  }

  /** Whether the time has passed at which the policy engine expected a rule or timeout to change the outcome. */
  get isRecheckDue(): boolean {
    return (this.#planned?.settings.recheckBy ?? Number.POSITIVE_INFINITY) * 1000 < this.#options.wallClock();
  }

  /** The operations in flight that this DC has requested. */
  get running(): readonly { readonly operation: string; readonly resource?: string; readonly node?: string }[] {
    return [...this.#running.values()].map(({ action: { operation, resource, node } }) => ({
      operation,
      ...(resource === undefined ? {} : { resource }),
      ...(node === undefined ? {} : { node }),
    }));
  }

  isAwaited(operationId: string): boolean {
    return this.#running.has(operationId);
  }

  /** Whether the operation is awaited and ends with a result, which `cancel` and `delete` do not. */
  awaitsResult(operationId: string): boolean {
    const operation = this.#running.get(operationId)?.action.operation;
    return operation !== undefined && !endsOthers.has(operation);
  }

  /** Records why the next transition is needed, for the history. The first informative cause wins. */
  noteCause(reason: string): void {
    this.#history.noteCause(reason);
  }

  /** Discards the cause, because another member is the DC and plans for it. */
  forgetCause(): void {
    this.#history.resetCause();
  }

  /** With `isLimited`, only the actions of stateless resources are executed. */
  schedule(isLimited: boolean): void {
    this.#isLimited = isLimited;
    this.#absent = this.#grace.forPlanning();
    const cib = this.pending.beginPlan();
    this.#recoveryBans = recoveryBans(cib, this.#absent);
    const hasQuorum = this.#context.quorum() === 'held';
    this.#asked = { ...cib, header: { ...cib.header, hasQuorum, dcId: nodeId(cib, this.#options.self) } };
    this.#ask(this.#asked);
  }

  /**
   * After a settings change, asks the policy engine whether it would have produced the same plan, and continues the
   * transition if so. Agents write attributes and options during start, promote and notify. If each write aborted the
   * transition, a database failover would repeatedly wait for the slowest agent and notify all instances again.
   *
   * The transition is on hold meanwhile, except for the `confirmed` actions and the fencing of lost nodes.
   */
  reconsider(reason: string, confirmed: readonly TransitionAction[] = []): void {
    if (this.#reconsidered !== undefined || this.#asked === undefined || this.#engine.current === undefined) return;
    const isSameConfiguration = this.#asked.configuration === this.#context.cib().configuration;
    const fencing = this.#executable?.actions.filter((action) => isSameConfiguration && this.#fencesLostNode(action));
    this.#feed(this.#engine.step({ type: 'hold', except: [...confirmed, ...(fencing ?? [])] }, this.#context.now));
    if (this.progress === undefined) return;
    this.#ask(withSettingsOf(this.#asked, asIfPresent(this.#context.cib(), this.#absent)));
    this.#reconsidered = { scheduleId: this.#scheduleId, reason, ready: this.#engine.ready() };
  }

  /** Reduces the plan to the fencing of lost nodes. Returns false if nothing is left. */
  keepOnlyFencing(): boolean {
    if (this.#executable === undefined) return false;
    this.#executable = withoutActions(this.#executable, (action) => !this.#fencesLostNode(action));
    return this.#executable.actions.length > 0;
  }

  /** A lost member has no transient attributes, and those of other nodes cannot make its fencing unnecessary. */
  #fencesLostNode({ kind, operation, node = '' }: TransitionAction): boolean {
    const state = kind === 'fence' && operation !== 'on' ? nodeState(this.#context.cib(), node) : undefined;
    return state !== undefined && state.isRemote !== true && isLost(state);
  }

  #ask(about: Cib): void {
    this.changes.runStarted();
    this.#scheduleId += 1;
    const postpones = this.#isLimited || this.#absent.length > 0;
    const limited = this.#context.isQuorumEnding() ? withQuorumEnding(about) : about;
    const marked = postpones ? withPostponement(limited, this.#options.self) : limited;
    const known = policyInput(withConstraints(marked, this.#recoveryBans), about.header.hasQuorum === true);
    const cib = this.#context.isSuperseded() ? withEverythingStopped(known) : known;
    this.#context.emit({ type: 'schedule', scheduleId: this.#scheduleId, cib, at: this.#options.wallClock() });
  }

  /**
   * Consumes the answer to `reconsider`, and returns false for any other. `transition` is undefined if the policy
   * engine failed.
   */
  takeReconsidered(scheduleId: number, transition: Transition | undefined): boolean {
    const question = this.#reconsidered;
    if (question?.scheduleId !== scheduleId) return false;
    this.#reconsidered = undefined;
    const isSame = transition !== undefined && this.#planned !== undefined && isSamePlan(this.#planned, transition);
    const { isCurrent, usable } = this.changes.runEnded();
    if (!isSame) this.abort(question.reason);
    else if (!isCurrent) this.reconsider(question.reason, usable === 'all' ? question.ready : []);
    else this.#feed(this.#engine.step({ type: 'resume' }, this.#context.now));
    return true;
  }

  /**
   * Accepts the policy engine's answer, and returns the part that can be executed now. Returns undefined for a stale
   * answer.
   */
  takePlan(scheduleId: number, transition: Transition): Transition | undefined {
    if (scheduleId !== this.#scheduleId) return undefined;
    this.#planned = transition;
    this.#plannedBy = scheduleId;
    const cib = this.#context.cib();
    const possible = withoutAbsent(this.pending.takePlan(transition), cib, this.#absent);
    const rest = this.#isLimited ? onlyStateless(possible, transition, cib) : possible;
    const isPartial = rest !== transition || transition.isProvisional === true;
    const hasEffect = ({ kind, maintenance }: TransitionAction): boolean =>
      kind !== 'pseudo' || maintenance !== undefined;
    const isAllHeld = (this.#isLimited || this.pending.held.length > 0) && !rest.actions.some(hasEffect);
    this.#needsFollowUp =
      (isPartial && rest.actions.some(({ operation }) => operation === 'stop')) ||
      (transition.needsFollowUp === true && rest.actions.some(({ kind }) => kind === 'rsc'));
    this.#executable = isAllHeld ? { ...rest, actions: [], orderings: [] } : rest;
    return this.#executable;
  }

  /**
   * Saves the input of the first failure in a series. Further failures occur every ten seconds, and would evict all
   * other saved inputs.
   */
  keepFailure(): string | undefined {
    if (this.#isFailing) return undefined;
    this.#isFailing = true;
    const id = this.#makeId('tr');
    const { cause } = this.#history;
    this.#context.emit({ type: 'keepInput', scheduleId: this.#plannedBy, transitionId: id, number: 0, cause });
    return id;
  }

  hasPlanned(): void {
    this.#isFailing = false;
  }

  discardSchedule(): void {
    this.#scheduleId += 1;
  }

  /** Starts the planned transition. */
  carryOut(): void {
    const transition = this.#executable;
    if (transition === undefined) return;
    for (const node of fencedAnyway(transition, this.#absent)) this.#grace.cancel(node);
    this.#hasGivenUp = false;
    this.backoff.transitionStarted();
    const id = this.#makeId('tr');
    this.#history.started(id, transition, this.#plannedBy);
    const nodes = Object.fromEntries(
      transition.actions.flatMap(({ maintenance }) => (maintenance === undefined ? [] : Object.entries(maintenance))),
    );
    if (Object.keys(nodes).length > 0) this.#context.post({ type: 'maintained', nodes });
    const nameOf = (resource: string): string => configuredNames(this.#context.cib().configuration).of(resource);
    this.#feed(this.#engine.step({ type: 'start', transitionId: id, transition, nameOf }, this.#context.now));
  }

  abort(reason: string): void {
    this.noteCause(reason);
    this.#feed(this.#engine.step({ type: 'abort', reason }, this.#context.now));
  }

  timerExpired(id: string): void {
    if (this.pending.timerExpired(id)) return;
    this.#feed(this.#engine.step({ type: 'timerExpired', id }, this.#context.now));
  }

  /** Reports an action's result. Returns true if this DC requested the action and it had the expected result. */
  actionEnded(operationId: string, isDone: boolean, exitCode: number | undefined): boolean {
    const running = this.#running.get(operationId);
    if (running === undefined) return false;
    this.#running.delete(operationId);
    const input = {
      type: 'actionEnded',
      transitionId: running.transitionId,
      action: running.index,
      outcome: isDone ? 'done' : 'failed',
      ...(exitCode === undefined ? {} : { exitCode }),
    } as const;
    this.#feed(this.#engine.step(input, this.#context.now));
    return isDone;
  }

  /**
   * Handles a fencing or unfencing, and returns true if the plan has anticipated its effect. An unfenced node gets
   * transient attributes with the digests of the devices' parameters. Without them the policy engine would request
   * unfencing again and again.
   */
  fenced({ requestId, target, action }: Fenced): boolean {
    const running = this.#running.get(requestId);
    if (running === undefined || action !== 'on')
      return this.actionEnded(requestId, true, undefined) && running?.action.releasesResources !== true;
    const { digests_all: all = null, digests_secure: secure = null } = running.action.meta;
    const at = String(Math.floor(this.#options.wallClock() / 1000));
    const values = { '#node-unfenced': at, '#digests-all': all, '#digests-secure': secure };
    this.#context.post({ type: 'attributes', node: target, values, operationId: requestId });
    return true;
  }

  /** Fails an action whose command was not delivered before the view ended. */
  commandRejected(messageId: number): void {
    const lost = [...this.#running].find(([, running]) => running.messageId === messageId);
    if (lost !== undefined) this.actionEnded(lost[0], false, undefined);
  }

  /** Fails the actions of a node that has left the view, even briefly, because their results may never arrive. */
  nodeGone(node: string): void {
    // Ending an action may start others. They are added to the map, so this loop visits them too.
    for (const [operationId, { action }] of this.#running) {
      if (action.kind !== 'fence' && action.node === node) this.actionEnded(operationId, false, undefined);
    }
  }

  fencingEnded(target: string, outcome: string): void {
    if (outcome === 'ok' || outcome === 'refused') {
      this.#fenceFailures.delete(target);
      return;
    }
    const attempts = (this.#fenceFailures.get(target) ?? 0) + 1;
    this.#fenceFailures.set(target, attempts);
    const max = clusterOption(this.#context.cib().configuration, 'fencing-max-attempts');
    if (outcome !== 'noDevice' && attempts < max) return;
    if (this.#hasGivenUp) this.#alsoGivenUp = target;
    this.#hasGivenUp = true;
  }

  /** Returns a further target that was given up in this step, after the transition had ended for another one. */
  takeAlsoGivenUp(): string | undefined {
    const target = this.#alsoGivenUp;
    this.#alsoGivenUp = undefined;
    return target;
  }

  /** Resets the fencing attempt counters, after a change that may have fixed a device. */
  resetAttempts(): void {
    this.#fenceFailures.clear();
  }

  /** Called when this node becomes the DC of a new view. Clears any backoff, so that it plans immediately. */
  lead(): void {
    this.noteCause(membershipCause);
    this.backoff.cancel();
  }

  /**
   * Called when nothing is being executed. Returns the delay until the next recheck. `keepsCause` is true if a plan is
   * only postponed.
   */
  rest(keepsCause: boolean): number {
    this.backoff.reset();
    if (!keepsCause) this.#history.resetCause();
    const { wallClock } = this.#options;
    const own = clusterOption(this.#context.cib().configuration, 'cluster-recheck-interval');
    const by = this.#planned?.settings.recheckBy;
    const planned = by === undefined ? own : Math.max(1000, by * 1000 - wallClock() + 1);
    return Math.min(own > 0 ? own : planned, planned, this.#hasGivenUp ? retryMs : Number.POSITIVE_INFINITY);
  }

  /** Discards all state when this node stops being the DC. */
  stepDown(): void {
    for (const [operationId, { transitionId, index }] of this.#running) {
      this.#context.emit({ type: 'stopTimer', id: `te.${transitionId}.${index}` });
      this.#running.delete(operationId);
    }
    this.#engine = new TransitionEngine();
    this.pending.clear();
    this.changes.reset();
    this.#aborted.clear();
    this.#ended = undefined;
    this.#lateFailure = undefined;
    this.#planned = undefined;
    this.#executable = undefined;
    this.#asked = undefined;
    this.#reconsidered = undefined;
    this.#scheduleId += 1;
    this.#fenceFailures.clear();
    this.#history.resetCause('a new DC');
  }

  /** Set when the current transition has ended or was aborted, until the DC loop consumes it. */
  #ended: { readonly isDone: boolean } | undefined;
  /** Set when an action of an earlier transition has failed, until the DC loop consumes it. */
  #lateFailure: string | undefined;

  takeEnd(): { readonly isDone: boolean } | undefined {
    const ended = this.#ended;
    this.#ended = undefined;
    return ended;
  }

  takeLateFailure(): string | undefined {
    const reason = this.#lateFailure;
    this.#lateFailure = undefined;
    return reason;
  }

  /** Ids of transitions that were aborted and still have operations in flight. */
  readonly #aborted = new Set<string>();

  #feed(effects: readonly TransitionEffect[]): void {
    for (const effect of effects) {
      switch (effect.type) {
        case 'startTimer':
        case 'stopTimer': {
          const { transitionId, index, ...timer } = effect;
          this.#context.emit({ ...timer, awaits: { type: 'result', operationId: `${transitionId}.${index}` } });
          break;
        }
        case 'runAction':
          this.#run(effect);
          break;
        case 'actionOverdue': {
          const operationId = `${effect.transitionId}.${effect.index}`;
          const running = this.#running.get(operationId);
          if (running !== undefined) this.pending.giveUp(running);
          this.#running.delete(operationId);
          break;
        }
        case 'lateFailure':
          this.#lateFailure ??= effect.reason;
          this.backoff.transitionEnded(true, this.#context.now);
          break;
        case 'transitionAborted':
          this.#aborted.add(effect.transitionId);
          this.#currentEnded(effect, false);
          break;
        case 'transitionEnded':
          this.#history.ended(effect);
          // A cycle in the graph counts as done, because replanning would produce the same graph.
          if (!this.#aborted.delete(effect.transitionId))
            this.#currentEnded(effect, effect.outcome === 'complete' || effect.outcome === 'failed');
          break;
        default:
          return unreachable(effect);
      }
    }
  }

  #currentEnded({ reason, failed }: { readonly reason?: string; readonly failed: number }, isDone: boolean): void {
    if (reason !== undefined) this.noteCause(reason);
    this.#reconsidered = undefined;
    this.backoff.transitionEnded(failed > 0, this.#context.now);
    // Fencing that was given up also counts as done, or it would be planned again immediately.
    this.#ended = { isDone: isDone || this.#hasGivenUp };
  }

  #run({ transitionId, index, action }: Extract<TransitionEffect, { type: 'runAction' }>): void {
    const operationId = `${transitionId}.${index}`;
    const transitionKey = `${index}:${this.#history.number}:${action.expectedExitCode ?? 0}:${transitionId}`;
    const running = { transitionId, index, action, transitionKey, orderedBy: this.#options.self };
    invariant(!this.#running.has(operationId), 'an action is dispatched only once');
    this.#running.set(operationId, running);
    const fencingTimeoutMs = this.#planned?.settings.fencingTimeoutMs ?? 60_000;
    const outcome = this.#dispatcher.dispatch({ operationId, transitionKey, action, fencingTimeoutMs });
    if (outcome.type === 'refused') this.#hasGivenUp = true;
    if (outcome.type !== 'sent') this.actionEnded(operationId, outcome.type === 'done', undefined);
    else if (outcome.messageId !== undefined)
      this.#running.set(operationId, { ...running, messageId: outcome.messageId });
  }
}

/** Operations that are reported by `cancelled` or `forgotten` instead of a result. */
const endsOthers: ReadonlySet<string> = new Set(['cancel', 'delete']);
