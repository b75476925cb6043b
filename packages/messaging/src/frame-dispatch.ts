/**
 * Routes frames to components, and discards ordering frames that do not belong to the current view.
 * `heartbeat-receiver.ts` handles heartbeats.
 */
import type { NodeId } from '@systole/kernel';
import type { EngineContext } from './context/engine-context.ts';
import type { AcceptedDatagram } from './transport/datagram-receiver.ts';
import type { Frame, PingFrame } from './wire/frames.ts';
import { gapAnswerEntries } from './wire/limits.ts';
import type { Links } from './transport/links.ts';
import type { Membership } from './membership/membership.ts';
import type { Outbox } from './transport/outbox.ts';
import { sameTag } from './view/view-tag.ts';

/** Maximum number of entries in the reply to one recovery request. */
const recoveryEntries = 128;

export class FrameDispatcher {
  readonly #context: EngineContext;
  readonly #links: Links;
  readonly #outbox: Outbox;
  readonly #membership: Membership;

  constructor(context: EngineContext, links: Links, outbox: Outbox, membership: Membership) {
    this.#context = context;
    this.#links = links;
    this.#outbox = outbox;
    this.#membership = membership;
  }

  /** Dispatches a frame from a proven session, or a loopback frame (for which `accepted` is undefined). */
  take(from: NodeId, incarnation: number, frame: Frame, accepted: AcceptedDatagram | undefined): void {
    const membership = this.#membership;
    switch (frame.type) {
      case 'proposal':
        return membership.proposal(from, incarnation, frame);
      case 'promise':
        return membership.initiator.promise(from, frame.attempt, frame.report);
      case 'refusal':
        return membership.initiator.refusal(from, frame);
      case 'recoveryPlan':
        membership.acceptor.participationIn(frame.attempt)?.plan(frame, membership.order);
        return;
      case 'recovered':
        return membership.initiator.recovered(from, frame.attempt);
      case 'installation':
        return membership.acceptor.installation(from, frame);
      case 'installed':
        return membership.initiator.installed(from, frame.view);
      case 'activation':
        return membership.activation(frame.view);
      case 'submission':
      case 'ordered':
      case 'tail':
      case 'receipt':
      case 'gap':
      case 'submissionGap':
        return this.#orderFrame(from, incarnation, frame);
      case 'ping':
        if (accepted !== undefined) this.#answerPing(accepted, frame);
        return;
      case 'pong':
        if (accepted !== undefined) this.#pong(accepted, frame.sent);
        return;
      case 'sizeProbe':
        if (accepted !== undefined) this.#outbox.onLink(accepted.linkId, from, { type: 'sizeReply', size: frame.size });
        return;
      case 'sizeReply':
        if (accepted !== undefined) this.#links.probeAnswered(accepted.peer, accepted.linkId);
        return;
      case 'unreliable':
        this.#context.emit({ type: 'unreliable', from, body: frame.bytes });
        return;
      default:
        return; // the engine handles heartbeats and staleIncarnation itself
    }
  }

  /**
   * Adds the time that the ping was queued locally to its timestamp, so that the delay is not measured as network
   * latency.
   */
  #answerPing({ peer, linkId }: AcceptedDatagram, ping: PingFrame): void {
    const { now, arrivedAt } = this.#context;
    const pong = { ...ping, type: 'pong', sent: (ping.sent + now - arrivedAt) >>> 0 } as const;
    this.#outbox.onLink(linkId, peer.node, pong, this.#membership.isDeferrable);
  }

  #pong({ peer, linkId }: AcceptedDatagram, sent: number): void {
    // Both clocks have millisecond resolution, so a short round trip can come out negative.
    const rtt = Math.max(0, (this.#context.arrivedAt - sent) | 0);
    if (rtt < this.#context.timing.suspectMaxMs) this.#links.pongArrived(peer, linkId, rtt);
  }

  /** Accepts ordering frames only for the current view, and only from the incarnations that are its members. */
  #orderFrame(
    from: NodeId,
    incarnation: number,
    frame: Extract<Frame, { type: 'submission' | 'ordered' | 'tail' | 'receipt' | 'gap' | 'submissionGap' }>,
  ): void {
    const membership = this.#membership;
    const rank = membership.rankOf(from);
    if (!sameTag(frame.view, membership.view.tag) || membership.view.members[rank]?.incarnation !== incarnation) {
      this.#context.counters.misplaced += 1;
      return;
    }
    const { frozen } = membership;
    // Only an active view orders messages, so either frame implies that all members have installed the view.
    if ((frame.type === 'ordered' || frame.type === 'tail') && !frozen) membership.activate();
    const { order, sequencer, active } = membership;
    switch (frame.type) {
      case 'ordered':
        if (frozen) membership.acceptedAttempt?.recovering(frame, order);
        else order.ordered(frame);
        return;
      case 'tail':
        order.learn(frame.highest, frame.stable, frame.durable);
        if (frame.receiptWanted && active) order.wantReceipt();
        return;
      case 'gap':
        if (!active && !frozen) return;
        this.#links.retransmitRequested(from);
        return order.answerGap(from, frame.ranges, this.#links.budget(), frozen ? recoveryEntries : gapAnswerEntries);
      case 'submission':
        if (active && !frozen) sequencer?.submission(rank, frame.entries);
        return;
      case 'receipt':
        if (active && !frozen) sequencer?.receipt(rank, frame.received, frame.durable);
        return;
      default:
        if (active && !frozen) order.submissions.gap(frame.next, this.#links.budget());
    }
  }
}
