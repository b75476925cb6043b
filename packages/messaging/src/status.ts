/** Builds the engine's status for `systole net status` and the metrics. */
import { type EngineContext, never } from './context/engine-context.ts';
import { type Links, reducedMtu } from './transport/links.ts';
import type { Membership } from './membership/membership.ts';
import type { Peer, PeerLink, Peers } from './peers/peers.ts';
import type { NameHolders } from './transport/name-holders.ts';
import type { QuorumTracker } from './quorum/quorum-tracker.ts';
import type { EngineStatus, PeerLinkStatus, PeerStatus, RejectedSender } from './context/contract.ts';
import { noView } from './view/view-tag.ts';

export interface StatusFacts {
  readonly names: NameHolders;
  readonly rejectedSenders: readonly RejectedSender[];
  readonly isNameUntold: boolean;
  readonly stallMs: number;
  readonly wallOffset: number | undefined;
  readonly phase: 'new' | 'starting' | 'running' | 'left';
}

const round3 = (value: number): number => Math.round(value * 1000) / 1000;

export function statusOf(
  context: EngineContext,
  peers: Peers,
  links: Links,
  membership: Membership,
  quorum: QuorumTracker,
  facts: StatusFacts,
): EngineStatus {
  const { order } = membership;
  const storedOn = quorum.storedOn(membership.view);
  const { entries, bytes } = order.submissions.pending;
  const departed = quorum.memory.base.deviceVotes === 0 ? [] : departedPeers(peers, membership);
  return {
    node: context.self,
    incarnation: context.incarnation,
    mode: facts.phase === 'left' ? 'left' : facts.phase === 'running' ? membership.mode : 'starting',
    view: membership.view,
    active: membership.active,
    quorum: quorum.state,
    ...(context.nameTakenUntil === undefined ? {} : { isNameTaken: true }),
    ...(context.isSuperseded ? { isSuperseded: true } : {}),
    ...(facts.isNameUntold ? { isNameUntold: true } : {}),
    deviceLeaseMs: quorum.deviceLeaseMs(),
    ...(quorum.isGrantPending ? { isGrantPending: true } : {}),
    ...(quorum.hasOldLease ? { hasOldLease: true } : {}),
    ...(quorum.decision?.learners === undefined ? {} : { learners: quorum.decision.learners }),
    isDeviceNeeded: quorum.isDeviceNeeded,
    ...(departed.length === 0 ? {} : { departed }),
    storedOn,
    awaitsNote: order.awaitsDisks && storedOn.length === membership.view.members.length && quorum.reliesOnDevice,
    memory: quorum.memory,
    highestNumber: membership.highestNumber,
    peers: peers.all.map((peer) => peerStatus(context, peers, membership, peer, facts)),
    links: links.status(),
    ...(facts.rejectedSenders.length === 0 ? {} : { rejectedSenders: facts.rejectedSenders }),
    order: {
      received: order.log.received,
      highest: order.log.highest,
      delivered: order.delivered,
      stable: order.stable,
      durable: order.durable,
      logEntries: order.log.size,
      logBytes: order.log.bytes,
      pendingEntries: entries,
      pendingBytes: bytes,
    },
    stallMs: facts.stallMs,
    counters: { ...context.counters },
  };
}

const departedPeers = (peers: Peers, membership: Membership): NonNullable<EngineStatus['departed']> =>
  peers.all
    .filter(({ node, incarnation }) => membership.leaving.get(node) === incarnation && !membership.isMember(node))
    .map(({ node, incarnation }) => ({ node, incarnation }));

function peerStatus(
  context: EngineContext,
  peers: Peers,
  membership: Membership,
  peer: Peer,
  facts: StatusFacts,
): PeerStatus {
  const heldOut = membership.damping.heldOutMs(peer.node);
  const claim = facts.names.claimOf(peer.node);
  const isOneWay = context.now - peer.arrivedAt <= peers.limit(peer) && !peers.hearsMe(peer);
  const skew =
    peer.wallOffset === undefined || facts.wallOffset === undefined
      ? {}
      : { clockSkewMs: peer.wallOffset - facts.wallOffset };
  return {
    node: peer.node,
    incarnation: peer.incarnation,
    protocol: { min: peer.protocolMin, max: peer.protocolMax },
    configurationRevision: peer.generation.number,
    heard: peers.isHeard(peer),
    hearsMe: peers.hearsMe(peer),
    ...(peer.lastHeard === never ? {} : { silenceMs: peers.silence(peer) }),
    ...(isOneWay ? { oneWayMs: context.now - Math.max(peer.arrivingSince, peer.echoedSentAt) } : {}),
    limitMs: peers.limit(peer),
    stallMs: peer.heartbeat?.stallMs ?? 0,
    view: peer.heartbeat?.view ?? noView,
    ...skew,
    ...(heldOut === 0 ? {} : { dampedMs: heldOut }),
    ...(membership.keepsOut(peer) ? { keepsOut: true } : {}),
    ...(peer.release === undefined ? {} : { release: peer.release }),
    ...(claim === undefined ? {} : { claimedFrom: claim.host }),
    links: context.configuration.links.map(({ id, mode }): PeerLinkStatus => {
      const link = peer.links[id] as PeerLink;
      const last = Math.max(link.lastMulticast, link.lastUnicast);
      return {
        link: id,
        up: link.up,
        path: mode === 'unicast' || link.fallback ? 'unicast' : 'multicast',
        ...(link.address === undefined ? {} : { address: link.address.host }),
        ...(link.rtt === undefined ? {} : { rttMs: round3(link.rtt) }),
        loss: round3(link.loss),
        ...(last === never ? {} : { lastHeardMs: context.now - last }),
        ...(link.address !== undefined || link.savedHost === undefined ? {} : { savedAddress: link.savedHost }),
        ...(link.fallback ? { multicastLostMs: context.now - link.fallbackSince } : {}),
        ...(link.reduced ? { reducedMtu } : {}),
      };
    }),
  };
}
