/**
 * Tracks the health of each link to each peer, and chooses the paths for outgoing frames.
 *
 * A peer is up on a link while both ends report receiving each other's heartbeats on it. A node is reachable if any link carries its
 * traffic, so losing a link never changes the membership. It only changes where data is sent:
 * - `passive`: the best link on which all other members are up, or failing that, each member's own best link;
 * - `active`: every link; receivers drop duplicates;
 * - `rotate`: the working links, round-robin.
 *
 * Heartbeats and view-change frames use all links regardless of their state. So do retransmissions (submissions, gap
 * replies and tails), so a link that has just failed costs one retransmission rather than a detection timeout.
 *
 * In `auto` mode, heartbeats are also unicast to each peer once a second, and every time if the peer's last echoes show
 * no multicast. A switch that drops the multicast group therefore causes no view change. A peer that reports unicast
 * but no multicast for three seconds is served by unicast until it reports multicast again. After a restart, the unicast
 * heartbeats go to the saved addresses, so the cluster also forms again without multicast.
 */
import type { NodeId } from '@systole/kernel';
import type { LinkConfiguration } from '../context/configuration.ts';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { EngineStatus } from '../context/contract.ts';
import type { Echo } from '../wire/frames.ts';
import { datagramOverhead } from '../wire/limits.ts';
import type { Peer, PeerLink, Peers } from '../peers/peers.ts';
import type { Address } from '../view/view.ts';

/** The link and destination of one datagram. */
export interface Target {
  readonly link: number;
  readonly to: Address | 'multicast';
}

const multicastLostMs = 3000;
const multicastRetryMs = 10_000;
const rejoinMs = 30_000;
/** The packet size used on a path that silently drops larger packets (an MTU black hole). */
export const reducedMtu = 1200;
const probeMs = 30_000;
const reducedRetryMs = 600_000;
/** An MTU black hole is suspected when a node needs this many retransmissions within the window below. */
const retransmitRequestsMax = 4;
const retransmitWindowMs = 500;
/** The node's paths are then probed for this long, at the interval below. */
const doubtMs = 1000;
const doubtProbeMs = 40;
const failuresToDown = 3;
const failedHoldMs = 1000;

interface LinkState {
  configuration: LinkConfiguration;
  /** Whether the host reports the interface as up. */
  up: boolean;
  mtu: number;
  failures: number;
  failuresTotal: number;
  failedAt: number;
  /** The error code of the latest failed send. */
  failure?: string;
  multicastAt: number;
  rejoinAt: number;
}

export class Links {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  #states: LinkState[] = [];
  /** The times of the recent retransmissions to each node. */
  readonly #asked = new Map<NodeId, readonly number[]>();
  #doubtedUntil = never;
  #turn = 0;

  constructor(context: EngineContext, peers: Peers) {
    this.#context = context;
    this.#peers = peers;
    this.configure();
  }

  configure(): void {
    const before = new Map(this.#states.map((state) => [state.configuration.id, state]));
    this.#states = this.#context.configuration.links
      .toSorted((a, b) => b.priority - a.priority || a.id - b.id)
      .map((configuration) => {
        const known = before.get(configuration.id);
        if (known !== undefined) return { ...known, configuration, mtu: Math.min(known.mtu, configuration.mtu) };
        return {
          configuration,
          up: true,
          mtu: configuration.mtu,
          failures: 0,
          failuresTotal: 0,
          failedAt: never,
          multicastAt: never,
          rejoinAt: never,
        };
      });
  }

  status(): EngineStatus['links'] {
    return this.#states
      .map((state) => ({
        link: state.configuration.id,
        up: this.#usable(state),
        ...(state.up ? {} : { isClosed: true }),
        mtu: state.mtu,
        sendFailures: state.failuresTotal,
        ...(state.failure === undefined || this.#usable(state) ? {} : { sendError: state.failure }),
      }))
      .toSorted((a, b) => a.link - b.link);
  }

  changed(link: number, up: boolean, mtu: number): void {
    const state = this.#states.find(({ configuration }) => configuration.id === link);
    if (state === undefined) return;
    if (state.up !== up) this.#context.report(up ? 'linkUp' : 'linkDown', { link });
    state.up = up;
    state.mtu = Math.min(mtu, state.configuration.mtu);
    if (up) state.failures = 0;
  }

  sendFailed(link: number, code: string, to?: string): void {
    const state = this.#states.find(({ configuration }) => configuration.id === link);
    if (state === undefined) return;
    // The network of a replaced machine may no longer exist, which says nothing about the link.
    if (state.configuration.formerPeers?.some(({ host }) => host === to) === true) return;
    this.#context.counters.sendFailures += 1;
    state.failures += 1;
    state.failuresTotal += 1;
    state.failedAt = this.#context.now;
    state.failure = code;
    if (state.failures === failuresToDown) this.#context.report('linkFailing', { link, code });
  }

  /** Three consecutive send failures disable a link for data. It is retried after a second. */
  #usable(state: LinkState): boolean {
    if (!state.up) return false;
    if (state.failures < failuresToDown) return true;
    return this.#context.now - state.failedAt >= failedHoldMs;
  }

  /**
   * Processes the peer's latest echo, which reports the links on which it receives our multicast and unicast. Returns
   * whether our multicast has just stopped reaching it.
   */
  echoed(peer: Peer, echo: Echo): boolean {
    const { arrivedAt } = this.#context;
    let hasLostMulticast = false;
    for (const { configuration } of this.#states) {
      const link = peer.links[configuration.id] as PeerLink;
      const bit = 1 << configuration.id;
      const misses = (echo.multicastLinks & bit) === 0 && link.multicastEchoed !== never;
      hasLostMulticast ||= misses && !link.missesMulticast && configuration.mode === 'auto';
      link.missesMulticast = misses;
      if ((echo.multicastLinks & bit) !== 0) link.multicastEchoed = arrivedAt;
      if ((echo.unicastLinks & bit) !== 0) {
        link.unicastEchoed = arrivedAt;
        if (link.multicastEchoed === never) link.multicastEchoed = arrivedAt; // starts the three-second multicast timeout
      }
      if (((echo.multicastLinks | echo.unicastLinks) & bit) === 0) continue;
      link.echoes += 1;
      if (link.echoes >= 2 && !link.up && this.#recent(link)) {
        link.up = true;
        this.#context.report('peerLinkUp', { peer: peer.node, link: configuration.id });
      }
    }
    return hasLostMulticast;
  }

  #recent(link: PeerLink): boolean {
    const { now, timing } = this.#context;
    return (
      now - Math.max(link.lastMulticast, link.lastUnicast) <= timing.suspectMs &&
      now - Math.max(link.multicastEchoed, link.unicastEchoed) <= timing.suspectMs
    );
  }

  /** Bit masks of the links on which the peer's multicast and unicast have arrived recently. */
  arrivals(peer: Peer): { multicastLinks: number; unicastLinks: number } {
    const { now, timing } = this.#context;
    let multicastLinks = 0;
    let unicastLinks = 0;
    for (const { configuration } of this.#states) {
      const link = peer.links[configuration.id] as PeerLink;
      if (now - link.lastMulticast <= 2.5 * timing.heartbeatMs) multicastLinks |= 1 << configuration.id;
      if (now - link.lastUnicast <= timing.suspectMs) unicastLinks |= 1 << configuration.id;
    }
    return { multicastLinks, unicastLinks };
  }

  /** Detects failed links and lost multicast. Called once per heartbeat. */
  review(): void {
    const { now } = this.#context;
    for (const state of this.#states) {
      const { id, mode } = state.configuration;
      let lost = false;
      for (const peer of this.#peers.all) {
        const link = peer.links[id] as PeerLink;
        if (link.up && !this.#recent(link)) {
          link.up = false;
          link.echoes = 0;
          link.probesLost = 0;
          this.#context.report('peerLinkDown', { peer: peer.node, link: id });
        }
        if (mode !== 'auto') continue;
        if (link.fallback && now - link.multicastEchoed <= this.#context.timing.suspectMs) {
          link.fallback = false;
          this.#context.report('multicastBack', { peer: peer.node, link: id });
        } else if (!link.fallback && link.multicastEchoed !== never) {
          if (now - link.multicastEchoed > multicastLostMs && now - link.unicastEchoed < multicastLostMs / 2) {
            link.fallback = true;
            link.fallbackSince = now;
            this.#context.report('multicastLost', { peer: peer.node, link: id });
          }
        }
        lost ||= link.fallback;
      }
      if (lost && now - state.rejoinAt >= rejoinMs) {
        state.rejoinAt = now;
        this.#context.emit({ type: 'rejoinGroup', link: id });
      }
    }
  }

  /** The number of bytes available for frames in a datagram that fits every link. */
  budget(): number {
    let budget = 60_000;
    for (const { configuration, mtu } of this.#states) {
      const reduced = this.#peers.all.some((peer) => (peer.links[configuration.id] as PeerLink).reduced);
      const packet = reduced ? Math.min(reducedMtu, mtu) : mtu;
      budget = Math.min(budget, packet - (configuration.family === 4 ? 28 : 48) - datagramOverhead);
    }
    return Math.max(budget, 256);
  }

  /**
   * Targets that reach every node on every link. `byUnicastToo` adds unicast targets on links that normally use
   * multicast.
   */
  toAllOnEveryLink(byUnicastToo: boolean): Target[] {
    return this.#states.flatMap((state) => (state.up ? this.#toPeers(state, this.#peers.all, byUnicastToo) : []));
  }

  #toPeers(state: LinkState, peers: readonly Peer[], byUnicastToo = false): Target[] {
    const targets: Target[] = [];
    const { id, mode, port } = state.configuration;
    const byUnicast = (peer: Peer): boolean => mode === 'unicast' || (peer.links[id] as PeerLink).fallback;
    if (mode !== 'unicast') {
      const retry = this.#context.now - state.multicastAt >= multicastRetryMs;
      if (peers.length === 0 || retry || !peers.every(byUnicast)) {
        targets.push({ link: id, to: 'multicast' });
        state.multicastAt = this.#context.now;
      }
    }
    for (const peer of peers) {
      const { address, savedHost: host } = peer.links[id] as PeerLink;
      if (address === undefined) {
        if (mode === 'auto' && byUnicastToo && host !== undefined && port !== undefined)
          targets.push({ link: id, to: { host, port } });
        continue;
      }
      if (byUnicast(peer) || (mode === 'auto' && (byUnicastToo || this.#isDoubtful(peer.links[id] as PeerLink)))) {
        targets.push({ link: id, to: address });
      }
    }
    return targets;
  }

  /**
   * Whether the peer's recent echoes show no multicast from us or, before the first echo, whether it was found at its
   * saved address and not by multicast. Until that is confirmed, heartbeats use both multicast and unicast.
   */
  #isDoubtful({ multicastEchoed, missesMulticast, lastMulticast, savedHost }: PeerLink): boolean {
    const { now, timing } = this.#context;
    if (multicastEchoed === never) return savedHost !== undefined && lastMulticast === never;
    return missesMulticast || now - multicastEchoed > 2 * timing.heartbeatMs;
  }

  #toPeer(state: LinkState, peer: Peer): Target | undefined {
    const { id, mode } = state.configuration;
    const { address } = peer.links[id] as PeerLink;
    if (address !== undefined) return { link: id, to: address };
    return mode === 'unicast' ? undefined : { link: id, to: 'multicast' };
  }

  #isUp(state: LinkState, peer: Peer): boolean {
    if (!this.#usable(state)) return false;
    return this.#states.length === 1 || (peer.links[state.configuration.id] as PeerLink).up;
  }

  /** Targets for sending data to these nodes, according to the link mode. */
  toMembers(nodes: readonly NodeId[]): Target[] {
    const peers = nodes.flatMap((node) => this.#peers.get(node) ?? []);
    if (peers.length === 0) return [];
    const { linkMode } = this.#context.configuration;
    if (linkMode === 'active')
      return this.#states.flatMap((state) => (this.#usable(state) ? this.#toPeers(state, peers) : []));
    const good = this.#states.filter((state) => peers.every((peer) => this.#isUp(state, peer)));
    this.#turn += 1;
    const chosen = linkMode === 'rotate' ? good[this.#turn % Math.max(1, good.length)] : good[0];
    return chosen === undefined ? peers.flatMap(({ node }) => this.toNode(node)) : this.#toPeers(chosen, peers);
  }

  /** Targets for these nodes on every link, used for retransmissions. */
  toMembersEverywhere(nodes: readonly NodeId[]): Target[] {
    const peers = nodes.flatMap((node) => this.#peers.get(node) ?? []);
    if (peers.length === 0) return [];
    return this.#states.flatMap((state) => (state.up ? this.#toPeers(state, peers) : []));
  }

  /** The best target for sending data to one node, or all targets if no link is known to work. */
  toNode(node: NodeId): Target[] {
    const peer = this.#peers.get(node);
    if (peer === undefined) return [];
    const good = this.#states.filter((state) => this.#isUp(state, peer));
    if (good.length === 0) return this.toNodeEverywhere(node);
    const { linkMode } = this.#context.configuration;
    this.#turn += 1;
    const chosen = linkMode === 'rotate' ? good[this.#turn % good.length] : good[0];
    const states = linkMode === 'active' ? good : [chosen as LinkState];
    return states.flatMap((state) => this.#toPeer(state, peer) ?? []);
  }

  /** Targets for one node on every link. */
  toNodeEverywhere(node: NodeId): Target[] {
    const peer = this.#peers.get(node);
    if (peer === undefined) return [];
    return this.#states.flatMap((state) => (state.up ? (this.#toPeer(state, peer) ?? []) : []));
  }

  /**
   * Records a retransmission to the node. One indicates ordinary loss, but several may indicate an MTU black hole. The
   * path is then probed immediately, because the regular probe may be 30 seconds away.
   */
  retransmitRequested(node: NodeId): void {
    const { now } = this.#context;
    const recent = (this.#asked.get(node) ?? []).filter((at) => now - at < retransmitWindowMs);
    this.#asked.set(node, [...recent, now].slice(-retransmitRequestsMax));
    if (recent.length + 1 < retransmitRequestsMax) return;
    for (const link of this.#peers.get(node)?.links ?? []) {
      if (link.doubtedUntil > now || link.reduced) continue;
      link.doubtedUntil = now + doubtMs;
      link.probeSentAt = never;
    }
    this.#doubtedUntil = now + doubtMs;
  }

  /** Whether any path is suspected of an MTU black hole, so that probes are due more than once a second. */
  get isInDoubt(): boolean {
    return this.#doubtedUntil > this.#context.now;
  }

  /** Returns the peers and links for which a full-size MTU probe is due. The caller sends the probes. */
  probesDue(): { peer: Peer; link: number; size: number }[] {
    const { now } = this.#context;
    const due: { peer: Peer; link: number; size: number }[] = [];
    for (const { configuration, mtu } of this.#states) {
      const { id, family } = configuration;
      const size = mtu - (family === 4 ? 28 : 48) - datagramOverhead;
      if (mtu <= reducedMtu) continue;
      for (const peer of this.#peers.all) {
        const link = peer.links[id] as PeerLink;
        if (!link.up) continue;
        const unanswered = link.probesLost > 0;
        const isDoubted = link.doubtedUntil > now;
        const quickMs = Math.max(doubtProbeMs, 2 * (link.rtt ?? 0));
        const wait = link.reduced ? reducedRetryMs : isDoubted ? quickMs : unanswered ? 200 : probeMs;
        if (now - link.probeSentAt < wait) continue;
        if (unanswered && !smallPacketsPassed(peer, link)) continue;
        if (unanswered && link.probesLost >= 3 && !link.reduced) {
          link.reduced = true;
          this.#context.report('pathSwallowsLargePackets', { peer: peer.node, link: id, size, reducedTo: reducedMtu });
          continue;
        }
        link.probesLost += 1;
        link.probeSentAt = now;
        due.push({ peer, link: id, size });
      }
    }
    return due;
  }

  probeAnswered(peer: Peer, id: number): void {
    const link = peer.links[id] as PeerLink;
    link.probesLost = 0;
    if (link.reduced) {
      link.reduced = false;
      this.#context.report('pathTakesLargePackets', { peer: peer.node, link: id });
    }
  }

  pongArrived(peer: Peer, id: number, rttMs: number): void {
    const link = peer.links[id] as PeerLink;
    link.rtt = link.rtt === undefined ? rttMs : link.rtt + (rttMs - link.rtt) / 4;
  }
}

/** Heartbeats went both ways after the last probe. Otherwise the path or the peer is down, which says nothing about the MTU. */
const smallPacketsPassed = (peer: Peer, link: PeerLink): boolean =>
  Math.min(peer.echoedSentAt, Math.max(link.lastMulticast, link.lastUnicast)) > link.probeSentAt;
