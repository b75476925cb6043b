/**
 * The membership protocol: coordinates the components that take this node from one view to the next.
 *
 *     joining ──► promised ──► (recovering) ──► installed ──► operational ──► promised …
 *
 *     evaluation.ts    chooses the members        current-view.ts    installs, reports and activates views
 *     initiator.ts     leads an attempt           acceptor.ts        promises to an attempt and applies it
 *
 * DESIGN.md gives the rationale for the protocol's rules and lists the pitfalls.
 */
import type { NodeId, QuorumMemory } from '@systole/kernel';
import { type EngineContext, never } from '../context/engine-context.ts';
import { type FragmentSizes, fragmentSizesFor } from '../order/fragment-size.ts';
import { FlapDamping } from './flap-damping.ts';
import { Departures } from './departures.ts';
import { Evaluation } from './evaluation.ts';
import type { Frame, HeartbeatFrame, NodeState, ProposalFrame } from '../wire/frames.ts';
import { Initiator } from './initiator.ts';
import { numberMax, sequenceCeiling } from '../wire/limits.ts';
import type { Links } from '../transport/links.ts';
import { RestartFloor } from './restart-floor.ts';
import { StalledChange } from './stalled-change.ts';
import type { ViewOrder } from '../order/order.ts';
import type { Outbox } from '../transport/outbox.ts';
import type { WaitingForName } from '../transport/waiting-for-name.ts';
import type { AcceptedAttempt } from './accepted-attempt.ts';
import type { Peer, Peers } from '../peers/peers.ts';
import { CurrentView } from './current-view.ts';
import { Acceptor } from './acceptor.ts';
import type { Sequencer } from '../order/sequencer.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import type { Identity, View, ViewTag } from '../view/view.ts';
import { sameTag } from '../view/view-tag.ts';

export class Membership {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #links: Links;
  readonly #outbox: Outbox;
  readonly #waitingForName: WaitingForName;
  readonly #departures: Departures;
  readonly #evaluation: Evaluation;
  readonly #currentView: CurrentView;
  readonly #restartFloor: RestartFloor;
  readonly #stalledChange: StalledChange;
  /** Frames that this node sends to itself. An initiator takes part in its own attempt like any other member. */
  readonly loopback: Frame[] = [];
  highestNumber: number;
  readonly initiator: Initiator;
  readonly acceptor: Acceptor;
  readonly damping: FlapDamping;
  /**
   * Members that have moved to a newer view without this node, each with the number of the heartbeat that showed it.
   */
  readonly leftUsBehind = new Map<NodeId, number>();
  isLeaving = false;
  /** Whether heartbeats carry the leaving flag. */
  isAnnouncingLeave = false;
  needChange = false;
  /** After a local pause, no peer is suspected before this time. */
  judgeFrom = never;
  hasBacklog = false;
  /**
   * Any tick from this time on evaluates the membership. It needs no timer, because heartbeats cause ticks often
   * enough.
   */
  #evaluateAt: number;
  /** When a tick must be scheduled, because a peer could time out. */
  #nextEvaluationAt: number;
  #dirty = true;
  #joinUntil: number;
  #joinExtended = 0;
  /** Requests an immediate heartbeat. */
  wantHeartbeat = true;

  constructor(
    context: EngineContext,
    peers: Peers,
    links: Links,
    outbox: Outbox,
    quorum: QuorumTracker,
    waitingForName: WaitingForName,
    highestNumber: number,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#links = links;
    this.#outbox = outbox;
    this.#waitingForName = waitingForName;
    this.damping = new FlapDamping(context);
    this.#departures = new Departures(peers, this.damping);
    this.highestNumber = highestNumber + 1;
    this.#restartFloor = new RestartFloor(context, peers, quorum, highestNumber);
    this.#stalledChange = new StalledChange(context);
    this.#currentView = new CurrentView(context, outbox, quorum, this.damping, this.#departures, this.highestNumber, {
      departed: (node, incarnation) => this.markLeaving(node, incarnation),
      installed: (view) => this.#installed(view),
    });
    this.#evaluation = new Evaluation(context, peers, quorum, this.damping, this);
    this.initiator = new Initiator(context, peers, outbox, this.#evaluation, this.#departures, this);
    this.acceptor = new Acceptor(context, peers, quorum, this.#currentView, this.initiator, this.#evaluation, this);
    this.#evaluateAt = context.now;
    this.#nextEvaluationAt = context.now;
    this.#joinUntil = context.now + context.timing.joinMs;
  }

  get view(): View {
    return this.#currentView.view;
  }

  get active(): boolean {
    return this.#currentView.active;
  }

  /** Whether any view has been reported to the application. */
  get isVisible(): boolean {
    return this.#currentView.isVisible;
  }

  get order(): ViewOrder {
    return this.#currentView.order;
  }

  get sequencer(): Sequencer | undefined {
    return this.#currentView.sequencer;
  }

  get acceptedAttempt(): AcceptedAttempt | undefined {
    return this.acceptor.acceptedAttempt;
  }

  /** Nodes that have announced their departure, each with the incarnation that is leaving. */
  get leaving(): Map<NodeId, number> {
    return this.#departures.leaving;
  }

  /** Nodes that left cleanly since the last view. */
  get leftCleanly(): readonly NodeId[] {
    return this.#departures.leftCleanly;
  }

  /**
   * Whether this node has promised to an attempt that is not installed yet. Its heartbeats then no longer confirm the
   * old view.
   */
  get frozen(): boolean {
    return this.order.frozen;
  }

  get mode(): NodeState {
    if (this.order.frozen) return this.acceptedAttempt?.hasPlan === true ? 'recovering' : 'promised';
    if (!this.isVisible) return 'joining';
    return this.active ? 'operational' : 'installed';
  }

  send(node: NodeId, frame: Frame): void {
    if (node === this.#context.self) this.loopback.push(frame);
    else this.#outbox.toNodeEverywhere(node, frame);
  }

  rankOf(node: NodeId): number {
    return this.#currentView.rankOf(node);
  }

  isMember(node: NodeId): boolean {
    return this.#currentView.isMember(node);
  }

  /** The fragment sizes for the current path MTU. */
  get fragmentSizes(): FragmentSizes {
    return fragmentSizesFor(this.#links.budget());
  }

  /**
   * Whether datagrams may be marked as deferrable: no non-member has been heard recently.
   */
  get isDeferrable(): boolean {
    const { members } = this.view;
    if (!this.active || this.frozen || members.length < 2) return false;
    const { now, timing } = this.#context;
    return this.#peers.all.every(
      ({ node, incarnation, arrivedAt }) =>
        now - arrivedAt > timing.suspectMaxMs ||
        members.some((member) => member.node === node && member.incarnation === incarnation),
    );
  }

  /**
   * Starts the join timeout once the first record is saved. Peers cannot respond earlier, however long the save took.
   */
  begin(): void {
    this.#joinUntil = this.#context.now + this.#context.timing.joinMs;
  }

  /** Requests an evaluation in this step, because one of its inputs has changed. */
  scheduleEvaluation(): void {
    this.#dirty = true;
  }

  // ------------------------------------------------------------ heartbeats and departures

  markLeaving(node: NodeId, incarnation: number): void {
    if (node === this.#context.self || this.leaving.get(node) === incarnation) return;
    this.leaving.set(node, incarnation);
    this.scheduleEvaluation();
  }

  learnNumber(number: number): void {
    if (number > this.highestNumber && number <= numberMax) this.highestNumber = number;
  }

  /** Returns the number that a view of these nodes must exceed (`restart-floor.ts`), and makes later attempts do so. */
  applyRestartFloor(nodes: readonly NodeId[], memories?: readonly QuorumMemory[]): number {
    const floor = this.#restartFloor.forView(nodes, memories);
    this.learnNumber(floor);
    return floor;
  }

  /** Processes a heartbeat from a proven session. */
  heartbeat(peer: Peer, frame: HeartbeatFrame): void {
    this.learnNumber(Math.max(frame.highestNumber, frame.view.number));
    for (const [node, until] of peer.cannotHear) if (frame.number > until) peer.cannotHear.delete(node);
    if (frame.leaving) this.markLeaving(peer.node, peer.incarnation);

    const rank = this.rankOf(peer.node);
    if (rank < 0) return;
    if (sameTag(frame.view, this.view.tag)) {
      if (frame.active && !this.active) this.activate();
      if (this.active && !this.frozen) {
        this.order.learn(frame.highest, frame.stable, frame.durable);
        this.sequencer?.receipt(rank, frame.received, frame.ownDurable);
      }
      return;
    }
    const same = this.view.members[rank]?.incarnation === peer.incarnation;
    if (
      same &&
      frame.view.number > this.view.tag.number &&
      !frame.members.includes(this.#context.self) &&
      !this.leftUsBehind.has(peer.node)
    ) {
      this.leftUsBehind.set(peer.node, frame.number);
      this.needChange = true;
      this.scheduleEvaluation();
    }
  }

  // ------------------------------------------------------------ evaluation

  /** Compensates for a local pause of `gap` milliseconds: extends every timeout and restarts the hold time. */
  paused(gap: number): void {
    this.initiator.attempt?.shift(gap);
    if (this.acceptedAttempt !== undefined) this.acceptedAttempt.since += gap;
    this.judgeFrom = this.#context.now + this.#context.timing.heartbeatMs;
    this.#stalledChange.paused(gap);
    this.#evaluation.resumed();
    this.scheduleEvaluation();
  }

  tick(): void {
    this.initiator.checkDeadlines();
    this.acceptor.checkDeadlines();
    this.#checkJoinTimeout();
    this.#checkStalledChange();
    if (this.#dirty || this.#context.now >= this.#evaluateAt) this.#evaluate();
  }

  get #isJoining(): boolean {
    return (
      !this.isVisible && !this.frozen && this.acceptedAttempt === undefined && this.initiator.attempt === undefined
    );
  }

  #initiate(nodes: readonly NodeId[]): void {
    this.applyRestartFloor(nodes);
    this.initiator.initiate(nodes, this.acceptor.number);
  }

  /** Falls back to a singleton view if a membership change does not finish in time. */
  #checkStalledChange(): void {
    const isChanging = this.frozen || (this.isVisible && !this.active);
    if (!this.#stalledChange.hasTimedOut(isChanging && !this.isLeaving && this.#context.nameTakenUntil === undefined))
      return;
    this.#initiate([this.#context.self]);
  }

  #checkJoinTimeout(): void {
    if (!this.#isJoining || this.#context.now < this.#joinUntil) return;
    if (this.#context.nameTakenUntil !== undefined || this.#waitingForName.isInDoubt) {
      this.#joinExtended = this.#context.now + 20;
      return;
    }
    const isAlone = !this.#peers.all.some((peer) => this.#peers.isHeard(peer) && this.#evaluation.mayMerge(peer));
    // A singleton view may require a jump in view numbers, which would disable the vote of a peer whose disk has
    // failed.
    const mustJump = this.#restartFloor.forView([this.#context.self]) > 0;
    if ((!isAlone || mustJump) && this.#context.now < this.#joinUntil + 4 * this.#context.timing.joinMs) {
      this.#joinExtended = this.#context.now + 20;
      return;
    }
    if (mustJump) return this.#initiate([this.#context.self]);
    this.#currentView.show([]);
    this.activate();
  }

  /** Called when an attempt led by this node ends without a view. */
  attemptAbandoned(tag: ViewTag): void {
    this.acceptor.giveUp(tag);
  }

  /** Evicts nodes that block a membership change, before its time limit stops the resources on all nodes. */
  didNotAnswer(nodes: readonly NodeId[]): void {
    if (!this.#stalledChange.isHalfOver) return;
    for (const node of nodes) if (node !== this.#context.self) this.damping.evict(node);
  }

  /** Records a refused merge; see `flap-damping.ts`. */
  mergeRefused(members: readonly Identity[], by: NodeId): boolean {
    const refuser = members.find(({ node }) => node === by);
    const gained = members
      .map(({ node }) => node)
      .filter((node) => !this.isMember(node) || this.leftUsBehind.has(node));
    if (refuser === undefined || gained.length === 0) return false;
    this.damping.refused(gained, refuser);
    return true;
  }

  /** Whether the peer is in a quorate view that has refused to admit this node. */
  keepsOut(peer: Peer): boolean {
    return peer.heartbeat?.quorate === true && this.#peers.isHeard(peer) && this.#evaluation.isRefused(peer.node);
  }

  /** Requests a new attempt. Promises to a failed attempt are binding, so only a new view can unfreeze the members. */
  wantAnother(): void {
    this.needChange = true;
    this.scheduleEvaluation();
  }

  /** True after a local pause, until the queued datagrams have been read. No peer is suspected during that time. */
  get isHolding(): boolean {
    return this.hasBacklog || this.#context.now < this.judgeFrom;
  }

  #evaluate(): void {
    this.#dirty = false;
    this.#scheduleEvaluation(this.#context.now + this.#context.timing.heartbeatMs);
    if (this.initiator.attempt !== undefined || this.acceptedAttempt !== undefined || this.isLeaving) return;
    if (this.#context.nameTakenUntil !== undefined || this.#stalledChange.isIsolated) return;
    if (this.#context.isSuperseded) {
      if (this.frozen || this.view.members.length > 1) this.#initiate([this.#context.self]);
      return;
    }
    if (this.isHolding) return this.#scheduleEvaluation(Math.max(this.judgeFrom, this.#context.now + 10));
    if (this.#context.now < this.initiator.backoffUntil) return this.#scheduleEvaluation(this.initiator.backoffUntil);
    this.#considerLaggards();
    if (this.order.log.received >= sequenceCeiling) this.needChange = true;

    const decision = this.#evaluation.decide();
    if (decision.type === 'initiate') this.#initiate(decision.nodes);
    else this.#scheduleEvaluation(decision.reevaluateAt);
  }

  #scheduleEvaluation(at: number): void {
    this.#nextEvaluationAt = at;
    this.#evaluateAt = Math.min(at, this.#context.now + this.#context.timing.heartbeatMs);
  }

  #considerLaggards(): void {
    if (this.sequencer === undefined || this.frozen || !this.active) return;
    for (const node of this.sequencer.laggards()) {
      this.damping.evict(node);
    }
  }

  // ------------------------------------------------------------ view changes

  proposal(from: NodeId, fromIncarnation: number, frame: ProposalFrame): void {
    if (from !== this.#context.self && this.#stalledChange.isIsolated) return;
    this.acceptor.proposal(from, fromIncarnation, frame);
  }

  #installed({ tag, members }: View): void {
    this.needChange = false;
    this.leftUsBehind.clear();
    this.damping.joined(members);
    // If a member announced its departure during the view change, the next view excludes it.
    if (members.some(({ node, incarnation }) => this.leaving.get(node) === incarnation)) this.scheduleEvaluation();
    this.acceptor.installed(tag);
    this.wantHeartbeat = true;
  }

  activation(tag: ViewTag): void {
    if (sameTag(tag, this.view.tag)) this.activate();
  }

  /** Activates the view, on evidence that all members have installed it. */
  activate(): void {
    if (this.active || this.frozen) return;
    this.acceptor.acceptedAttempt = undefined;
    this.needChange = false;
    this.#stalledChange.finished();
    this.#currentView.activate();
    this.wantHeartbeat = true;
    this.scheduleEvaluation();
  }

  // ------------------------------------------------------------ operator requests and timers

  readmit(node: NodeId): void {
    this.damping.readmit(node);
    this.scheduleEvaluation();
  }

  /**
   * Handles a possible change of the node list. Existing masks become invalid, and members no longer listed must be
   * removed.
   */
  reconfigured(): void {
    this.#evaluation.restart();
    if (this.view.members.some(({ node }) => this.#context.indexOf(node) === undefined)) this.needChange = true;
    this.scheduleEvaluation();
  }

  nextDeadline(): number {
    let next = this.#dirty ? this.#context.now : this.#nextEvaluationAt;
    if (this.initiator.attempt !== undefined) next = Math.min(next, this.initiator.attempt.nextDeadline());
    if (this.acceptedAttempt !== undefined)
      next = Math.min(next, this.acceptedAttempt.nextDeadline(this.initiator.attempt === undefined));
    if (this.#isJoining) next = Math.min(next, Math.max(this.#joinUntil, this.#joinExtended));
    return Math.max(next, this.#context.now);
  }
}
