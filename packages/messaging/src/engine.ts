/**
 * The engine: wires the components together, routes each input to the right one, and runs them all on each tick.
 *
 *     receiver ─► frames ─► membership (views) ─► order, sequencer, submissions (messages)
 *                      └──► peers, links (failure detection, paths)      quorum (may this node act)
 *                                  all ─► outbox ─► encrypted datagrams
 *
 * Steps other than a tick only process input. Frames that they produce wait in the outbox, and make the next tick due
 * immediately.
 */
import type { Instant, NodeId, QuorumMemory } from '@systole/kernel';
import { checkConfiguration, type Configuration } from './context/configuration.ts';
import { EngineContext, forever, never } from './context/engine-context.ts';
import { generationOfView, impliedGeneration, noGeneration, numberAfterForce } from './context/generation.ts';
import { DatagramReceiver } from './transport/datagram-receiver.ts';
import { DuplicateNodeDetector } from './transport/duplicate-node.ts';
import { NameHolders } from './transport/name-holders.ts';
import { WaitingForName } from './transport/waiting-for-name.ts';
import { PeriodicTasks } from './periodic-tasks.ts';
import { HeartbeatReceiver } from './heartbeat/heartbeat-receiver.ts';
import { GracefulLeave } from './leave.ts';
import { unreliableBytesMax } from './wire/limits.ts';
import { Links } from './transport/links.ts';
import { Membership } from './membership/membership.ts';
import { Outbox } from './transport/outbox.ts';
import { type Peer, Peers } from './peers/peers.ts';
import { HeartbeatSender } from './heartbeat/heartbeat-sender.ts';
import { FrameDispatcher } from './frame-dispatch.ts';
import { Stalls } from './peers/stalls.ts';
import { QuorumTracker } from './quorum/quorum-tracker.ts';
import { SavedRecordTracker } from './quorum/saved-record.ts';
import { statusOf } from './status.ts';
import type {
  Engine,
  EngineEffect,
  EngineInput,
  EngineOptions,
  EngineStatus,
  PreparedHeartbeats,
  StateRecord,
} from './context/contract.ts';
import type { View } from './view/view.ts';
import { sameTag } from './view/view-tag.ts';

/** Tick interval while the application is hung. */
const hungTickMs = 1000;
/** A prepared heartbeat that is overdue by more than this is rebuilt. Must be less than any `pauseMs`. */
const preparedLateMs = 10;
/**
 * The engine restarts after peers have reported a higher incarnation of this node for this long. They report once a
 * second.
 */
const staleWaitMs = 3000;
/** How long after a change of the settings the members may appear at new addresses. */
const addressChangeMs = 30_000;
const staleForgetMs = 5000;
/**
 * Creates an engine. The first `tick` requests a save of the new incarnation; nothing is sent until that save
 * completes.
 */
export function createEngine(options: EngineOptions): Engine {
  checkConfiguration(options.configuration);
  return new MessagingEngine(options);
}

class MessagingEngine implements Engine {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #links: Links;
  readonly #outbox: Outbox;
  readonly #receiver: DatagramReceiver;
  readonly #names: NameHolders;
  readonly #waitingForName: WaitingForName;
  /** The last view whose members were recorded in `#names`. */
  #namedIn: View | undefined;
  readonly #savedRecord: SavedRecordTracker;
  readonly #quorum: QuorumTracker;
  readonly #membership: Membership;
  readonly #stalls: Stalls;
  readonly #heartbeatReceiver: HeartbeatReceiver;
  readonly #dispatcher: FrameDispatcher;
  readonly #heartbeatSender: HeartbeatSender;
  readonly #gracefulLeave: GracefulLeave;
  readonly #periodicTasks: PeriodicTasks;
  #phase: 'new' | 'starting' | 'running' | 'left' = 'new';
  #lastStep: number;
  /** The last step that did more than send a prepared heartbeat. The host had read its sockets by then. */
  #lastRead: number;
  #wake: number;
  #mustFlush = true;
  /** The heartbeats prepared by the last step that did more than send one. */
  #prepared: PreparedHeartbeats | undefined;
  #staleSince = never;
  /** The reachable peers, as last reported to the host. */
  #heard: readonly NodeId[] = [];
  #deaf: readonly NodeId[] = [];
  #staleLast = never;
  #reconfiguredAt = never;

  constructor(options: EngineOptions) {
    this.#context = new EngineContext(options);
    this.#peers = new Peers(this.#context);
    this.#links = new Links(this.#context, this.#peers);
    this.#outbox = new Outbox(this.#context, this.#links);
    this.#names = new NameHolders(this.#context, this.#peers, options.saved?.hosts);
    // A machine that may be a clone must not look for the original's peers, which may be in another network.
    if (!this.#names.hasMoved) this.#peers.restoreAddresses(options.saved?.peerAddresses ?? []);
    const duplicateNodes = new DuplicateNodeDetector(this.#context, this.#peers, this.#outbox, () =>
      this.#isElsewhere(this.#context.self),
    );
    this.#receiver = new DatagramReceiver(
      this.#context,
      this.#peers,
      (peer, link, to) => this.#outbox.toAddress(link, to, { type: 'staleIncarnation', mustExceed: peer.incarnation }),
      ({ node }) => this.#isElsewhere(node),
      (by, generation) => this.#yieldTo(by, generation),
      duplicateNodes,
      this.#names,
    );
    const known = options.quorum.start(options.saved?.quorum);
    const memory = options.saved?.hasForgotten === true ? { ...known, hasForgotten: true as const } : known;
    this.#savedRecord = new SavedRecordTracker(this.#context, options.saved);
    this.#quorum = new QuorumTracker(this.#context, this.#peers, memory, this.#savedRecord, (changed) =>
      this.#record(this.#context.incarnation, changed),
    );
    const highest = Math.max(options.saved?.highestNumber ?? 0, memory.lineage);
    this.#waitingForName = new WaitingForName(this.#context, () => this.#nameChanged());
    this.#membership = new Membership(
      this.#context,
      this.#peers,
      this.#links,
      this.#outbox,
      this.#quorum,
      this.#waitingForName,
      highest,
    );
    this.#stalls = new Stalls(this.#context);
    this.#heartbeatReceiver = new HeartbeatReceiver(this.#context, this.#links, this.#membership, this.#quorum);
    this.#heartbeatSender = new HeartbeatSender(
      this.#context,
      this.#peers,
      this.#links,
      this.#outbox,
      this.#membership,
      this.#quorum,
    );
    this.#gracefulLeave = new GracefulLeave(
      this.#context,
      { peers: this.#peers, quorum: this.#quorum },
      this.#outbox,
      this.#membership,
      this.#heartbeatSender,
    );
    this.#periodicTasks = new PeriodicTasks(
      this.#context,
      this.#peers,
      this.#links,
      this.#outbox,
      this.#membership,
      this.#quorum,
    );
    this.#dispatcher = new FrameDispatcher(this.#context, this.#links, this.#outbox, this.#membership);
    this.#lastStep = options.now;
    this.#lastRead = options.now;
    this.#wake = options.now;
  }

  step(input: EngineInput, now: Instant): readonly EngineEffect[] {
    const context = this.#context;
    const effects = context.begin(Math.max(now, this.#lastStep) as Instant);
    const prepared = input.type === 'tick' && this.isHeartbeatPrepared(context.now) ? this.#prepared : undefined;
    if (this.#phase === 'running') this.#notePause();
    this.#lastStep = context.now;
    if (prepared !== undefined) {
      this.#heartbeatSender.sendPrepared(prepared);
      this.#wake = Math.min(this.#heartbeatSender.nextDeadline(), prepared.until);
      return effects;
    }
    this.#prepared = undefined;
    this.#lastRead = context.now;
    this.#take(input);
    if (this.#phase === 'running') {
      this.#drainLoopback();
      this.#membership.order.deliver();
      this.#quorum.refresh();
      this.#noteNames();
      if (this.#learnGeneration(this.#quorum.memory)) this.#quorum.change(this.#quorum.memory, () => undefined);
    }
    const other = this.#nextDeadlineBesideHeartbeats();
    this.#prepared = this.#heartbeatSender.prepareNext(other);
    this.#wake = this.#nextDeadline(other);
    return effects;
  }

  isHeartbeatPrepared(now: Instant): boolean {
    const prepared = this.#prepared;
    if (prepared === undefined || prepared.remaining.length === 0) return false;
    const due = this.#heartbeatSender.nextDeadline();
    return now >= due && now < Math.min(prepared.until, due + preparedLateMs);
  }

  wakeAt(): Instant {
    return this.#wake as Instant;
  }

  status(now: Instant): EngineStatus {
    this.#context.now = Math.max(now, this.#lastStep) as Instant;
    const facts = {
      stallMs: this.#stalls.announced(),
      wallOffset: this.#heartbeatReceiver.wallOffset,
      phase: this.#phase,
      names: this.#names,
      rejectedSenders: this.#receiver.rejected.current,
      isNameUntold: this.#waitingForName.isUntold,
    };
    return statusOf(this.#context, this.#peers, this.#links, this.#membership, this.#quorum, facts);
  }

  // ------------------------------------------------------------ inputs

  #take(input: EngineInput): void {
    if (input.type === 'tick') return this.#tick();
    if (input.type === 'saved') return this.#saved(input.token);
    if (this.#phase === 'left') return;
    if (input.type !== 'datagram') this.#mustFlush = true;
    switch (input.type) {
      case 'datagram':
        if (this.#phase === 'running' && !this.#context.isSuperseded) this.#datagram(input);
        return;
      case 'submit':
        return this.#submit(input);
      case 'unreliable':
        return this.#unreliable(input);
      case 'persisted':
        if (sameTag(input.view, this.#membership.view.tag)) this.#membership.order.persisted(input.sequence, input.ok);
        return;
      case 'leave':
        return this.#phase === 'starting' ? this.#leaveUnseen() : this.#gracefulLeave.begin(input.reason);
      case 'reconfigure':
        return this.#reconfigure(input.configuration);
      case 'linkChanged':
        return this.#links.changed(input.link, input.up, input.mtu);
      case 'sendFailed':
        return this.#links.sendFailed(input.link, input.code, input.host);
      case 'gone':
        if (this.#peers.gone(input.link, input.hosts)) {
          this.#membership.scheduleEvaluation();
          this.#membership.wantHeartbeat = true; // the other nodes got the same notification; our heartbeat confirms it
        }
        return;
      case 'clockStepped':
        if (input.wallAheadMs > this.#context.timing.pauseMs) this.#sleep(input.wallAheadMs);
        return;
      case 'wallClock':
        this.#heartbeatReceiver.wallOffset = input.wall - this.#context.now;
        return;
      case 'applicationAlive':
        this.#heartbeatSender.applicationAlive();
        return;
      case 'backlog':
        this.#membership.hasBacklog = input.present;
        if (!input.present) {
          this.#membership.judgeFrom = Math.max(
            this.#membership.judgeFrom,
            this.#context.now + this.#context.timing.heartbeatMs,
          );
        }
        return;
      case 'deviceVerdict':
        return this.#deviceVerdict(input);
      case 'quorumMemory':
        return this.#operatorDecided(input.memory);
      case 'resources':
        this.#context.hasResources = input.present;
        return;
      case 'preferred':
        this.#context.preferred = input.nodes;
        return;
      case 'caughtUp':
        return this.#quorum.caughtUp();
      case 'remembers':
        return this.#remembers(input.view);
      case 'expectReturn':
        return this.#membership.damping.expectReturn(input.node, input.withinMs);
      case 'nodeDown':
        this.#membership.damping.expectReturn(input.node, 0);
        return this.#names.nodeDown(input.node);
      default:
        this.#names.readmit(input.node);
        return this.#membership.readmit(input.node);
    }
  }

  #deviceVerdict(verdict: Extract<EngineInput, { type: 'deviceVerdict' }>): void {
    const membership = this.#membership;
    const wasUnnoted = this.#quorum.isUnrecorded;
    this.#quorum.deviceVerdict(verdict);
    if (wasUnnoted && !this.#quorum.isUnrecorded) membership.wantHeartbeat = true;
    const { mustExceed, view } = verdict;
    if (mustExceed === undefined || membership.frozen || !sameTag(view, membership.view.tag)) return;
    this.#context.report('viewNumberTooLow', { view: view.number, mustExceed });
    membership.learnNumber(mustExceed);
    membership.wantAnother();
  }

  /** Ignores reports about other views, because the application thread may be several views behind. */
  #remembers(number: number | undefined): void {
    const membership = this.#membership;
    const { tag } = membership.view;
    if (membership.frozen || (number ?? tag.number) !== tag.number) return;
    if (this.#quorum.isUnstored(tag)) membership.wantHeartbeat = true;
    this.#quorum.remembers(tag);
    // The others learn from its next promise that a learner has caught up.
    if (this.#quorum.decision?.learners?.includes(this.#context.self) === true) membership.wantAnother();
  }

  /** Applies an operator's change to the quorum memory. The other members learn of it through the next view change. */
  #operatorDecided(memory: QuorumMemory): void {
    const membership = this.#membership;
    const isForced = memory.base.generation > this.#quorum.memory.base.generation;
    if (isForced) membership.learnNumber(numberAfterForce(membership.highestNumber));
    this.#quorum.replaceMemory(memory);
    if (isForced || membership.view.members.length > 1) membership.wantAnother();
  }

  #record(incarnation: number, quorum: QuorumMemory): StateRecord {
    this.#learnGeneration(quorum);
    const { number } = this.#context.generation;
    const record = {
      incarnation,
      highestNumber: this.#membership.highestNumber,
      quorum,
      hosts: this.#names.hosts,
      ...(number === impliedGeneration(quorum.lineage) ? {} : { generation: number }),
    };
    const peerAddresses = this.#peers.addresses;
    return peerAddresses.length === 0 ? record : { ...record, peerAddresses };
  }

  /** Takes the generation of the active view, if this node has none. Returns whether it did. */
  #learnGeneration({ lineage }: QuorumMemory): boolean {
    if (this.#context.generation.number !== noGeneration || !this.#membership.active) return false;
    const { tag, members } = this.#membership.view;
    const announced = members.map(({ node, incarnation }) => ({ incarnation, ...this.#peers.generationOf(node) }));
    const number = generationOfView(announced, this.#quorum.reports, lineage > 0 && lineage === tag.number);
    if (number === noGeneration) return false;
    this.#context.generation = { number, isRestored: false };
    this.#context.emit({ type: 'generation', number });
    return true;
  }

  #saved(token: number): void {
    const { tag } = this.#membership.view;
    const flags = (): string => `${this.#quorum.isVoteCounted} ${this.#quorum.isUnstored(tag)}`;
    const before = flags();
    this.#savedRecord.saved(token);
    this.#mustFlush = true;
    if (flags() === before || this.#phase !== 'running') return;
    this.#membership.wantHeartbeat = true;
    this.#quorum.evaluate();
  }

  /** The first record is not on disk yet, so this run has sent nothing and has no view to leave. */
  #leaveUnseen(): void {
    this.#phase = 'left';
    this.#context.emit({ type: 'left', isKnown: false });
  }

  #start(): void {
    this.#phase = 'starting';
    if (this.#names.hasMoved) {
      this.#waitingForName.ask();
      this.#outbox.newSession(); // the first session would reveal the incarnation, which a name query must not do
    }
    this.#quorum.change(this.#quorum.memory, () => {
      if (this.#phase === 'left') return;
      this.#phase = 'running';
      this.#membership.begin();
      this.#heartbeatSender.begin();
      this.#mustFlush = true;
    });
  }

  // ------------------------------------------------------------ pauses

  /**
   * Detects a local pause from a step that runs much later than scheduled, so that peers are not suspected because of
   * it.
   */
  #notePause(): void {
    const late = this.#context.now - Math.max(this.#wake, this.#lastStep);
    if (late <= 0) return;
    this.#stalls.note(late);
    if (late > this.#context.timing.pauseMs) this.#pause(this.#context.now - this.#lastStep);
  }

  #pause(gap: number): void {
    const { now, counters } = this.#context;
    counters.pauses += 1;
    this.#stalls.note(gap);
    const unreadMs = now - this.#lastRead;
    for (const peer of this.#peers.all) {
      if (peer.lastHeard !== never) peer.lastHeard = Math.min(now, peer.lastHeard + unreadMs);
      if (peer.echoedSentAt !== never) peer.echoedSentAt = Math.min(now, peer.echoedSentAt + unreadMs);
    }
    this.#membership.paused(gap);
    this.#membership.wantHeartbeat = true;
    this.#mustFlush = true;
    this.#quorum.evaluate(); // must come first in this step: the lease may have expired during the pause
    if (gap > this.#context.timing.leaseMs) this.#context.report('paused', { gapMs: gap });
  }

  /**
   * Handles a forward jump of the wall clock relative to the monotonic clock. A suspended machine cannot be
   * distinguished from a clock adjustment, so anything that seems recent by the monotonic clock may be old, and quorum
   * must be reconfirmed. Deadlines stay as they are, because none was missed by the monotonic clock.
   */
  #sleep(ms: number): void {
    this.#context.counters.pauses += 1;
    this.#context.forgetHeartbeats();
    this.#membership.paused(0);
    this.#membership.wantHeartbeat = true;
    this.#quorum.slept(ms);
    this.#context.report('clockStepped', { aheadMs: ms });
  }

  // ------------------------------------------------------------ datagrams

  #datagram(input: Extract<EngineInput, { type: 'datagram' }>): void {
    const { waitedMs = 0 } = input;
    this.#context.arrivedAt = this.#context.now - waitedMs;
    const accepted = this.#receiver.admit(input);
    if (accepted === undefined) {
      this.#mustFlush ||= !this.#outbox.isEmpty;
      return;
    }
    const { peer, session, restarted, isNew } = accepted;
    if (restarted) this.#membership.scheduleEvaluation();
    if (isNew) this.#membership.wantHeartbeat = true;
    // After a local pause, `lastHeard` may already have been moved past the arrival time.
    if (session.proven) peer.lastHeard = Math.max(peer.lastHeard, this.#context.arrivedAt);
    for (const frame of accepted.frames) {
      if (frame.type === 'heartbeat') {
        this.#heartbeatReceiver.heartbeat(accepted, frame);
        if (input.waitedMs === undefined) this.#heartbeatSender.heartbeatReceived(peer.node);
      } else if (frame.type === 'staleIncarnation') this.#staleIncarnation(peer, frame.mustExceed);
      else if (session.proven) {
        this.#mustFlush = true;
        this.#dispatcher.take(peer.node, peer.incarnation, frame, accepted);
      } else this.#context.counters.unproven += 1;
    }
    const { order, sequencer } = this.#membership;
    if (!this.#outbox.isEmpty || (sequencer !== undefined && order.log.received > order.stable)) this.#mustFlush = true;
  }

  /**
   * Whether this node is in an active view with other members, or has quorum. If so, it ignores reports of a name
   * conflict.
   */
  get #isThere(): boolean {
    const { active, frozen, view } = this.#membership;
    return active && !frozen && (view.members.length > 1 || this.#quorum.isHeld);
  }

  /**
   * Handles evidence that the machine named `by` has quorum, and either uses this node's name or shares a view with a
   * machine that does.
   */
  #isElsewhere(by: NodeId): void {
    if (!this.#isThere) this.#waitingForName.heard(by);
  }

  /**
   * Handles a `staleIncarnation` frame. If the peer knows a higher incarnation of this node, the engine must restart
   * with a still higher one. It waits first: the higher incarnation may be another machine that is running under our
   * id, and the peers need time to determine which came first.
   *
   * An equal incarnation is a reply to delayed or replayed datagrams from an earlier run, and is ignored. A lower one
   * means that the peer is in contact with that incarnation on another machine.
   */
  #staleIncarnation(peer: Peer, mustExceed: number): void {
    const { now, incarnation, nameTakenUntil } = this.#context;
    if (mustExceed === incarnation) return;
    if (mustExceed < incarnation || nameTakenUntil !== undefined) {
      if (!this.#isThere) this.#waitingForName.claimReceived(peer);
      return;
    }
    if (now - this.#staleLast > staleForgetMs) this.#staleSince = now;
    this.#staleLast = now;
    if (now - this.#staleSince < staleWaitMs) return;
    this.#phase = 'left';
    const record = this.#record(mustExceed, this.#quorum.memory);
    this.#context.emit({ type: 'restart', reason: 'staleIncarnation', record });
  }

  /** Called when this node starts or stops waiting for its name. Starts a new session. */
  #nameChanged(): void {
    // The machine that holds the name may acknowledge state under it that is not on this disk.
    if (this.#context.nameTakenUntil !== undefined) this.#quorum.forgets();
    this.#outbox.newSession();
    this.#quorum.evaluate();
    this.#membership.scheduleEvaluation();
    this.#membership.wantHeartbeat = true;
    this.#mustFlush = true;
  }

  /** Gives way to a restored cluster. From now on this node receives nothing, and none of its views has quorum. */
  #yieldTo(by: NodeId, generation: number): void {
    this.#context.isSuperseded = true;
    this.#context.report('superseded', { by, generation });
    this.#outbox.newSession();
    this.#quorum.reconfigured();
    this.#quorum.evaluate();
    this.#membership.scheduleEvaluation();
    this.#mustFlush = true;
  }

  #noteNames(): void {
    const { view } = this.#membership;
    if (view === this.#namedIn) {
      // An address changes without a new view. After a restart, this node would take a member at its new address for a clone.
      if (this.#context.now - this.#reconfiguredAt > addressChangeMs) return;
      const members = view.members.filter(
        ({ node, incarnation }) => this.#peers.get(node)?.incarnation === incarnation,
      );
      if (members.length > 0 && this.#names.noteAddresses(members))
        this.#quorum.change(this.#quorum.memory, () => undefined);
      return;
    }
    this.#namedIn = view;
    this.#names.viewInstalled(view.members);
  }

  #drainLoopback(): void {
    const { loopback } = this.#membership;
    for (let frame = loopback.shift(); frame !== undefined; frame = loopback.shift()) {
      this.#dispatcher.take(this.#context.self, this.#context.incarnation, frame, undefined);
      this.#mustFlush = true;
    }
  }

  // ------------------------------------------------------------ the application

  #submit({ handle, service, body }: Extract<EngineInput, { type: 'submit' }>): void {
    const membership = this.#membership;
    const { counters } = this.#context;
    counters.messagesSubmitted += 1;
    const { active, frozen, isVisible, isLeaving, order, fragmentSizes } = membership;
    const isOpen = active && !frozen && isVisible && !isLeaving;
    const reason = isOpen
      ? order.submissions.submit(service, body, handle, 'application', fragmentSizes)
      : isLeaving
        ? 'leaving'
        : 'notActive';
    if (reason === undefined) return;
    counters.messagesRejected += 1;
    this.#context.emit({ type: 'rejected', handle, reason });
  }

  #unreliable({ to, body }: Extract<EngineInput, { type: 'unreliable' }>): void {
    if (this.#phase !== 'running') return;
    if (body.length > unreliableBytesMax) {
      this.#context.report('unreliableTooLarge', { bytes: body.length, max: unreliableBytesMax });
      return;
    }
    if (to === 'all') this.#outbox.toAllOnSelectedLinks({ type: 'unreliable', bytes: body });
    else this.#outbox.toNode(to, { type: 'unreliable', bytes: body });
  }

  #reconfigure(configuration: Configuration): void {
    checkConfiguration(configuration);
    const keyBefore = this.#context.configuration.keys.find(({ primary }) => primary)?.id;
    this.#context.configure(configuration);
    this.#reconfiguredAt = this.#context.now;
    this.#peers.configure();
    this.#links.configure();
    this.#receiver.forgetKeys();
    if (configuration.keys.find(({ primary }) => primary)?.id !== keyBefore) this.#outbox.newSession();
    this.#membership.reconfigured();
    this.#quorum.reconfigured();
    this.#membership.wantHeartbeat = true;
  }

  // ------------------------------------------------------------ time

  #tick(): void {
    if (this.#phase === 'new') this.#start();
    if (this.#phase !== 'running') return;
    this.#mustFlush = false;
    const membership = this.#membership;
    this.#waitingForName.tick();
    this.#quorum.tick();
    membership.tick();
    this.#drainLoopback();
    this.#flushOrder();
    this.#periodicTasks.tick(this.#heartbeatSender.isDue);
    this.#heartbeatSender.sendIfDue(this.#stalls.announced(), this.#heartbeatReceiver.wallOffset);
    this.#reportHeard();
    membership.tick(); // the flush may have delivered a departure, which changes the membership
    this.#drainLoopback();
    this.#outbox.flush();
    if (this.#gracefulLeave.hasGone()) this.#phase = 'left';
    this.#mustFlush = false;
  }

  /** Reports the set of reachable peers to the host if it has changed. */
  #reportHeard(): void {
    const heard = this.#peers.all.filter((peer) => this.#peers.isHeard(peer));
    const nodes = heard.map(({ node }) => node);
    const deaf = heard.filter(({ listsMe }) => !listsMe).map(({ node }) => node);
    if (isSameList(nodes, this.#heard) && isSameList(deaf, this.#deaf)) return;
    [this.#heard, this.#deaf] = [nodes, deaf];
    this.#context.emit({ type: 'heard', nodes, deaf });
  }

  #flushOrder(): void {
    const { order, sequencer, active, frozen } = this.#membership;
    if (!active || frozen) return;
    const budget = this.#links.budget();
    if (sequencer === undefined) order.submissions.flush(budget);
    else sequencer.flush(budget);
    order.deliver();
    order.requestGaps();
    order.sendReceipt();
  }

  #nextDeadline(other: number): number {
    const { now } = this.#context;
    if (this.#phase === 'left' || this.#phase === 'starting') return forever;
    if (this.#isTickWanted) return now;
    const earliest = this.#heartbeatSender.isApplicationHung ? now + hungTickMs : now;
    return Math.max(earliest, Math.min(other, this.#heartbeatSender.nextDeadline()));
  }

  get #isTickWanted(): boolean {
    return this.#phase === 'new' || this.#mustFlush || this.#membership.wantHeartbeat;
  }

  #nextDeadlineBesideHeartbeats(): number {
    if (this.#phase !== 'running' || this.#isTickWanted) return this.#context.now;
    const { order, sequencer, active, frozen } = this.#membership;
    let next = Math.min(
      this.#periodicTasks.nextDeadline(),
      this.#membership.nextDeadline(),
      this.#quorum.nextDeadline(),
    );
    if (active && !frozen) {
      next = Math.min(next, order.nextDeadline(), sequencer?.nextDeadline() ?? order.submissions.nextDeadline());
    }
    return Math.min(next, this.#gracefulLeave.nextDeadline());
  }
}

const isSameList = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((node, index) => node === b[index]);
