/** Builds this node's heartbeat: its state, its log position and the peers that it hears. */
import type { EngineContext } from '../context/engine-context.ts';
import type { Echo, HeartbeatFrame } from '../wire/frames.ts';
import type { Links } from '../transport/links.ts';
import type { Membership } from '../membership/membership.ts';
import type { Peers } from '../peers/peers.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';

export interface HeartbeatInputs {
  readonly stallMs: number;
  readonly applicationStalled: boolean;
  /** Wall-clock time; 0 if unknown. */
  readonly wall: number;
}

export function buildHeartbeat(
  context: EngineContext,
  peers: Peers,
  links: Links,
  membership: Membership,
  quorum: QuorumTracker,
  facts: HeartbeatInputs,
): HeartbeatFrame {
  const { view, order, active } = membership;
  const { base, lineage } = quorum.memory;
  const echoes: Echo[] = [];
  for (const peer of peers.all) {
    if (peer.incarnation === 0 || context.now - peer.arrivedAt > context.timing.suspectMaxMs) continue;
    echoes.push({
      node: peer.node,
      incarnation: peer.incarnation,
      number: peer.arrivedNumber,
      silenceMs: Math.min(65535, peers.silence(peer)),
      heard: peers.isHeard(peer),
      ...links.arrivals(peer),
    });
  }
  return {
    type: 'heartbeat',
    number: context.nextHeartbeat(),
    state: membership.mode,
    active,
    quorate: quorum.isViewQuorate,
    leaving: membership.isAnnouncingLeave,
    diskFailed: order.diskFailed,
    applicationStalled: facts.applicationStalled,
    promised: membership.frozen || !quorum.isVoteCounted,
    unstored: quorum.isUnstored(view.tag),
    unnoted: quorum.isUnrecorded,
    view: view.tag,
    members: view.members.map(({ node }) => node),
    highestNumber: membership.highestNumber,
    received: order.log.received,
    highest: order.log.highest,
    stable: order.stable,
    durable: order.durable,
    ownDurable: order.ownDurable,
    stallMs: facts.stallMs,
    generation: base.generation,
    revision: base.revision,
    lineage,
    deviceLeaseMs: quorum.deviceLeaseMs(),
    wall: facts.wall,
    echoes,
  };
}
