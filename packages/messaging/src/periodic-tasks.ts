/**
 * Tasks that run once a second, piggybacked on a heartbeat if possible: round-trip measurement, MTU probes and changes
 * of the voter set.
 */
import type { Instant } from '@systole/kernel';
import type { EngineContext } from './context/engine-context.ts';
import type { Links } from './transport/links.ts';
import type { Membership } from './membership/membership.ts';
import type { Outbox } from './transport/outbox.ts';
import type { Peers } from './peers/peers.ts';
import type { QuorumTracker } from './quorum/quorum-tracker.ts';

const secondMs = 1000;
/** The round-trip time of a link is measured every second until it is known, and then only in every fifth run. */
const pingEveryRuns = 5;
/** How long the tasks wait for a regular (not prepared) heartbeat to share a datagram with. */
const withHeartbeatMs = 250;

export class PeriodicTasks {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #links: Links;
  readonly #outbox: Outbox;
  readonly #membership: Membership;
  readonly #quorum: QuorumTracker;
  #next: number;
  #runs = 0;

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
    this.#next = context.now;
  }

  /** `isWithHeartbeat` is true if this tick sends a heartbeat. */
  tick(isWithHeartbeat: boolean): void {
    const { now } = this.#context;
    if (now >= this.#next && (isWithHeartbeat || now >= this.nextDeadline())) {
      this.#next = now + secondMs;
      this.#measure();
      this.#probeSizes();
      this.#proposeVoterSetChange();
    }
    if (this.#links.isInDoubt) this.#probeSizes();
  }

  nextDeadline(): number {
    return this.#next + withHeartbeatMs;
  }

  /** Sends pings. They may be deferred until the peer wakes; the peer subtracts that delay (`frame-dispatch.ts`). */
  #measure(): void {
    const canWait = this.#membership.isDeferrable;
    const isDue = (this.#runs += 1) % pingEveryRuns === 0;
    for (const peer of this.#peers.all) {
      if (!peer.proven) continue;
      for (const { id } of this.#context.configuration.links) {
        if (!isDue && peer.links[id]?.rtt !== undefined) continue;
        this.#outbox.onLink(id, peer.node, { type: 'ping', token: 0, sent: this.#context.now >>> 0 }, canWait);
      }
    }
  }

  #probeSizes(): void {
    for (const { peer, link, size } of this.#links.probesDue()) {
      this.#outbox.onLink(link, peer.node, { type: 'sizeProbe', size });
    }
  }

  #proposeVoterSetChange(): void {
    const membership = this.#membership;
    const { order, active, frozen, sequencer, leftCleanly: left, view } = membership;
    if (sequencer === undefined || !active || frozen || !this.#quorum.isHeld) return;
    const { memory, reports, activeSince } = this.#quorum;
    const context = { view, self: this.#context.self, memory, reports, activeSince: activeSince as Instant, left };
    const deviceGranted = this.#quorum.deviceLeaseMs() > 0;
    const body = this.#context.policy.proposeChange({ ...context, deviceGranted }, this.#context.now);
    if (body === undefined || order.submissions.pending.entries > 0) return;
    order.submissions.submit('durable', body, undefined, 'baseChange', membership.fragmentSizes);
  }
}
