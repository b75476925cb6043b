/**
 * The initiator role in a view change. It starts an attempt with a number higher than any seen, and drives it through
 * its phases or abandons it.
 */
import type { NodeId } from '@systole/kernel';
import { Attempt } from './attempt.ts';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { Departures } from './departures.ts';
import type { Evaluation } from './evaluation.ts';
import type { Frame, RefusalFrame, Report } from '../wire/frames.ts';
import type { Outbox } from '../transport/outbox.ts';
import type { Peers } from '../peers/peers.ts';
import type { Identity, View, ViewTag } from '../view/view.ts';
import { sameTag, tagOf } from '../view/view-tag.ts';

const backoff = { stale: 10, cannotHear: 50, wouldDrop: 1000, overdue: 20 } as const;

/** The part of `Membership` that the initiator uses. */
interface MembershipState {
  readonly view: View;
  readonly highestNumber: number;
  /** True after a local pause, while peers must not be suspected. */
  readonly isHolding: boolean;
  send(node: NodeId, frame: Frame): void;
  learnNumber(number: number): void;
  /** Records that a quorate view refused this merge. Returns false if the attempt would have added no node. */
  mergeRefused(members: readonly Identity[], by: NodeId): boolean;
  /** Reports reachable nodes that did not answer a phase of the attempt in time. */
  didNotAnswer(nodes: readonly NodeId[]): void;
  /** Discards an attempt that ended without a view, and requests another. */
  attemptAbandoned(tag: ViewTag): void;
}

export class Initiator {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #outbox: Outbox;
  readonly #evaluation: Evaluation;
  readonly #departures: Departures;
  readonly #membership: MembershipState;
  attempt: Attempt | undefined;
  /** No new attempt starts before this time. */
  backoffUntil = never;

  constructor(
    context: EngineContext,
    peers: Peers,
    outbox: Outbox,
    evaluation: Evaluation,
    departures: Departures,
    at: MembershipState,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#outbox = outbox;
    this.#evaluation = evaluation;
    this.#departures = departures;
    this.#membership = at;
  }

  /** Retransmits unanswered frames, or abandons the attempt. */
  checkDeadlines(): void {
    const { attempt } = this;
    if (attempt === undefined) return;
    const lost = attempt.owed().find(({ node, incarnation }) => this.#cannotAnswer(attempt, node, incarnation));
    if (lost !== undefined) return this.#abandon(attempt, 'lost', lost.node, this.#context.random.integer(10));
    if (!attempt.isOverdue) return attempt.tick();
    const owed = attempt.owed().map(({ node }) => node);
    this.#membership.didNotAnswer(owed);
    this.#abandon(attempt, 'overdue', owed[0], backoff.overdue + this.#context.random.integer(61));
  }

  /**
   * Whether the node is unreachable, has restarted, is leaving, or has reported since the attempt began that it cannot
   * hear us.
   */
  #cannotAnswer(attempt: Attempt, node: NodeId, incarnation: number): boolean {
    if (node === this.#context.self) return false;
    const peer = this.#peers.get(node);
    if (peer === undefined || peer.incarnation !== incarnation || this.#evaluation.isLeaving(peer)) return true;
    if (this.#membership.isHolding) return false;
    if (!this.#peers.isHeard(peer)) return true;
    return peer.heartbeatAt > attempt.startedAt && !peer.listsMe;
  }

  #abandon(attempt: Attempt, why: string, node: NodeId | undefined, waitMs: number): void {
    this.#context.counters.attemptsAbandoned += 1;
    this.#context.report('attemptAbandoned', { view: attempt.tag.number, phase: attempt.phase, why, node });
    this.backoffUntil = this.#context.now + waitMs;
    this.#membership.attemptAbandoned(attempt.tag);
  }

  /** Starts an attempt to form a view of `nodes`. */
  initiate(nodes: readonly NodeId[], promisedNumber: number): void {
    const ranked = this.#membership.view.members.map(({ node }) => node).filter((node) => nodes.includes(node));
    const ordered = [...ranked, ...nodes.filter((node) => !ranked.includes(node))];
    const members: Identity[] = ordered.map((node) => ({
      node,
      incarnation: node === this.#context.self ? this.#context.incarnation : (this.#peers.get(node)?.incarnation ?? 0),
    }));
    const number = Math.max(this.#membership.highestNumber, promisedNumber, this.#membership.view.tag.number) + 1;
    const tag = tagOf(number, this.#context.self, this.#context.incarnation, members);
    this.#context.counters.attempts += 1;
    this.#context.report('attempt', {
      view: number,
      members: ordered,
      evidence: this.#departures.evidence(this.#membership.view, nodes),
    });
    const leavers = (): readonly Identity[] => this.#departures.leavers();
    this.attempt = new Attempt(this.#context, tag, members, leavers, (node, frame) =>
      this.#membership.send(node, frame),
    );
  }

  promise(from: NodeId, tag: ViewTag, report: Report): void {
    const { attempt } = this;
    if (attempt === undefined || !sameTag(attempt.tag, tag)) return;
    const before = attempt.phase;
    attempt.promised(from, report);
    if (before === 'proposing' && attempt.phase !== 'proposing' && !attempt.hasCommonProtocol) {
      this.#abandon(attempt, 'noCommonProtocol', from, backoff.wouldDrop);
    }
  }

  refusal(from: NodeId, frame: RefusalFrame): void {
    this.#membership.learnNumber(frame.highestNumber);
    const { attempt } = this;
    if (attempt === undefined || !sameTag(attempt.tag, frame.attempt) || attempt.phase !== 'proposing') return;
    const random = this.#context.random.integer(51);
    if (frame.why === 'cannotHear') {
      const peer = this.#peers.get(from);
      for (const node of frame.missing) peer?.cannotHear.set(node, peer.heartbeat?.number ?? 0);
    }
    const goesOnWithFewer = frame.why === 'wouldDrop' && this.#membership.mergeRefused(attempt.members, from);
    const waits = {
      stale: backoff.stale + Math.floor((random * 4) / 5),
      cannotHear: this.#context.timing.heartbeatMs + random,
      wouldDrop: goesOnWithFewer ? backoff.stale + random : backoff.wouldDrop,
      version: backoff.wouldDrop,
      configuration: backoff.wouldDrop,
    };
    this.#abandon(attempt, frame.why, from, waits[frame.why]);
  }

  recovered(from: NodeId, tag: ViewTag): void {
    if (this.attempt !== undefined && sameTag(this.attempt.tag, tag)) this.attempt.recovered(from);
  }

  installed(from: NodeId, tag: ViewTag): void {
    const { attempt } = this;
    if (attempt === undefined || !sameTag(attempt.tag, tag)) return;
    attempt.installed(from);
    if (attempt.phase !== 'done') return;
    this.attempt = undefined;
    this.#outbox.toAllOnEveryLink({ type: 'activation', view: tag });
    this.#membership.send(this.#context.self, { type: 'activation', view: tag });
  }
}
