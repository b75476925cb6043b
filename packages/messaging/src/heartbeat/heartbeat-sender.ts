/**
 * Sends this node's heartbeats: at their interval, at once when there is news, and not at all when the application hangs.
 *
 * In an active view the members keep step with the sequencer: each answers its heartbeat with its own, if that is due
 * before long. All heartbeats of a round then arrive close together, and wake each node twice instead of once a member.
 * Only the sequencer's heartbeat is answered. Answers to answers would let a short round trip raise the heartbeat rate.
 *
 * Where nothing is new, a heartbeat says that it can wait. Hosts that can leave it in the kernel read it when they wake for
 * their own heartbeat: once a round, however many members there are. They answer nobody, and prepare every other
 * heartbeat (`prepared-heartbeat.ts`).
 */
import type { NodeId } from '@systole/kernel';
import { type EngineContext, forever, never } from '../context/engine-context.ts';
import { buildHeartbeat } from './build-heartbeat.ts';
import { isDifferent } from './heartbeat-news.ts';
import { arePeersPunctual, type PreparedHeartbeat, sealNext } from './prepared-heartbeat.ts';
import type { Links } from '../transport/links.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';
import type { Membership } from '../membership/membership.ts';
import type { Outbox } from '../transport/outbox.ts';
import type { Peers } from '../peers/peers.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import { questionMs } from '../transport/waiting-for-name.ts';

/** Two heartbeats are at least so far apart, however many reasons there are to send one at once. */
const heartbeatGapMs = 5;
/** In step with the sequencer, one's own timer leaves its heartbeat so much of the interval to come first. */
const stepShare = 10;
/** To every peer also by unicast, so that it can tell which of the two ways works. */
const byUnicastMs = 1000;
/** News is in so many heartbeats that cannot wait: some may be lost. */
const newsBeats = 3;
/** Heartbeats in close sequence that tell of a leave: one may be lost. */
const leavingBeats = 3;
const applicationStalledMs = 1000;
const applicationHangMs = 10_000;

export class HeartbeatSender {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #links: Links;
  readonly #outbox: Outbox;
  readonly #membership: Membership;
  readonly #quorum: QuorumTracker;
  #nextHeartbeat = forever;
  #lastHeartbeat = never;
  /** The heartbeat that is due answers the sequencer's. */
  #isInStep = false;
  #byUnicastAt = never;
  #heardBefore = 0;
  #leavingBeats = 0;
  /** The heartbeat sent last, and how many more cannot wait. */
  #last: HeartbeatFrame | undefined;
  #newsBeats = newsBeats;
  #aliveAt: number | undefined;
  /** Since the last heartbeat one has come that did not wait: the next would most likely discard what is prepared. */
  #wasWoken = false;
  /** Sent in this step, and fit to be said once more. */
  #toRepeat: HeartbeatFrame | undefined;

  constructor(
    context: EngineContext,
    peers: Peers,
    links: Links,
    outbox: Outbox,
    membership: Membership,
    quorum: QuorumTracker,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#links = links;
    this.#outbox = outbox;
    this.#membership = membership;
    this.#quorum = quorum;
  }

  begin(): void {
    this.#nextHeartbeat = this.#context.now;
  }

  announceLeave(): void {
    this.#leavingBeats = leavingBeats;
  }

  get isAnnouncing(): boolean {
    return this.#leavingBeats > 0;
  }

  applicationAlive(): void {
    this.#aliveAt = this.#context.now;
  }

  nextDeadline(): number {
    return this.#nextHeartbeat;
  }

  get isDue(): boolean {
    return this.#context.now >= this.#nextHeartbeat;
  }

  /** A heartbeat of `node` came, and did not wait: time for ours, if that is the sequencer, and half an interval has passed. */
  heartbeatReceived(node: NodeId): void {
    const { view, active, frozen } = this.#membership;
    const { now, timing } = this.#context;
    this.#wasWoken = true;
    if (!active || frozen || view.members[0]?.node !== node || this.#context.nameTakenUntil !== undefined) return;
    if (now - this.#lastHeartbeat < timing.heartbeatMs / 2) return;
    this.#isInStep = true;
    this.#nextHeartbeat = now;
  }

  /** Sends the heartbeat that is due. `wallOffset`: this node's wall clock minus its monotonic one, where known. */
  sendIfDue(stallMs: number, wallOffset: number | undefined): void {
    const { now, timing, counters } = this.#context;
    const membership = this.#membership;
    if (this.isApplicationHung) {
      membership.wantHeartbeat = false; // the peers and the watchdog shall notice
      return;
    }
    this.#noteHeardSet();
    const isWaiting = this.#context.nameTakenUntil !== undefined;
    if (isWaiting) membership.wantHeartbeat = false;
    if (membership.wantHeartbeat) {
      membership.wantHeartbeat = false;
      this.#nextHeartbeat = Math.min(this.#nextHeartbeat, this.#lastHeartbeat + heartbeatGapMs);
    }
    if (now < this.#nextHeartbeat) return;
    this.#links.review();
    const isSecond = isWaiting || now >= this.#byUnicastAt;
    if (isSecond) this.#byUnicastAt = now + byUnicastMs;
    const facts = {
      stallMs,
      applicationStalled: this.#aliveAt !== undefined && now - this.#aliveAt > applicationStalledMs,
      wall: wallOffset === undefined ? 0 : Math.max(0, wallOffset + now),
    };
    const frame = buildHeartbeat(this.#context, this.#peers, this.#links, membership, this.#quorum, facts);
    counters.add('heartbeatsSent');
    this.#newsBeats = this.#last === undefined || isDifferent(this.#last, frame) ? newsBeats : this.#newsBeats - 1;
    this.#last = frame;
    const canWait = this.#newsBeats <= 0 && membership.readsPatience;
    this.#outbox.toAll(frame, isSecond, canWait);
    this.#toRepeat = canWait && !this.#wasWoken && !membership.isLeaving ? frame : undefined;
    this.#wasWoken = false;
    this.#lastHeartbeat = now;
    this.#nextHeartbeat = now + (isWaiting ? questionMs : timing.heartbeatMs);
    if (this.#isInStep) this.#nextHeartbeat += Math.floor(timing.heartbeatMs / stepShare);
    this.#isInStep = false;
    if (this.#leavingBeats > 0) {
      this.#leavingBeats -= 1;
      if (this.#leavingBeats > 0) this.#nextHeartbeat = now + heartbeatGapMs;
    }
  }

  /** At the end of each step. `until`: when the engine has something else to do than to send a heartbeat. */
  prepareNext(until: number): PreparedHeartbeat | undefined {
    const sent = this.#toRepeat;
    const due = this.#nextHeartbeat;
    this.#toRepeat = undefined;
    if (sent === undefined || until <= due || !arePeersPunctual(this.#context, this.#peers)) return undefined;
    return { datagrams: sealNext(this.#outbox, sent, due - this.#context.now), due, until };
  }

  sendPrepared({ datagrams }: PreparedHeartbeat): void {
    const { now, timing, counters } = this.#context;
    this.#context.nextHeartbeat();
    counters.add('heartbeatsSent');
    for (const datagram of datagrams) this.#outbox.transmit(datagram);
    this.#lastHeartbeat = now;
    this.#nextHeartbeat = now + timing.heartbeatMs;
  }

  /** The layers above are dead: this node falls silent, so that its peers and the watchdog notice. */
  get isApplicationHung(): boolean {
    return this.#aliveAt !== undefined && this.#context.now - this.#aliveAt > applicationHangMs;
  }

  /** A peer that is no longer heard is news for all members. */
  #noteHeardSet(): void {
    let heard = 0;
    for (const peer of this.#peers.all) if (this.#peers.isHeard(peer)) heard += 1;
    if (heard < this.#heardBefore) this.#membership.wantHeartbeat = true;
    this.#heardBefore = heard;
  }
}
