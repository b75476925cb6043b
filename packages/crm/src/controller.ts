/**
 * The cluster resource manager of one node: keeps this node's copy of the CIB equal to all members' by applying what
 * is delivered in the agreed order, carries out what the DC orders for this node, and is the DC when it is its turn.
 *
 * How a view comes to one CIB and a DC is in `replication/agreement.ts`, what a DC does and when in `dc/dc-loop.ts` and
 * `dc/dc-transitions.ts`.
 *
 * A node that was paused may still believe in a quorum that others hold by now. So messaging says `uncertain` in the first
 * step after a pause, and an order to start something is carried out only while quorum is held at that moment.
 */
import { type Cib, clusterOption, copiedMachineAttribute, Replica } from '@systole/cib';
import {
  type QueueUsage,
  type Instant,
  outcomeInWords,
  StepContext,
  type Subsystem,
  unreachable,
} from '@systole/kernel';
import { Agreement, type Delivered } from './replication/agreement.ts';
import { type Applied, applyDepartures, applyMessage, newsOf, withNewNodes } from './replication/apply-message.ts';
import { ClientRequests, requestsMax } from './member/client-requests.ts';
import type {
  CrmEffect,
  CrmInput,
  CrmOptions,
  LastCommit,
  RemoteOrder,
  Report,
  ViewMember,
} from './context/contract.ts';
import type { CrmContext, QuorumState } from './context/crm-context.ts';
import { clearedCauses, DcTransitions } from './dc/dc-transitions.ts';
import { DcLoop, type PlanningWait } from './dc/dc-loop.ts';
import { isTicketRenewal, TicketExpiry } from './dc/ticket-expiry.ts';
import {
  connectsRemoteNodes,
  holdsRemoteNodes,
  knowsBundles,
  reportsOutages,
  sharesAlerts,
  supportsFencingGrace,
  tellsMigrations,
} from './context/feature-set.ts';
import { keepGaveWay } from './replication/gave-way.ts';
import { PlanningReadiness } from './dc/planning-readiness.ts';
import { escalationTimer, firstViewTimer, GracefulLeave } from './member/graceful-leave.ts';
import {
  checkMessage,
  clusterAuthor,
  type ControllerMessage,
  type Perform,
  type Position,
  type WaitingActions,
} from './context/messages.ts';
import {
  configurationChanged,
  memberDeparted,
  nodeFenced,
  operationEnded,
  operationName,
  ranTwice,
  report,
} from './context/reports.ts';
import { readOrder } from './member/read-order.ts';
import { MigrationOrders } from './member/migration-orders.ts';
import type { Arrival } from './status/open-migrations.ts';
import { MessageQueue, queuedMessagesMax } from './replication/message-queue.ts';
import { alertEvents, departureEvents } from './status/alert-events.ts';
import { fencingWithheld } from './status/fencing-failures.ts';
import { noteOf, secondCopies } from './status/second-copies.ts';
import { LocalNodeState } from './member/local-node-state.ts';
import { FencingGrace, type GracePeriod } from './member/fencing-grace.ts';
import { LocalQuorum } from './member/local-quorum.ts';
import { hasKeptRules, isAnyoneLost } from './status/begun-alone.ts';
import { isJoined, nodeState, transientAttributes } from './status/node-state.ts';
import { mayActivate } from './status/operations.ts';
import { OutageWatch } from './dc/outage-watch.ts';
import { holderOf, nodesLetGo, remoteTerm, unknownRemotes, withNewRemoteNodes } from './status/remote-nodes.ts';
import type { View } from './replication/view.ts';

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
  /** Why this node, as DC, is not planning yet, and the latest time at which it will. */
  readonly waiting?: PlanningWait;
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
  readonly #gracefulLeave: GracefulLeave;
  /** Members of the last view that did not move to the next one together with this node, even if they are back now. */
  #parted: readonly string[] = [];
  #position: Position = { view: 0, sequence: 0 };
  #lastChange: Position = { view: 0, sequence: 0 };
  #settledAsOf: Position | undefined;
  readonly #migrationOrders = new MigrationOrders();
  /** The common feature set when this node last had quorum. */
  #lastFeatureSet = connectsRemoteNodes;
  readonly #tickets: TicketExpiry;
  readonly #outages: OutageWatch;

  constructor(options: CrmOptions) {
    this.#options = options;
    this.#context = Object.assign(new StepContext<CrmEffect>(options.now), {
      cib: () => this.cib,
      quorum: () => this.#quorum.state,
      quorumReason: () => this.#quorum.reason,
      isQuorumHeldNow: () => this.#quorum.isHeldNow,
      isAgreed: () => this.#agreement.isReached,
      post: (message: ControllerMessage) => this.#post(message),
      withdraw: (messageId: number) => this.#messageQueue.withdraw(messageId),
      wasSent: (messageId: number) => this.#messageQueue.wasSent(messageId),
    });
    this.#messageQueue = new MessageQueue(this.#context);
    this.#replica = new Replica(options.saved?.state);
    this.#grace = new FencingGrace({
      options,
      context: this.#context,
      isSupported: () => this.#agreement.commonFeatureSet >= supportsFencingGrace,
      isDc: () => this.#loop.dcName === options.self,
    });
    this.#dc = new DcTransitions(options, this.#context, this.#grace);
    this.#tickets = new TicketExpiry(this.#context, options.wallClock);
    this.#outages = new OutageWatch(
      options,
      this.#context,
      () => this.#loop.dcName === options.self && this.#agreement.commonFeatureSet >= reportsOutages,
    );
    this.#requests = new ClientRequests(options, this.#context);
    this.#readiness = new PlanningReadiness(options);
    this.#localState = new LocalNodeState(options.self, options.incarnation, options.watchdogMs);
    if (options.isCopiedMachine === true) this.#localState.keepAttributes({ [copiedMachineAttribute]: 'true' });
    this.#quorum = new LocalQuorum(options);
    this.#gracefulLeave = new GracefulLeave(options, this.#localState, this.#context);
    this.#agreement = new Agreement({
      options,
      context: this.#context,
      replica: this.#replica,
      messageQueue: this.#messageQueue,
      localState: this.#localState,
      replaced: (before, after) => this.#requests.replaced(before, after),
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
      position: () => this.#position,
      compareCibs: () => this.#agreement.compareCibs(),
    });
  }

  /** The reason, if any, why an operation must not start on this node now. */
  refusalOf(operation: string): string | undefined {
    if (!mayActivate(operation) || this.#quorum.mayStart(this.cib, operation)) return undefined;
    return this.#quorum.state === 'held'
      ? 'the membership is changing'
      : `quorum is ${this.#quorum.state} on this node`;
  }

  get cib(): Cib {
    return this.#replica.cib;
  }

  get replica(): Replica {
    return this.#replica;
  }

  get lineage(): number {
    return this.#agreement.lineage;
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
      isSettled: this.#isSettled(),
      waitingActions: this.#loop.waitingActions,
      isLeaving: this.#gracefulLeave.isUnderWay,
      ...(this.#loop.waiting === undefined ? {} : { waiting: this.#loop.waiting }),
    };
  }

  /** Lost nodes whose fencing is postponed by a grace period. */
  get gracePeriods(): readonly GracePeriod[] {
    return this.#grace.periods;
  }

  /** Whether all members support sharing which alerts were delivered. */
  get sharesAlerts(): boolean {
    return this.#agreement.commonFeatureSet >= sharesAlerts;
  }

  /** Whether all members can run a primitive inside a bundle. */
  get knowsBundles(): boolean {
    return this.#agreement.commonFeatureSet >= knowsBundles;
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
    this.#take(input);
    this.#tickets.watch();
    this.#outages.watch(this.#isSettled());
    for (const reason of this.#grace.takeEnded()) this.#loop.news(reason);
    this.#resetIfPolicySaysSo();
    this.#loop.takeTransitionEnd();
    return effects;
  }

  #take(input: CrmInput): void {
    switch (input.type) {
      case 'expectNodes':
        this.#readiness.expect(input.nodes);
        break;
      case 'lrmReady':
        this.#localState.found(input.history);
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
        this.#delivered(input);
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
        this.#post({ type: 'result', ...result });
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
      case 'poweredOff':
        this.#grace.poweredOff(input.target, input.devices);
        break;
      case 'request':
        if (!this.#takeEarly(input)) {
          this.#requests.take(input.requestId, input.request);
        }
        break;
      case 'alerted':
        if (this.sharesAlerts) this.#post(input);
        break;
      case 'remoteTold':
        this.#post({ ...input, type: 'relayed' });
        break;
      case 'remoteReached':
        this.#remoteReached(input);
        break;
      case 'acceptLoss':
        this.#agreement.acceptLoss();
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
    this.#agreement.viewInstalled(input);
    this.#settledAsOf = undefined;
    this.#position = { view: input.number, sequence: 0 };
    this.#lastChange = this.#position;
    this.#quorum.viewInstalled();
    const departed = input.departed.filter(({ name }) => name !== this.#options.self);
    const gone = departed.map(({ name, cause }) => `${name} ${cause === 'left' ? 'has left' : 'is lost'}`);
    if (gone.length > 0) this.#dc.noteCause(gone.join(', '));
    for (const member of departed) this.#context.emit(memberDeparted(member));
    for (const event of departureEvents(input.number, departed)) this.#context.emit({ type: 'alert', event });
    const before = this.cib;
    const applied = applyDepartures(before, departed, this.#agreement.commonFeatureSet);
    this.#replace(applied.cib);
    this.#forget(applied);
    this.#loop.take({ type: 'viewEnded' });
    for (const messageId of undelivered) this.#rejected(messageId, 'viewEnded');
    // Their results for this node's transition may have been delivered in another view. Even if they are back in this
    // one, the DC would wait for results that it has missed.
    for (const name of this.#parted) this.#dc.nodeGone(name);
    this.#letGo(before, applied.cib);
  }

  #agreed(view: View): void {
    const dc = this.#agreement.reached(view, this.#quorum.state === 'held');
    this.#context.emit({ type: 'integrated', number: view.number, dc });
    if (this.#quorum.state === 'held') this.#context.emit({ type: 'confirmed' });
    const members = view.members.map(({ name }) => name);
    const text = `${dc} is the DC of ${members.join(' ')} (view ${view.number})`;
    this.#report('info', 'dc.elected', text, { dc, members, view: view.number });
    for (const { name: node, incarnation } of view.members) {
      if (isJoined(this.cib, node, incarnation))
        this.#context.emit({ type: 'memberJoined', node, incarnation, hasKeptRules: true });
    }
    if (dc !== this.#options.self) this.#dc.stepDown();
    // The join must precede the queued results. It carries older history, and would otherwise overwrite a failure that
    // is never reported again.
    this.#joinIfNeeded();
    this.#messageQueue.open();
    this.#askToLeave();
    for (const waiting of this.#agreement.takeHeld()) this.#apply(waiting);
    this.#requests.agreed();
    this.#beginWithRemotes(dc);
    this.#loop.take({ type: 'agreed', dc });
  }

  /**
   * Registers the configured remote nodes once an upgrade is complete. Older DCs never connected to them, so they are
   * not lost, and must not be fenced for being unreachable.
   */
  #beginWithRemotes(dc: string | undefined): void {
    if (this.#quorum.state !== 'held' || !this.#agreement.isReached) return;
    const before = this.#lastFeatureSet;
    this.#lastFeatureSet = this.#agreement.commonFeatureSet;
    if (dc !== this.#options.self || before >= connectsRemoteNodes || this.#lastFeatureSet < connectsRemoteNodes)
      return;
    const nodes = unknownRemotes(this.cib);
    if (nodes.length > 0) this.#post({ type: 'newRemotes', nodes });
  }

  /** Buffers attributes that are set before this node can join; they are sent with the join. Returns true if it did. */
  #takeEarly({ requestId, request }: Extract<CrmInput, { type: 'request' }>): boolean {
    if (request.type !== 'setAttributes' || request.node !== this.#options.self || this.#localState.isKnown)
      return false;
    this.#localState.keepAttributes(request.values);
    this.#context.emit({ type: 'answer', requestId, answer: { ok: true, value: {} } });
    return true;
  }

  /** Reports this node's resources to the members, if the CIB does not list this incarnation as a member. */
  #joinIfNeeded(): void {
    const { view } = this.#agreement;
    if (view?.agreedAt === undefined) return;
    const join = this.#localState.join(this.cib, view.number);
    if (join !== undefined) this.#messageQueue.post(join, true);
  }

  // ---- quorum -----------------------------------------------------------------------------------------------------

  #quorumChanged(input: Extract<CrmInput, { type: 'quorum' }>): void {
    const before = this.#quorum.changed(input, this.#context.now);
    const { state, reason } = input;
    if (state === 'held' && before !== 'held') {
      this.#agreement.quorumHeld();
      if (this.#agreement.isReached) this.#context.emit({ type: 'confirmed' });
    }
    if (before !== state) {
      const level = state === 'lost' ? 'warn' : state === 'held' ? 'info' : 'debug';
      this.#report(level, `quorum.${state}`, `quorum ${state}: ${reason}`);
      if (state !== 'uncertain') this.#loop.news(`quorum ${state}`);
    }
    // Another partition may take over the remote nodes. Their resources keep running.
    if (state === 'lost' && clusterOption(this.cib.configuration, 'no-quorum-policy') !== 'ignore')
      this.#context.emit({ type: 'releaseRemotes', reason: 'this member has no quorum' });
    if (state !== before) this.#isResetDue = state === 'lost';
    this.#messageQueue.quorum(state === 'held');
    if (state === 'uncertain') this.#loop.take({ type: 'unfit' });
    this.#requests.quorumChanged();
    this.#beginWithRemotes(this.#loop.dcName);
    this.#loop.checkReadiness();
  }

  #resetIfPolicySaysSo(): void {
    if (!this.#isResetDue || this.#quorum.state !== 'lost' || this.#grace.quorumWait() !== undefined) return;
    this.#isResetDue = false;
    if (this.#gracefulLeave.isUnderWay) return;
    const reason = this.#quorum.resetReason(this.cib);
    if (reason === undefined) return;
    this.#report('error', 'node.resets', reason);
    this.#context.emit({ type: 'resetSelf', reason });
  }

  // ---- messages ---------------------------------------------------------------------------------------------------

  #delivered(input: Extract<CrmInput, { type: 'delivered' }>): void {
    const { from, position, isTransitional, messageId } = input;
    if (messageId !== undefined) this.#messageQueue.delivered(messageId);
    const checked = checkMessage(input.message);
    if (!checked.ok) {
      this.#report('error', 'message.refused', `ignored an invalid message from ${from}: ${checked.error}`, { from });
      return;
    }
    const message = checked.value;
    this.#position = position;
    if (message.type === 'hello') {
      if (!isTransitional) this.#agreement.helloDelivered(from, message);
    } else if (message.type === 'state') {
      if (!isTransitional) this.#agreement.stateDelivered(from, message);
    } else if (message.type === 'statePart') {
      if (!isTransitional) this.#agreement.statePartDelivered(from, message);
    } else {
      const delivered = { from, position, isTransitional, message, ...(messageId === undefined ? {} : { messageId }) };
      if (this.#agreement.isReached) this.#apply(delivered);
      else this.#agreement.hold(delivered);
      // Only the DC can declare the cluster idle again, so every change that ends the idle state must make it plan.
      if (this.#lastChange === position && this.#loop.state === 'dc.idle') this.#loop.news('a CIB change');
    }
  }

  #apply(delivered: Delivered): void {
    const { from, message, messageId, position, isTransitional } = delivered;
    const before = this.cib;
    if (message.type === 'change' && message.change.edits.length > 0) {
      this.#applyChange(delivered);
      return;
    }
    if (message.type === 'gaveWay') {
      if (!keepGaveWay(this.#replica, message)) return;
      this.#lastChange = position;
      this.#context.emit({ type: 'cibChanged', before, after: this.cib, isConfiguration: true, isWhole: false });
      return;
    }
    const news: readonly Delivered[] =
      message.type === 'relayed'
        ? newsOf(before, from, message).map((told) => ({ ...delivered, from: message.node, message: told }))
        : [delivered];
    for (const { from: node, message: told } of news) {
      if (told.type !== 'join') continue;
      const { incarnation, begunAlone = [] } = told;
      const isWell = hasKeptRules(before, node, begunAlone);
      this.#context.emit({ type: 'memberJoined', node, incarnation, hasKeptRules: isWell });
    }
    const applied = applyMessage(before, from, message, this.#agreement.commonFeatureSet, position);
    const after = applied.ok ? applied.value.cib : before;
    this.#replace(after);
    const isPrivate = message.type === 'attributes' && message.isPrivate === true;
    if (after !== before && !isPrivate) this.#lastChange = position;
    // This must precede reporting the action's end to the transition, which could otherwise proceed to a start
    // elsewhere.
    if (applied.ok) this.#forget(applied.value);
    if (messageId !== undefined) this.#requests.delivered(messageId, { isTransitional });
    this.#letGo(before, after);
    for (const event of alertEvents(news, before, after)) this.#context.emit({ type: 'alert', event });
    for (const one of news) this.#follow(one, after !== before);
    if (message.type === 'relayed' && from === this.#options.self && message.number !== undefined)
      this.#context.emit({ type: 'acknowledge', node: message.node, number: message.number });
  }

  /** Stops waiting for results from remote nodes that have lost or changed their holder. */
  #letGo(before: Cib, after: Cib): void {
    for (const node of nodesLetGo(before, after)) {
      this.#report('info', 'remote.released', `the connection to ${node} has closed; its resources keep running`, {
        node,
      });
      this.#dc.nodeGone(node);
    }
  }

  /**
   * Failing to connect from here is not a failure of the remote node. Another member connects instead, and the node is
   * fenced only if none can reach it.
   */
  #remoteReached({ node, isReached, reason }: Extract<CrmInput, { type: 'remoteReached' }>): void {
    const { self } = this.#options;
    const names = [`fail-count-${node}#start_0`, `last-failure-${node}#start_0`] as const;
    const known = transientAttributes(nodeState(this.cib, self)).get(names[0]) !== undefined;
    if (known === !isReached) return;
    const at = String(Math.floor(this.#options.wallClock() / 1000));
    const values = isReached ? { [names[0]]: null, [names[1]]: null } : { [names[0]]: 'INFINITY', [names[1]]: at };
    const text = isReached ? `${self} can reach ${node} again` : `${self} cannot reach ${node}: ${reason}`;
    this.#report(isReached ? 'info' : 'warn', isReached ? 'remote.reached' : 'remote.unreached', text, { node });
    this.#post({ type: 'attributes', node: self, values });
  }

  /**
   * Clears the local history that a message has invalidated, and reports resources that must be probed after a lost
   * migration.
   */
  #forget({ forgotten, arrivals }: Applied): void {
    for (const { node, ...meant } of forgotten) this.#order(node, { type: 'forget', ...meant });
    for (const arrival of arrivals) this.#arrivalUnknown(arrival);
  }

  #arrivalUnknown({ resource, node }: Arrival): void {
    const text = `the outcome of the migration of ${resource} to ${node} is unknown: probing it there before any start`;
    this.#report('warn', 'migration.lost', text, { resource, node });
    this.#loop.news(`${resource} may be on ${node}`);
  }

  #applyChange({ from, message, messageId, position, isTransitional }: Delivered): void {
    if (message.type !== 'change') return;
    const before = this.cib;
    const isOfEpoch = message.ifEpoch === undefined || message.ifEpoch === before.version.epoch;
    const author = {
      at: message.at as Author['at'],
      user: message.user,
      ...(message.command === undefined ? {} : { command: message.command }),
    };
    const accepted = isOfEpoch
      ? this.#replica.accept(message.change, author)
      : ({
          ok: false,
          error: [{ path: 'version.epoch', expected: message.ifEpoch, found: before.version.epoch }],
        } as const);
    if (accepted.ok && !isTransitional) this.#agreement.changeCommitted();
    // Use the sender's clock, so that all members reach the same result.
    const isRenewal = accepted.ok && isTicketRenewal(before, accepted.value, message.at);
    if (accepted.ok && accepted.value !== before) {
      if (!isRenewal) this.#lastChange = position;
      this.#context.emit({ type: 'cibChanged', before, after: accepted.value, isConfiguration: true, isWhole: false });
      this.#context.emit(configurationChanged(from, message, accepted.value, isRenewal));
    }
    if (messageId !== undefined) {
      const conflict = accepted.ok ? undefined : accepted.error;
      this.#requests.delivered(messageId, { isTransitional, ...(conflict === undefined ? {} : { conflict }) });
    }
    if (!accepted.ok || message.user === clusterAuthor) this.#readiness.registrationEnded();
    if (accepted.ok && message.user !== clusterAuthor) {
      const withMembers = withNewNodes(this.cib, before);
      const knowsRemotes = this.#agreement.commonFeatureSet >= holdsRemoteNodes;
      this.#replace(knowsRemotes ? withNewRemoteNodes(withMembers, before) : withMembers);
    }
    if (
      accepted.ok &&
      !(isRenewal && isTicketRenewal(before, accepted.value, Math.floor(this.#options.wallClock() / 1000)))
    ) {
      this.#dc.resetAttempts();
      const reason = message.command ?? 'a configuration change';
      if (this.cib.status.nodes === before.status.nodes) this.#loop.newsOfSettings(reason);
      else this.#loop.news(reason);
    }
  }

  /**
   * Handles the consequences of a message other than its effect on the CIB: local actions, and replanning on the DC.
   */
  #follow({ from, message, position }: Delivered, hasChanged: boolean): void {
    switch (message.type) {
      case 'join':
        this.#report(
          'info',
          'node.joined',
          `${from} is ${nodeState(this.cib, from)?.isRemote === true ? 'connected' : 'a member'}`,
          { node: from },
        );
        this.#noteSecondCopies(from);
        this.#tellMigrations(from);
        this.#dc.resetAttempts();
        if (from === this.#options.self) {
          this.#localState.joined();
          this.#askToLeave();
        }
        this.#loop.news(`${from} joined`);
        this.#loop.checkReadiness();
        break;
      case 'perform':
        this.#perform(message);
        if (message.action.operation !== 'migrate_to') break;
        this.#migrationOrders.keep(message, this.cib);
        this.#expectArrival(message);
        break;
      case 'migrating':
        this.#expectArrival({ ...message, type: 'perform' });
        break;
      case 'result':
        this.#resultDelivered(from, message, hasChanged);
        break;
      case 'refused':
        this.#report(
          'warn',
          'operation.refused',
          `${from} refused operation ${message.operationId}: ${message.reason}`,
          {
            node: from,
          },
        );
        this.#dc.actionEnded(message.operationId, false, undefined);
        break;
      case 'cancelled':
      case 'forgotten': {
        // An awaited result will never arrive, so whatever the transition was missing must be planned again.
        if (this.#dc.awaitsResult(message.operationId))
          this.#loop.news(`an operation of ${message.resource} on ${from} was cancelled`);
        // During a transition these result from its own stops. Otherwise an operator requested them.
        const wasOurs = this.#dc.actionEnded(message.operationId, true, undefined);
        if (hasChanged && !wasOurs && this.#dc.progress === undefined)
          this.#loop.news(`history of ${message.resource} on ${from}`);
        // A resource whose history was deleted must be probed, which only the next transition can do.
        if (hasChanged && wasOurs && message.type === 'forgotten')
          this.#loop.planAgainAfterwards(clearedCauses.history);
        break;
      }
      case 'attributes': {
        const { operationId = '' } = message;
        const wasOurs = this.#dc.actionEnded(operationId, true, undefined);
        if (hasChanged && !wasOurs && message.isPrivate !== true)
          this.#loop.newsOfSettings(`attributes of ${message.node}: ${Object.keys(message.values).join(' ')}`);
        // The transition that cleared the failures was planned with them, so only the next one can start what they
        // blocked.
        if (hasChanged && wasOurs && message.failuresOf !== undefined)
          this.#loop.planAgainAfterwards(clearedCauses.failures);
        break;
      }
      case 'cleaned':
        this.#dc.resetAttempts();
        this.#loop.news(`cleanup of ${message.resource ?? 'all resources'}`);
        break;
      case 'markFailed':
        this.#order(message.node, { type: 'markFailed', resource: message.resource });
        break;
      case 'readmit':
        this.#report('info', 'node.readmitted', `${message.node} may rejoin immediately`, { node: message.node });
        this.#context.emit(message);
        break;
      case 'fenced': {
        this.#context.emit(nodeFenced(message));
        if (message.action !== 'on' && nodeState(this.cib, message.target)?.isRemote === true)
          this.#context.emit({ type: 'releaseRemotes', node: message.target, reason: 'it was fenced' });
        if (!this.#dc.fenced(message)) this.#loop.news(`${message.target} was fenced`);
        break;
      }
      case 'alerted':
        this.#context.emit(message);
        break;
      case 'waiting':
        this.#loop.waitingDelivered(from, message);
        break;
      case 'settled':
        this.#loop.waitingDelivered(from);
        if (position.view === this.#agreement.view?.number) this.#settledAsOf = message.asOf;
        if (this.#isSettled()) this.#report('info', 'cluster.settled', 'the cluster is idle');
        if (this.#isSettled()) this.#outages.idle();
        break;
      case 'outages':
        this.#outages.delivered(message);
        break;
      case 'hello':
      case 'state':
      case 'statePart':
      case 'change':
      case 'gaveWay':
      case 'relayed': // the messages that it contains are handled individually
      case 'maintained':
      case 'newRemotes':
        break;
      default:
        unreachable(message);
    }
  }

  #resultDelivered(from: string, message: Extract<ControllerMessage, { type: 'result' }>, hasChanged: boolean): void {
    const { operationId, record, hasSucceeded } = message;
    this.#context.emit(operationEnded(from, message));
    const withheld = hasSucceeded ? undefined : fencingWithheld(this.cib, from, message);
    if (withheld !== undefined) this.#context.emit(withheld);
    if (record.operation === 'monitor' && record.intervalMs === 0) this.#noteSecondCopies(from, message.resource);
    const isAwaited = this.#dc.isAwaited(operationId);
    this.#dc.actionEnded(operationId, hasSucceeded, record.exitCode);
    if (!isAwaited && hasChanged) this.#loop.news(`${operationName(from, message)}: ${outcomeInWords(record)}`);
  }

  /** Every member logs a resource that is running twice, and the DC records it in the status. */
  #noteSecondCopies(node: string, resource?: string): void {
    for (const copy of secondCopies(this.cib, node, resource)) {
      this.#context.emit(ranTwice(copy));
      if (this.#loop.dcName !== this.#options.self) continue;
      const values = noteOf(copy, Math.floor(this.#options.wallClock() / 1000));
      for (const { name } of this.#agreement.view?.members ?? [])
        this.#post({ type: 'attributes', node: name, values, isPrivate: true });
    }
  }

  /** Executes a command for this node, or forwards one to a remote node that this member holds. */
  #order(node: string, order: RemoteOrder): void {
    if (node === this.#options.self) this.#context.emit(order);
    else if (holderOf(this.cib, node) === this.#options.self)
      this.#context.emit({ type: 'relay', node, term: remoteTerm(this.cib, node)?.term ?? '', order });
  }

  /** Handles a command from the DC. */
  #perform(message: Perform): void {
    const { to, operationId, action } = message;
    const { self } = this.#options;
    if (nodeState(this.cib, to)?.isRemote !== true) {
      if (to === self) this.#performHere(message);
      return;
    }
    const holder = holderOf(this.cib, to);
    if (holder === undefined) this.#dc.actionEnded(operationId, false, undefined); // no member can execute it
    if (holder !== self) return;
    const order = readOrder(message, this.refusalOf(action.operation));
    if (order.type === 'refused') {
      const term = remoteTerm(this.cib, to)?.term ?? '';
      this.#post({ type: 'relayed', node: to, term, message: order });
    } else if (order.type !== 'leave') this.#order(to, order);
  }

  #performHere(message: Perform): void {
    const order = readOrder(message, this.refusalOf(message.action.operation));
    if (order.type === 'leave') this.#gracefulLeave.go('its resources are stopped', true);
    else if (order.type === 'refused') this.#post(order);
    else {
      if (order.type === 'execute' && mayActivate(order.operation) && isAnyoneLost(this.cib, this.#options.self))
        this.#localState.beginsAlone({ resource: order.resource, operation: order.operation });
      this.#context.emit(order);
    }
  }

  /**
   * Prepares the target of a migration, because the resource's parameters may have changed by the time the target acts
   * on it.
   */
  #expectArrival(message: Perform): void {
    const { target } = message.action;
    if (target === undefined || target === message.to) return;
    const request = readOrder(message, undefined);
    if (request.type === 'execute') this.#order(target, { type: 'expectArrival', request });
  }

  /**
   * Repeats open migrations for a target that has joined. Every member that knows them does so; the DC's copy is then
   * delivered before its next command.
   */
  #tellMigrations(target: string): void {
    if (this.#agreement.commonFeatureSet < tellsMigrations) return;
    for (const order of this.#migrationOrders.towards(target, this.cib)) this.#post({ ...order, type: 'migrating' });
  }

  #rejected(messageId: number, reason: string): void {
    const message = this.#messageQueue.rejected(messageId, reason !== 'tooLarge');
    if (reason === 'tooLarge') this.#requests.tooLarge(messageId);
    else this.#requests.interrupted(messageId);
    if (message?.type === 'state' && reason === 'tooLarge') this.#agreement.stateTooLarge();
    if (message?.type === 'join') this.#localState.joinRejected();
    if (message?.type === 'perform') this.#dc.orderRejected(messageId);
  }

  #post(message: ControllerMessage): number {
    return this.#messageQueue.post(message);
  }

  #isSettled(): boolean {
    const asOf = this.#settledAsOf;
    const { view } = this.#agreement;
    return (
      view?.agreedAt !== undefined &&
      asOf !== undefined &&
      asOf.view === view.number &&
      asOf.sequence >= this.#lastChange.sequence
    );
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
    this.#askToLeave();
  }

  #askToLeave(): void {
    this.#gracefulLeave.ask();
  }

  // ---- helpers ----------------------------------------------------------------------------------------------------

  #timerExpired(id: string): void {
    if (this.#loop.timerExpired(id) || this.#outages.timerExpired(id)) return;
    const expired = this.#tickets.expired(id);
    if (expired !== undefined) {
      if (expired.length > 0) this.#loop.news(`not renewed in time: ticket ${expired.join(' ')}`);
      return;
    }
    if (id === escalationTimer) {
      this.#gracefulLeave.escalate();
    } else if (id === firstViewTimer) {
      if (this.#agreement.view === undefined) this.#askToLeave();
    } else if (id.startsWith('te.')) {
      this.#dc.timerExpired(id);
    } else if (id.startsWith('crm.request.')) {
      this.#requests.timerExpired(id);
    }
  }

  #replace(after: Cib): void {
    const before = this.cib;
    if (after === before) return;
    this.#replica.install({ cib: after, records: this.#replica.state.records }, { force: true });
    const isConfiguration = after.configuration !== before.configuration;
    this.#context.emit({ type: 'cibChanged', before, after, isConfiguration, isWhole: false });
  }

  #report(level: Report['level'], event: string, text: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#context.emit(report(level, event, text, fields));
  }
}

type Author = Parameters<Replica['accept']>[1];
