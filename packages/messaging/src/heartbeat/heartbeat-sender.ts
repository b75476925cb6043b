/**
 * Sends this node's heartbeats: periodically, immediately after a state change, and not at all while the application is
 * hung.
 *
 * In an active view, members synchronize with the sequencer: each replies to the sequencer's heartbeat with its own if
 * that is due soon. The heartbeats of a round then arrive together and wake each node twice instead of once per member.
 * Only the sequencer's heartbeat gets a reply; replies to replies would let a short round trip raise the heartbeat
 * rate.
 *
 * A heartbeat that carries no change is marked as deferrable. Hosts that support this leave it in the kernel and read
 * it when they wake for their own heartbeat: once per round, whatever the cluster size. Such hosts send no replies, and
 * prepare most heartbeats in advance (`prepared-heartbeat.ts`).
 */
import type { NodeId } from '@systole/kernel';
import type { PreparedHeartbeats } from '../context/contract.ts';
import { type EngineContext, forever, never } from '../context/engine-context.ts';
import { buildHeartbeat } from './build-heartbeat.ts';
import { isDifferent } from './heartbeat-changes.ts';
import { arePeersPunctual, sealSuccessors } from './prepared-heartbeat.ts';
import type { Links } from '../transport/links.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';
import type { Membership } from '../membership/membership.ts';
import type { Outbox } from '../transport/outbox.ts';
import type { Peers } from '../peers/peers.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import { questionMs } from '../transport/waiting-for-name.ts';

/** Minimum interval between two heartbeats, however many immediate ones are requested. */
const heartbeatGapMs = 5;
/**
 * A node that is synchronized with the sequencer delays its own timer by 1/`stepShare` of the interval, so that the
 * sequencer's heartbeat comes first.
 */
const stepShare = 10;
/**
 * Interval at which heartbeats are also sent by unicast, so that each peer can determine whether multicast, unicast or
 * both work.
 */
const byUnicastMs = 1000;
/** Number of non-deferrable heartbeats sent after a change, to tolerate packet loss. */
const urgentBeats = 3;
/** Number of heartbeats sent in a burst to announce a departure, to tolerate packet loss. */
const leavingBeats = 3;
const applicationStalledMs = 2500;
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
  /** The heartbeat that is due is a reply to the sequencer's. */
  #isInStep = false;
  #byUnicastAt = never;
  #heardBefore = 0;
  #leavingBeats = 0;
  /** The last heartbeat sent. `#urgentBeats` counts how many more must be non-deferrable. */
  #last: HeartbeatFrame | undefined;
  #urgentBeats = urgentBeats;
  #aliveAt: number | undefined;
  /**
   * A peer's heartbeat has woken this node since it last sent one. The next would probably discard a prepared
   * heartbeat.
   */
  #wasWoken = false;
  /** The heartbeat sent in this step, if it can serve as the template for a prepared one. */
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

  /**
   * Handles a heartbeat that was read on arrival. Schedules a reply if `node` is the sequencer and half an interval has
   * passed.
   */
  heartbeatReceived(node: NodeId): void {
    const { view, active, frozen } = this.#membership;
    const { now, timing } = this.#context;
    this.#wasWoken = true;
    if (!active || frozen || view.members[0]?.node !== node || this.#context.nameTakenUntil !== undefined) return;
    if (now - this.#lastHeartbeat < timing.heartbeatMs / 2) return;
    this.#isInStep = true;
    this.#nextHeartbeat = now;
  }

  /** Sends a heartbeat if one is due. `wallOffset` is this node's wall clock minus its monotonic clock, if known. */
  sendIfDue(stallMs: number, wallOffset: number | undefined): void {
    const { now, timing, counters } = this.#context;
    const membership = this.#membership;
    if (this.isApplicationHung) {
      membership.wantHeartbeat = false; // stay silent so that the peers and the watchdog detect the hang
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
    counters.heartbeatsSent += 1;
    this.#urgentBeats =
      this.#last === undefined || isDifferent(this.#last, frame) ? urgentBeats : this.#urgentBeats - 1;
    this.#last = frame;
    const canWait = this.#urgentBeats <= 0 && membership.isDeferrable;
    this.#outbox.toAllOnEveryLink(frame, isSecond, canWait);
    if (isSecond && frame.quorate && this.#context.hasResources) this.#outbox.toFormerPeers(frame);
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

  /** Called at the end of each step. `until` is the engine's next deadline other than a heartbeat. */
  prepareNext(until: number): PreparedHeartbeats | undefined {
    const sent = this.#toRepeat;
    this.#toRepeat = undefined;
    if (sent === undefined || until <= this.#nextHeartbeat || !arePeersPunctual(this.#context, this.#peers))
      return undefined;
    const remaining = sealSuccessors(this.#context, this.#outbox, sent);
    return { remaining, until };
  }

  /** Sends the first of the prepared heartbeats, and removes it. */
  sendPrepared({ remaining }: PreparedHeartbeats): void {
    const { now, timing, counters } = this.#context;
    this.#context.nextHeartbeat();
    counters.heartbeatsSent += 1;
    for (const datagram of remaining.shift() ?? []) this.#outbox.transmit(datagram);
    this.#lastHeartbeat = now;
    this.#nextHeartbeat = now + timing.heartbeatMs;
  }

  /**
   * Whether the application has stopped responding. The node then stops sending heartbeats, so that its peers and the
   * watchdog detect the failure.
   */
  get isApplicationHung(): boolean {
    return this.#aliveAt !== undefined && this.#context.now - this.#aliveAt > applicationHangMs;
  }

  /** Requests an immediate heartbeat when a peer becomes unreachable, so that all members learn of it. */
  #noteHeardSet(): void {
    let heard = 0;
    for (const peer of this.#peers.all) if (this.#peers.isHeard(peer)) heard += 1;
    if (heard < this.#heardBefore) this.#membership.wantHeartbeat = true;
    this.#heardBefore = heard;
  }
}
