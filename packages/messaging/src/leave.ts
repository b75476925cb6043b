/**
 * Graceful departure. The node announces that it is leaving, both in the total order and in its heartbeats, then waits
 * for a view that excludes it.
 *
 * Heartbeats can overtake messages. A peer that sees the leaving flag forms a new view immediately, and any message
 * that only this node has is lost. If that message reports that its resources have stopped, the node is fenced
 * needlessly. The flag is therefore withheld until every message delivered here is stable.
 *
 * A quorum device votes only for a node that has stored the newest state. A node therefore does not begin to leave while
 * a voter that has just joined is still storing it.
 */
import { type EngineContext, forever } from './context/engine-context.ts';
import type { Membership } from './membership/membership.ts';
import type { Outbox } from './transport/outbox.ts';
import type { Peers } from './peers/peers.ts';
import type { QuorumTracker } from './quorum/quorum-tracker.ts';
import type { HeartbeatSender } from './heartbeat/heartbeat-sender.ts';

/** Maximum time that a leaving node waits for a view that excludes it. */
const leaveWaitMs = 500;
/** Maximum time that the leaving flag is withheld. A failed member would never acknowledge the outstanding messages. */
const holdBackMs = 100;
const pollIntervalMs = 5;
/** Maximum time that a departure waits for the disks of other voters: two saves with flushes of 5 s. */
const storeWaitMs = 10_000;

export class GracefulLeave {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #quorum: QuorumTracker;
  readonly #outbox: Outbox;
  readonly #membership: Membership;
  readonly #heartbeatSender: HeartbeatSender;
  #until = forever;
  #announceAt = forever;
  #postponed: { readonly reason: string; readonly until: number } | undefined;

  constructor(
    context: EngineContext,
    { peers, quorum }: { readonly peers: Peers; readonly quorum: QuorumTracker },
    outbox: Outbox,
    membership: Membership,
    heartbeatSender: HeartbeatSender,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#quorum = quorum;
    this.#outbox = outbox;
    this.#membership = membership;
    this.#heartbeatSender = heartbeatSender;
  }

  /** A second call does not wait for other nodes' disks. */
  begin(reason: string): void {
    const membership = this.#membership;
    if (membership.isLeaving) return;
    const mustWait = this.#postponed === undefined && this.#quorum.isAnyVoterStoring;
    this.#postponed = mustWait ? { reason, until: this.#context.now + storeWaitMs } : undefined;
    if (mustWait) return;
    this.#context.report('leaving', { reason });
    membership.isLeaving = true;
    membership.initiator.attempt = undefined;
    this.#until = this.#context.now + leaveWaitMs;
    this.#announceAt = this.#context.now + holdBackMs;
    if (membership.active && !membership.frozen) {
      membership.order.submissions.submit(
        'agreed',
        new Uint8Array(0),
        undefined,
        'departure',
        membership.fragmentSizes,
      );
    }
    this.#announce();
  }

  /** Sets the leaving flag in heartbeats once that is safe, or once `holdBackMs` has passed. */
  #announce(): void {
    const membership = this.#membership;
    const { active, order, isAnnouncingLeave } = membership;
    const isHeld = !active || order.stable >= order.delivered;
    if (isAnnouncingLeave || (!isHeld && !this.#isExcluded && this.#context.now < this.#announceAt)) return;
    membership.isAnnouncingLeave = true;
    membership.wantHeartbeat = true;
    this.#heartbeatSender.announceLeave();
  }

  /** Whether a member has moved to a newer view without this node. */
  get #isExcluded(): boolean {
    const membership = this.#membership;
    return this.#peers.all.some(
      ({ heartbeat, node }) =>
        heartbeat !== undefined &&
        membership.isMember(node) &&
        heartbeat.view.number > membership.view.tag.number &&
        !heartbeat.members.includes(this.#context.self),
    );
  }

  /**
   * Whether the departure is complete: a view without this node exists, no other member remains to form one, or
   * `leaveWaitMs` has passed.
   */
  hasGone(): boolean {
    const membership = this.#membership;
    const postponed = this.#postponed;
    if (postponed !== undefined && (this.#context.now >= postponed.until || !this.#quorum.isAnyVoterStoring))
      this.begin(postponed.reason);
    if (!membership.isLeaving) return false;
    this.#announce();
    const isAnnouncing = !membership.isAnnouncingLeave || this.#heartbeatSender.isAnnouncing;
    if (isAnnouncing && this.#context.now < this.#until) return false;
    const others = membership.view.members.filter(({ node }) => node !== this.#context.self);
    const isExcluded = this.#isExcluded;
    const isLast = others.every(({ node, incarnation }) => membership.leaving.get(node) === incarnation);
    if (!isExcluded && !isLast && this.#context.now < this.#until) return false;
    this.#outbox.flush();
    membership.order.submissions.end();
    this.#context.emit({ type: 'left', isKnown: isExcluded || isLast });
    return true;
  }

  nextDeadline(): number {
    if (this.#postponed !== undefined)
      return this.#quorum.isAnyVoterStoring ? this.#postponed.until : this.#context.now;
    if (!this.#membership.isLeaving) return forever;
    return this.#membership.isAnnouncingLeave ? this.#until : this.#context.now + pollIntervalMs;
  }
}
