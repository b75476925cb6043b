/**
 * Processes a peer's heartbeat: updates liveness and connectivity, proves the session, renews the quorum lease and
 * measures clock skew.
 */
import type { NodeId } from '@systole/kernel';
import { type EngineContext } from '../context/engine-context.ts';
import type { AcceptedDatagram } from '../transport/datagram-receiver.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';
import type { Links } from '../transport/links.ts';
import type { Membership } from '../membership/membership.ts';
import type { Peer } from '../peers/peers.ts';
import { hasChanges } from './heartbeat-changes.ts';
import { nearestSerial } from '../wire/serial-number.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import { sameTag } from '../view/view-tag.ts';

/** Clock skew above this is reported. Services and logs need synchronized clocks, although the protocol does not. */
const skewReportMs = 1000;
/** Skew is reported only if it lasts this long, because a heartbeat that is read late resembles a slow clock. */
const skewLastsMs = 5000;
const skewReportAgainMs = 600_000;

export class HeartbeatReceiver {
  readonly #context: EngineContext;
  readonly #links: Links;
  readonly #membership: Membership;
  readonly #quorum: QuorumTracker;
  /** This node's wall clock minus its monotonic clock. Undefined until the host supplies the time. */
  wallOffset: number | undefined;
  readonly #skewReported = new Map<NodeId, number>();
  /** For each peer, the start of the current unbroken run of heartbeats that show skew. */
  readonly #skewedSince = new Map<NodeId, number>();

  constructor(context: EngineContext, links: Links, membership: Membership, quorum: QuorumTracker) {
    this.#context = context;
    this.#links = links;
    this.#membership = membership;
    this.#quorum = quorum;
  }

  /** Processes the heartbeat in an accepted datagram. */
  heartbeat({ peer, session, link }: AcceptedDatagram, written: HeartbeatFrame): void {
    const { arrivedAt, self, incarnation, counters, heartbeatNumber } = this.#context;
    counters.heartbeatsReceived += 1;
    const number = peer.arrivedNumber === 0 ? written.number : nearestSerial(written.number, peer.arrivedNumber);
    const frame = number === written.number ? written : { ...written, number };
    peer.countOn(link, frame.number);
    if (frame.number > peer.arrivedNumber) {
      if (arrivedAt - peer.arrivedAt > this.#context.timing.suspectMs) peer.arrivingSince = arrivedAt;
      peer.arrivedNumber = frame.number;
      peer.arrivedAt = arrivedAt;
    }
    const echo = frame.echoes.find(({ node }) => node === self);
    const echoed = nearestSerial(echo?.number ?? 0, heartbeatNumber);
    const echoesMe = echo !== undefined && echo.incarnation === incarnation && echoed > 0;
    if (!session.proven) {
      if (!echoesMe || echoed < session.firstSeen) return;
      session.proven = true;
      peer.proven = true;
      peer.lastHeard = Math.max(peer.lastHeard, arrivedAt);
      this.#membership.scheduleEvaluation();
    }
    if (echoesMe && this.#links.echoed(peer, echo)) this.#membership.wantHeartbeat = true;
    if (peer.heartbeat !== undefined && frame.number <= peer.heartbeat.number) return; // a duplicate from another link, or reordered
    const before = peer.heartbeat;
    peer.heartbeat = frame;
    peer.heartbeatAt = arrivedAt;
    peer.hasBeenQuorate ||= frame.active && frame.quorate;
    peer.listsMe = echoesMe && echo.heard;
    if (echoesMe) {
      const sentAt = this.#context.heartbeatSentAt(echoed);
      if (sentAt > peer.echoedSentAt) peer.echoedSentAt = sentAt;
      if (frame.active && !frame.promised && sameTag(frame.view, this.#membership.view.tag)) {
        if (sentAt > peer.confirmedAt) {
          peer.confirmedAt = sentAt;
          this.#quorum.confirmed();
        }
        if (frame.deviceLeaseMs > 0)
          this.#quorum.deviceGrantPassedOn(frame.view, sentAt + frame.deviceLeaseMs, !frame.unnoted);
      }
    }
    if (frame.promised || frame.view.number > this.#membership.view.tag.number) this.#quorum.withdrawn(peer);
    this.#noteSkew(peer, frame.wall);
    this.#membership.heartbeat(peer, frame);
    if (before === undefined || hasChanges(before, frame)) this.#membership.scheduleEvaluation();
  }

  #noteSkew(peer: Peer, wall: number): void {
    if (wall === 0 || this.wallOffset === undefined) return;
    const { now, arrivedAt } = this.#context;
    peer.wallOffset = wall - arrivedAt;
    const skewMs = peer.wallOffset - this.wallOffset;
    const reported = this.#skewReported.get(peer.node);
    if (Math.abs(skewMs) < skewReportMs) {
      this.#skewedSince.delete(peer.node);
      if (reported !== undefined && Math.abs(skewMs) < skewReportMs / 2) {
        this.#skewReported.delete(peer.node);
        this.#context.report('clockSkewGone', { node: peer.node, skewMs });
      }
      return;
    }
    const since = this.#skewedSince.get(peer.node) ?? now;
    this.#skewedSince.set(peer.node, since);
    if (now - since < skewLastsMs) return;
    if (reported === undefined || now - reported >= skewReportAgainMs) {
      this.#skewReported.set(peer.node, now);
      this.#context.report('clockSkew', { node: peer.node, skewMs });
    }
  }
}
