/**
 * The cluster resource manager of one node. It dispatches inputs to its components, and handles view changes, quorum
 * changes and shutdown itself.
 *
 * - `replication/agreement.ts` synchronises the CIB and selects the DC in a new view.
 * - `message-applier.ts` applies delivered messages to the CIB.
 * - `member/local-executor.ts` executes the DC's commands.
 * - `dc/dc-loop.ts` and `dc/dc-transitions.ts` plan and run transitions while this node is the DC.
 */
import {
  type Cib,
  clusterOption,
  copiedMachineAttribute,
  Replica,
  requestsClusterStop,
  statelessOnlyAttribute,
} from '@systole/cib';
import {
  byCodeUnit,
  type Instant,
  type QueueUsage,
  type Report,
  StepContext,
  type Subsystem,
  unreachable,
} from '@systole/kernel';
import type { CrmEffect, CrmInput, CrmOptions, LastCommit, ViewMember } from './contract/contract.ts';
import type { CrmContext, QuorumState } from './contract/crm-context.ts';
import type { ControllerMessage, Join, WaitingActions } from './contract/messages.ts';
import type { Rank } from './contract/rank.ts';
import { memberDeparted, report } from './contract/reports.ts';
import { DcLoop, type PlanningWait } from './dc/dc-loop.ts';
import { DcTransitions } from './dc/dc-transitions.ts';
import { LeaseExpiry } from './dc/lease-expiry.ts';
import { OutageWatch } from './dc/outage-watch.ts';
import { PlanningReadiness } from './dc/planning-readiness.ts';
import { TicketExpiry } from './dc/ticket-expiry.ts';
import { UnfencedMigrations } from './dc/unfenced-migrations.ts';
import { ClientRequests, requestsMax } from './member/client-requests.ts';
import { FencingGrace, type GracePeriod } from './member/fencing-grace.ts';
import { escalationTimer, firstViewTimer, GracefulLeave } from './member/graceful-leave.ts';
import { LocalExecutor } from './member/local-executor.ts';
import { LocalNodeState } from './member/local-node-state.ts';
import { LocalQuorum } from './member/local-quorum.ts';
import { RemoteConnections } from './member/remote-connections.ts';
import { MessageApplier } from './message-applier.ts';
import { Agreement } from './replication/agreement.ts';
import { MessageQueue, queuedMessagesMax } from './replication/message-queue.ts';
import type { View } from './replication/view.ts';
import { departureEvents } from './status/alert-events.ts';
import { takenOverService } from './status/leases.ts';
import { isJoined } from './status/node-state.ts';
import { owesReset } from './status/outlived-fencing.ts';
import { describeQuorumEnding, type QuorumEnding, quorumEnding } from './status/quorum-ending.ts';

/** A snapshot of the controller's state, for status output and tests. */
export interface ControllerState {
  readonly state: string;
  readonly dc: string | undefined;
  readonly quorum: QuorumState;
  readonly quorumReason: string;
  /** Set if members have lost the CIB and none has one: an explanation and the remedy. */
  readonly loss: string | undefined;
  readonly viewNumber: number | undefined;
  readonly members: readonly ViewMember[];
  readonly isAgreed: boolean;
  readonly isSettled: boolean;
  /** What the DC's actions are waiting for, as last reported. */
  readonly waitingActions: WaitingActions;
  readonly isLeaving: boolean;
}

export class Controller implements Subsystem<CrmInput, CrmEffect> {
  readonly #options: CrmOptions;
  readonly #replica: Replica;
  readonly #context: CrmContext;
  readonly #messageQueue: MessageQueue;
  readonly #agreement: Agreement;
  readonly #dc: DcTransitions;
  readonly #loop: DcLoop;
  readonly #readiness: PlanningReadiness;
  readonly #requests: ClientRequests;
  readonly #localState: LocalNodeState;
  readonly #quorum: LocalQuorum;
  readonly #grace: FencingGrace;
  /** Quorum has been lost, and `no-quorum-policy=fence` has not been evaluated yet. */
  #isResetDue = false;
  /** Other nodes have taken over resources that this node kept running. It must be reset, and never joins again. */
  #isResetOverdue = false;
  /** Whether the log already says that shutdowns are waiting for resources on other members. */
  #hasReportedWait = false;
  readonly #gracefulLeave: GracefulLeave;
  /** Members of the last view that did not move to the next one together with this node, even if they are back now. */
  #parted: readonly string[] = [];
  readonly #applier: MessageApplier;
  readonly #executor: LocalExecutor;
  readonly #remotes: RemoteConnections;
  readonly #migrations: UnfencedMigrations;
  readonly #tickets: TicketExpiry;
  readonly #leases: LeaseExpiry;
  readonly #outages: OutageWatch;

  constructor(options: CrmOptions) {
    this.#options = options;
    this.#context = Object.assign(new StepContext<CrmEffect>(options.now), {
      cib: () => this.cib,
      quorum: () => this.#quorum.state,
      isSuperseded: () => this.#quorum.isSuperseded,
      ignoresQuorum: () => this.ignoresQuorum,
      isQuorumEnding: () => this.quorumEnding !== undefined,
      quorumReason: () => this.#quorum.reason,
      isQuorumHeldNow: () => this.#quorum.isHeldNow,
      isAgreed: () => this.#agreement.isReached,
      supports: (gate: number) => this.supports(gate),
      post: (message: ControllerMessage) => this.#post(message),
      withdraw: (messageId: number) => this.#messageQueue.withdraw(messageId),
      wasSent: (messageId: number) => this.#messageQueue.wasSent(messageId),
    });
    this.#messageQueue = new MessageQueue(this.#context);
    this.#replica = new Replica(options.saved?.state);
    this.#grace = new FencingGrace({
      options,
      context: this.#context,
      isDc: () => this.#loop.dcName === options.self,
      members: () => this.#agreement.view?.members ?? [],
    });
    this.#migrations = new UnfencedMigrations(options, this.#context);
    this.#dc = new DcTransitions(options, this.#context, this.#grace, this.#migrations);
    this.#tickets = new TicketExpiry(this.#context, options.wallClock);
    this.#leases = new LeaseExpiry(this.#context);
    this.#outages = new OutageWatch(options, this.#context, () => this.#loop.dcName === options.self);
    this.#requests = new ClientRequests(options, this.#context);
    this.#readiness = new PlanningReadiness(options);
    this.#localState = new LocalNodeState(options.self, options.incarnation, options.watchdogMs);
    if (options.isCopiedMachine === true) this.#localState.keepAttributes({ [copiedMachineAttribute]: 'true' });
    if (options.isWatchdogMissing === true)
      this.#localState.keepAttributes({ [statelessOnlyAttribute]: 'no-watchdog' });
    this.#quorum = new LocalQuorum(options);
    this.#gracefulLeave = new GracefulLeave(options, this.#localState, this.#context);
    this.#agreement = new Agreement({
      options,
      context: this.#context,
      replica: this.#replica,
      messageQueue: this.#messageQueue,
      localState: this.#localState,
      replaced: (before, after) => {
        this.#isResetOverdue ||= owesReset(before.cib, after.cib, options);
        this.#grace.permits.revoke();
        this.#requests.replaced(before, after);
        this.#remotes.cibChanged(before.cib, after.cib);
      },
      agreed: (view) => this.#agreed(view),
    });
    this.#loop = new DcLoop({
      options,
      dc: this.#dc,
      readiness: this.#readiness,
      quorum: this.#quorum,
      grace: this.#grace,
      view: () => this.#agreement.view,
      context: this.#context,
      position: () => this.#applier.position,
      isUnchangedSince: (position) => this.#applier.isUnchangedSince(position),
      compareCibs: () => this.#agreement.compareCibs(),
    });
    this.#executor = new LocalExecutor(this.#context, {
      options,
      quorum: this.#quorum,
      localState: this.#localState,
      gracefulLeave: this.#gracefulLeave,
      undeliverable: (operationId) => this.#dc.actionEnded(operationId, false, undefined),
    });
    this.#remotes = new RemoteConnections(this.#context, {
      options,
      disconnected: (node) => this.#dc.nodeGone(node),
    });
    this.#applier = new MessageApplier(this.#context, {
      options,
      replica: this.#replica,
      messageQueue: this.#messageQueue,
      agreement: this.#agreement,
      dc: this.#dc,
      loop: this.#loop,
      readiness: this.#readiness,
      outages: this.#outages,
      grace: this.#grace,
      requests: this.#requests,
      localState: this.#localState,
      gracefulLeave: this.#gracefulLeave,
      executor: this.#executor,
      remotes: this.#remotes,
      resetIfTakenOver: (join) => this.#resetIfTakenOver(join),
    });
  }

  /** The reason, if any, why an operation must not start on this node now. */
  refusalOf(operation: string, resource: string): string | undefined {
    return this.#executor.refusalOf(operation, resource);
  }

  /** The dampened updates of a node's attributes that this member has accepted, and that are not in the CIB yet. */
  pendingAttributes(node: string): ReadonlyMap<string, string | null> {
    return this.#requests.dampening.valuesOf(node);
  }

  get cib(): Cib {
    return this.#replica.cib;
  }

  get replica(): Replica {
    return this.#replica;
  }

  get rank(): Rank {
    return this.#agreement.rank;
  }

  /** The rank that a change in this view gives the CIB or the settings. */
  get rankOfChange(): Rank {
    return this.#agreement.rankOfChange;
  }

  get lastCommit(): LastCommit | undefined {
    return this.#agreement.lastCommit;
  }

  get transitions(): DcTransitions {
    return this.#dc;
  }

  get state(): ControllerState {
    const { view, loss } = this.#agreement;
    const isHeld = this.#quorum.state === 'held';
    return {
      state: this.#loop.state,
      dc: this.#loop.dcName,
      // Votes alone are of no use without a CIB.
      quorum: isHeld && loss !== undefined ? 'uncertain' : this.#quorum.state,
      quorumReason: (isHeld ? loss : undefined) ?? this.#quorum.reason,
      loss,
      viewNumber: view?.number,
      members: view?.members ?? [],
      isAgreed: this.#agreement.isReached,
      isSettled: this.#applier.isSettled,
      waitingActions: this.#loop.waitingActions,
      isLeaving: this.#gracefulLeave.isUnderWay,
    };
  }

  /** All that a busy DC has left to do; undefined unless that is known. */
  get remainingActions(): WaitingActions['actions'] | undefined {
    return this.#loop.remainingActions;
  }

  /** Why the DC is not planning yet, as far as this node knows, and the latest time at which it will. */
  get planningWait(): PlanningWait | undefined {
    return this.#loop.waiting;
  }

  /** Lost nodes whose fencing is postponed by a grace period. */
  get gracePeriods(): readonly GracePeriod[] {
    return this.#grace.periods;
  }

  /** Set while the members that are shutting down are needed for quorum, and losing it would reset another member. */
  get quorumEnding(): QuorumEnding | undefined {
    const { haveQuorum } = this.#options;
    const { view, isReached } = this.#agreement;
    if (haveQuorum === undefined || view === undefined || !isReached || this.#quorum.state !== 'held') return undefined;
    return quorumEnding(this.cib, { members: view.members.map(({ name }) => name), haveQuorum });
  }

  /** Whether every member has the behavior that a gate of `feature-set.ts` names. */
  supports(gate: number): boolean {
    return this.#agreement.commonFeatureSet >= gate;
  }

  /** Whether this node may act without quorum, because of `no-quorum-policy=ignore`. */
  get ignoresQuorum(): boolean {
    return this.#quorum.policy(this.cib) === 'ignore';
  }

  /** Whether the view is agreed, and its CIB lists this run of the daemon as a member. */
  get hasJoined(): boolean {
    return this.#agreement.isReached && this.#localState.isMember(this.cib);
  }

  get queueUsage(): readonly QueueUsage[] {
    return [
      { queue: 'crm outbox', count: this.#messageQueue.waitingCount, max: queuedMessagesMax },
      this.#agreement.queueUsage,
      { queue: 'crm requests', count: this.#requests.waitingCount, max: requestsMax },
    ];
  }

  step(input: CrmInput, now: Instant): readonly CrmEffect[] {
    const effects = this.#context.begin(now);
    this.#handle(input);
    this.#tickets.watch();
    if (this.#loop.dcName === this.#options.self) this.#leases.watch(this.#agreement.view, this.#quorum.exclusiveAt);
    this.#migrations.watch();
    this.#outages.watch(this.#applier.isSettled);
    for (const reason of this.#grace.takeEnded()) this.#loop.statusChanged(reason);
    this.#applyNoQuorumPolicy();
    this.#loop.takeTransitionEnd();
    this.#reportWaitingShutdowns();
    return effects;
  }

  #handle(input: CrmInput): void {
    switch (input.type) {
      case 'expectNodes':
        this.#readiness.expect(input.nodes);
        break;
      case 'lrmReady':
        this.#localState.found(input.history, input.isPartial);
        this.#joinIfNeeded();
        break;
      case 'viewEnding':
        this.#parted = (this.#agreement.view?.members ?? [])
          .map(({ name }) => name)
          .filter((name) => !input.survivors.includes(name));
        this.#agreement.viewEnding(input.survivors);
        this.#messageQueue.close();
        break;
      case 'viewInstalled':
        this.#viewInstalled(input);
        break;
      case 'viewActive':
        if (this.#agreement.viewActive()) this.#loop.take({ type: 'viewActivated' });
        break;
      case 'quorum':
        this.#quorumChanged(input);
        break;
      case 'delivered':
        this.#applier.delivered(input);
        break;
      case 'rejected':
        // Any other reason means that the view is ending. The installation of the next one settles all undelivered
        // messages.
        if (input.reason === 'tooLarge') this.#rejected(input.messageId, input.reason);
        break;
      case 'scheduled':
        this.#loop.scheduled(input);
        break;
      case 'operationEnded': {
        const { type: _type, ...result } = input;
        const view = this.#grace.periods.length > 0 ? this.#agreement.view?.number : undefined;
        this.#post({ type: 'result', ...result, ...(view === undefined ? {} : { view }) });
        break;
      }
      case 'operationCancelled':
        if (input.operationId !== undefined || input.removed.length > 0) {
          const { operationId = '', resource, removed } = input;
          this.#post({ type: 'cancelled', operationId, resource, removed });
        }
        break;
      case 'historyForgotten': {
        const { operationId = '', resource, records } = input;
        if (operationId !== '') {
          this.#post({ type: 'forgotten', operationId, resource, ...(records === undefined ? {} : { records }) });
        }
        break;
      }
      case 'fenceEnded':
        this.#fenceEnded(input);
        break;
      case 'heard':
        this.#grace.heard(input.nodes);
        break;
      case 'poweredOff':
        this.#grace.poweredOff(input.target, input.devices);
        break;
      case 'request':
        if (!this.#bufferEarlyAttributes(input)) {
          this.#requests.take(input.requestId, input.request);
        }
        break;
      case 'alerted':
        this.#post(input);
        break;
      case 'remoteTold':
        this.#post({ ...input, type: 'relayed' });
        break;
      case 'remoteReached':
        this.#remotes.reachabilityChanged(input);
        break;
      case 'acceptLoss':
        this.#agreement.acceptLoss();
        break;
      case 'proceed':
        this.#agreement.confirm(input);
        break;
      case 'shutDown':
        this.#shutDown(input.reason);
        break;
      case 'timerExpired':
        this.#timerExpired(input.id);
        break;
      default:
        unreachable(input);
    }
  }

  // ---- views ------------------------------------------------------------------------------------------------------

  #viewInstalled(input: Extract<CrmInput, { type: 'viewInstalled' }>): void {
    this.#messageQueue.close();
    const undelivered = this.#messageQueue.undelivered;
    this.#grace.permits.viewInstalled({
      previous: this.#agreement.view?.members.map(({ name }) => name) ?? [],
      members: input.members.map(({ name }) => name),
      knowsAllCommands:
        this.#agreement.isReached &&
        this.#loop.dcName === this.#options.self &&
        !this.#messageQueue.hasUndeliveredCommand,
      cib: this.cib,
    });
    this.#agreement.viewInstalled(input);
    this.#applier.viewInstalled(input.number);
    this.#quorum.viewInstalled();
    const departed = input.departed.filter(({ name }) => name !== this.#options.self);
    const gone = departed.map(({ name, cause }) => `${name} ${cause === 'left' ? 'has left' : 'is lost'}`);
    if (gone.length > 0) this.#dc.noteCause(gone.join(', '));
    for (const member of departed)
      this.#context.emit(memberDeparted(member, clusterOption(this.cib.configuration, 'fencing-enabled')));
    const before = this.cib;
    this.#applier.applyDepartures(departed);
    const after = this.cib;
    for (const event of departureEvents(input.number, departed, before, after))
      this.#context.emit({ type: 'alert', event });
    this.#loop.take({ type: 'viewEnded' });
    for (const messageId of undelivered) this.#rejected(messageId, 'viewEnded');
    // Their results for this node's transition may have been delivered in another view. Even if they are back in this
    // one, the DC would wait for results that it has missed.
    for (const name of this.#parted) this.#dc.nodeGone(name);
    this.#remotes.cibChanged(before, after);
  }

  #agreed(view: View): void {
    if (this.#isResetOverdue)
      return this.#reset('the other nodes declared it down while it was still running services, as after a suspension');
    const dc = this.#agreement.reached(view);
    this.#context.emit({ type: 'integrated', number: view.number, dc });
    this.#agreement.confirm();
    const members = view.members.map(({ name }) => name);
    const text = `${dc} is the DC; members: ${members.toSorted(byCodeUnit).join(', ')}`;
    this.#report('info', 'dc.elected', text, { dc, members, view: view.number });
    for (const { name: node, incarnation } of view.members) {
      if (isJoined(this.cib, node, incarnation))
        this.#context.emit({ type: 'memberJoined', node, incarnation, isConflictFree: true });
    }
    if (dc !== this.#options.self) this.#dc.stepDown();
    // The join must precede the queued results. It carries older history, and would otherwise overwrite a failure that
    // is never reported again.
    this.#joinIfNeeded();
    if (this.#isResetOverdue) return;
    this.#messageQueue.open();
    this.#gracefulLeave.ask();
    for (const waiting of this.#agreement.takeHeld()) this.#applier.apply(waiting);
    this.#requests.agreed();
    this.#loop.take({ type: 'agreed', dc });
  }

  /** Buffers attributes that are set before this node can join; they are sent with the join. Returns true if it did. */
  #bufferEarlyAttributes({ requestId, request }: Extract<CrmInput, { type: 'request' }>): boolean {
    if (request.type !== 'setAttributes' || request.node !== this.#options.self || this.#localState.isKnown)
      return false;
    if (requestsClusterStop(request.values)) return false;
    this.#localState.keepAttributes(request.values);
    this.#context.emit({ type: 'answer', requestId, answer: { ok: true, value: {} } });
    return true;
  }

  /** Reports this node's resources to the members, if the CIB does not list this incarnation as a member. */
  #joinIfNeeded(): void {
    const { view } = this.#agreement;
    if (view?.agreedAt === undefined) return;
    const join = this.#localState.join(this.cib, view.number);
    if (join === undefined) return;
    this.#resetIfTakenOver(join);
    if (!this.#isResetOverdue) this.#messageQueue.post(join, true);
  }

  #resetIfTakenOver({ history }: Join): void {
    const service = takenOverService(this.cib, this.#options.self, history);
    if (service !== undefined)
      this.#reset(`${service} has failed over to another node (fast failover), and its volume is still in use here`);
  }

  #reset(reason: string): void {
    this.#isResetOverdue = true;
    this.#report('error', 'node.resets', `${this.#options.self} resets itself, because ${reason}`);
    this.#context.emit({ type: 'resetSelf', reason, isOverdue: true });
  }

  // ---- quorum -----------------------------------------------------------------------------------------------------

  #quorumChanged(input: Extract<CrmInput, { type: 'quorum' }>): void {
    const wasSuperseded = this.#quorum.isSuperseded;
    const before = this.#quorum.changed(input, this.#context.now);
    const { state, reason, soloVoters } = input;
    this.#agreement.confirm(soloVoters && { type: 'voters', soloVoters });
    if (before !== state || wasSuperseded !== this.#quorum.isSuperseded) {
      const level = state === 'lost' ? 'warn' : state === 'held' ? 'info' : 'debug';
      this.#report(level, `quorum.${state}`, `quorum ${state}: ${reason}`);
      if (state !== 'uncertain') this.#loop.statusChanged(`quorum ${state}`);
    }
    // Another partition may take over the remote nodes. Their resources keep running.
    if (state === 'lost' && !this.ignoresQuorum)
      this.#context.emit({ type: 'releaseRemotes', reason: 'this member has no quorum' });
    if (state !== before && [state, before].includes('lost')) this.#grace.permits.revoke();
    if (state !== before) this.#isResetDue = state === 'lost';
    this.#messageQueue.quorum(state === 'held');
    if (state === 'uncertain') this.#loop.take({ type: 'unfit' });
    this.#requests.quorumChanged();
    this.#loop.checkReadiness();
  }

  #applyNoQuorumPolicy(): void {
    if (!this.#isResetDue || this.#quorum.state !== 'lost' || this.#grace.quorumWait() !== undefined) return;
    this.#isResetDue = false;
    if (this.#gracefulLeave.isUnderWay) return;
    const reason = this.#quorum.resetReason(this.cib);
    if (reason === undefined) return;
    this.#report('error', 'node.resets', reason);
    this.#context.emit({ type: 'resetSelf', reason });
  }

  // ---- messages ---------------------------------------------------------------------------------------------------

  #rejected(messageId: number, reason: string): void {
    const message = this.#messageQueue.rejected(messageId, reason !== 'tooLarge');
    if (reason === 'tooLarge') this.#requests.tooLarge(messageId);
    else this.#requests.interrupted(messageId);
    if (message?.type === 'state' && reason === 'tooLarge') this.#agreement.stateTooLarge();
    if (message?.type === 'join') this.#localState.joinRejected();
    if (message?.type === 'perform') this.#dc.commandRejected(messageId);
  }

  #post(message: ControllerMessage): number {
    return this.#messageQueue.post(message);
  }

  #fenceEnded(input: Extract<CrmInput, { type: 'fenceEnded' }>): void {
    const { requestId, target, action, outcome, devices, executor, incarnation, reason } = input;
    this.#dc.fencingEnded(target, outcome);
    if (outcome === 'ok') {
      const at = Math.floor(this.#options.wallClock() / 1000);
      this.#post({
        type: 'fenced',
        requestId,
        target,
        action,
        devices,
        at,
        ...(executor === undefined ? {} : { executor }),
        ...(incarnation === undefined ? {} : { incarnation }),
      });
    } else {
      const fields = { target, action, outcome };
      if (outcome === 'refused') {
        this.#report('warn', 'fencing.refused', `${target} is not fenced: ${reason}`, fields);
      } else {
        this.#report('error', 'fencing.failed', `could not fence ${target} (${action}): ${reason}`, fields);
      }
      this.#dc.actionEnded(requestId, false, undefined);
    }
    this.#requests.fenceEnded(input);
  }

  // ---- leaving ----------------------------------------------------------------------------------------------------

  #shutDown(reason: string): void {
    if (this.#gracefulLeave.isUnderWay) return;
    this.#gracefulLeave.begin(reason);
    if (this.#agreement.view === undefined) this.#gracefulLeave.awaitFirstView();
    if (!this.#agreement.isReached) return; // the request is sent once the view has a DC
    this.#gracefulLeave.ask();
  }

  #reportWaitingShutdowns(): void {
    if (!this.#agreement.isReached || this.#quorum.state === 'uncertain') return;
    const ending = this.quorumEnding;
    const isWaiting = ending !== undefined && ending.stops.length > 0;
    if (isWaiting && !this.#hasReportedWait)
      this.#report('warn', 'quorum.ending', describeQuorumEnding(ending), { leaving: ending.leaving });
    this.#hasReportedWait = isWaiting;
  }

  // ---- helpers ----------------------------------------------------------------------------------------------------

  #timerExpired(id: string): void {
    if (this.#loop.timerExpired(id) || this.#outages.timerExpired(id) || this.#requests.dampening.timerExpired(id))
      return;
    if (this.#migrations.timerExpired(id)) return;
    const expired = this.#tickets.expired(id);
    if (expired !== undefined) {
      if (expired.length > 0) this.#loop.statusChanged(`not renewed in time: ticket ${expired.join(' ')}`);
      return;
    }
    if (id === escalationTimer) {
      this.#gracefulLeave.escalate();
    } else if (id === firstViewTimer) {
      if (this.#agreement.view === undefined) this.#gracefulLeave.ask();
    } else if (id.startsWith('te.')) {
      this.#dc.timerExpired(id);
    } else if (id.startsWith('crm.request.')) {
      this.#requests.timerExpired(id);
    }
  }

  #report(level: Report['level'], event: string, text: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#context.emit(report(level, event, text, fields));
  }
}
