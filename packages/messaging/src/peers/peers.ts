/**
 * The failure detector's state for each peer: its incarnation and sessions, when it was last heard, and which nodes it
 * hears.
 *
 * A session is *proven* once one of its heartbeats echoes a heartbeat that this node sent no earlier than when it first
 * saw the session. Replayed traffic cannot do that, so it never makes a dead node appear alive. The echo must keep
 * advancing, which also exposes a peer that can send but not receive. The echo serves as a challenge-response without
 * extra frames.
 */
import { type Generation, noGeneration } from '../context/generation.ts';
import type { NodeId } from '@systole/kernel';
import { type EngineContext, never, unreadBeatsMax } from '../context/engine-context.ts';
import type { KnownHost } from '../context/contract.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';
import { replacedPerPeer, sessionsPerPeer } from '../wire/limits.ts';
import type { ReplayWindow } from '../wire/replay-window.ts';
import type { SessionCipher } from '../wire/seal.ts';
import type { Address } from '../view/view.ts';

export interface Session {
  readonly keyId: number;
  readonly high: number;
  readonly low: number;
  readonly cipher: SessionCipher;
  readonly window: ReplayWindow;
  readonly incarnation: number;
  readonly number: number;
  /** This node's heartbeat number when the session was first seen. */
  readonly firstSeen: number;
  proven: boolean;
  /** When a newer session of the same incarnation appeared. This one remains valid for another five seconds. */
  supersededAt: number;
}

/** The state of one link to one peer. */
export interface PeerLink {
  address: Address | undefined;
  /** The peer's address before this node restarted. It is only a place to look, and gives no claim to the name. */
  savedHost: string | undefined;
  /** When a datagram last arrived from `address`. */
  addressHeard: number;
  /** Whether this node and the peer hear each other on this link. */
  up: boolean;
  echoes: number;
  lastMulticast: number;
  lastUnicast: number;
  /** When the peer last reported receiving our multicast and our unicast, respectively. */
  multicastEchoed: number;
  unicastEchoed: number;
  /** The peer's latest echo shows no multicast from us, although an earlier one did. */
  missesMulticast: boolean;
  /** Multicast does not reach the peer, so unicast is used. */
  fallback: boolean;
  fallbackSince: number;
  /** The newest heartbeat number received on this link. `loss` is the smoothed fraction of heartbeats missed. */
  newest: number;
  loss: number;
  rtt: number | undefined;
  probesLost: number;
  probeSentAt: number;
  /** MTU probes are sent rapidly until this time, because data is being lost while heartbeats get through. */
  doubtedUntil: number;
  reduced: boolean;
}

const newPeerLink = (): PeerLink => ({
  address: undefined,
  savedHost: undefined,
  addressHeard: never,
  up: false,
  echoes: 0,
  lastMulticast: never,
  lastUnicast: never,
  multicastEchoed: never,
  unicastEchoed: never,
  missesMulticast: false,
  fallback: false,
  fallbackSince: never,
  newest: 0,
  loss: 0,
  rtt: undefined,
  probesLost: 0,
  probeSentAt: never,
  doubtedUntil: never,
  reduced: false,
});

/** A longer run of missing heartbeats counts as an outage and is excluded from the loss rate. */
const outage = 8;

/** The membership record has a fixed size. This covers every peer on at least one link. */
const savedAddressesMax = 32;

export class Peer {
  readonly node: NodeId;
  /** 0 until the peer has been heard. */
  incarnation = 0;
  sessions: Session[] = [];
  /** Highest session number of this incarnation. */
  sessionNumber = 0;
  protocolMin = 0;
  protocolMax = 0;
  /** Set if the peer's release cannot share a cluster with this one. */
  release: 'earlier' | 'later' | undefined;
  generation: Generation = { number: noGeneration, isRestored: false };
  proven = false;
  lastHeard = never;
  /** The newest heartbeat of a proven session. */
  heartbeat: HeartbeatFrame | undefined;
  heartbeatAt = never;
  /**
   * The newest heartbeat number received in any session of this incarnation, and its arrival time. This is the number
   * that we echo.
   */
  arrivedNumber = 0;
  arrivedAt = never;
  /** When its heartbeats began to arrive, or resumed after an outage. */
  arrivingSince = never;
  /** Send time of our newest heartbeat that the peer has echoed. */
  echoedSentAt = never;
  /** This incarnation has reported a quorate view, so it knows the numbers of all earlier ones. */
  hasBeenQuorate = false;
  /** Whether the peer's latest heartbeat lists this node as heard. */
  listsMe = false;
  /**
   * Send time of our newest heartbeat that the peer echoed while active and unpromised in our current view. The quorum
   * lease runs from here.
   */
  confirmedAt = never;
  /** Nodes that the peer reported as unreachable. Each entry expires with a heartbeat newer than the stored number. */
  readonly cannotHear = new Map<NodeId, number>();
  readonly links: PeerLink[];
  /** The peer's wall clock minus our monotonic clock, as of its latest heartbeat. */
  wallOffset: number | undefined;
  lastStaleReply = never;
  lastTakenReply = never;
  unknownKeyAt = never;
  /**
   * Key derivations for unknown sessions in the current second, counted separately for the peer's known address and for
   * all others.
   */
  readonly derivations = { home: { count: 0, since: never }, elsewhere: { count: 0, since: never } };
  readonly #retired: (readonly [high: number, low: number])[] = [];
  /** The latest incarnations that a higher one has replaced. */
  readonly #replaced: number[] = [];

  constructor(node: NodeId) {
    this.node = node;
    this.links = Array.from({ length: 8 }, newPeerLink);
  }

  /** Marks a session of an earlier incarnation, so that it is rejected without deriving its key. */
  retire([high, low]: readonly [number, number]): void {
    this.#retired.push([high, low]);
    if (this.#retired.length > sessionsPerPeer) this.#retired.shift();
  }

  isRetired([high, low]: readonly [number, number]): boolean {
    return this.#retired.some((session) => session[0] === high && session[1] === low);
  }

  /** Whether this node has seen the incarnation end. It never returns, whatever other nodes still report. */
  wasReplaced(incarnation: number): boolean {
    return this.#replaced.includes(incarnation);
  }

  /**
   * Switches to another incarnation and discards all state except addresses. The old sessions are retired only if their
   * incarnation is lower. A higher incarnation that is displaced may still turn out to be the legitimate one, so its
   * datagrams continue to be examined.
   */
  restart(incarnation: number): void {
    if (incarnation > this.incarnation) {
      for (const { high, low } of this.sessions) this.retire([high, low]);
      this.#replaced.push(this.incarnation);
      if (this.#replaced.length > replacedPerPeer) this.#replaced.shift();
    }
    this.incarnation = incarnation;
    this.sessions = [];
    this.sessionNumber = 0;
    this.proven = false;
    this.lastHeard = never;
    this.heartbeat = undefined;
    this.heartbeatAt = never;
    this.arrivedNumber = 0;
    this.arrivedAt = never;
    this.echoedSentAt = never;
    this.listsMe = false;
    this.hasBeenQuorate = false;
    this.confirmedAt = never;
    this.cannotHear.clear();
    this.wallOffset = undefined;
    for (const link of this.links) {
      link.newest = 0;
      link.up = false;
      link.echoes = 0;
    }
  }

  /** Updates the link's loss rate from gaps in the heartbeat numbers, averaged over about 200 heartbeats. */
  countOn(link: PeerLink, number: number): void {
    if (number <= link.newest) return;
    const missing = number - link.newest - 1;
    if (link.newest > 0 && missing <= outage) {
      for (let lost = 0; lost < missing; lost++) link.loss += (1 - link.loss) / 200;
      link.loss -= link.loss / 200;
    }
    link.newest = number;
  }
}

export class Peers {
  readonly #context: EngineContext;
  #list: Peer[] = [];
  #byNode = new Map<NodeId, Peer>();

  constructor(context: EngineContext) {
    this.#context = context;
    this.configure();
  }

  /** Applies the configured node list, preserving the state of peers that remain. */
  configure(): void {
    const others = this.#context.nodes.filter((node) => node !== this.#context.self);
    this.#list = others.map((node) => this.#byNode.get(node) ?? new Peer(node));
    this.#byNode = new Map(this.#list.map((peer) => [peer.node, peer]));
    for (const { id, peers } of this.#context.configuration.links) {
      for (const { node, address } of peers ?? []) {
        const link = this.#byNode.get(node)?.links[id];
        if (link !== undefined) link.address ??= address;
      }
    }
  }

  restoreAddresses(saved: readonly KnownHost[]): void {
    for (const { node, link: id, host } of saved) {
      const link = this.#byNode.get(node)?.links[id];
      if (link !== undefined) link.savedHost = host;
    }
  }

  /** The addresses to save. Only links that fall back from multicast to unicast need them. */
  get addresses(): readonly KnownHost[] {
    const all = this.#context.configuration.links.flatMap(({ id, mode, port }) =>
      this.#list.flatMap(({ node, links }) => {
        const host = links[id]?.address?.host ?? links[id]?.savedHost;
        return mode !== 'auto' || port === undefined || host === undefined ? [] : [{ node, link: id, host }];
      }),
    );
    return all.slice(0, savedAddressesMax);
  }

  /** All peers, in ascending order of node id. */
  get all(): readonly Peer[] {
    return this.#list;
  }

  get(node: NodeId): Peer | undefined {
    return this.#byNode.get(node);
  }

  /** The generation that a peer has last announced, or else this node's own. */
  generationOf(node: NodeId): Generation {
    return (this.get(node) ?? this.#context).generation;
  }

  /**
   * The adaptive heartbeat timeout for a peer. It starts at `suspect`, and is raised if the peer has announced pauses
   * (which tend to recur), or if loss on its best link would otherwise cause a false suspicion with a probability above
   * 10^-7.
   */
  limit(peer: Peer): number {
    const { suspectMs, suspectMaxMs, heartbeatMs } = this.#context.timing;
    const stall = peer.heartbeat?.stallMs ?? 0;
    let limit = suspectMs;
    if (stall > 0) limit = Math.max(limit, 2 * stall + 2 * heartbeatMs);
    let loss = 1;
    for (const { id } of this.#context.configuration.links) {
      const link = peer.links[id] as PeerLink;
      if (link.newest > 0 && link.loss < loss) loss = link.loss;
    }
    if (loss > 0.02 && loss < 1) {
      const inARow = Math.ceil(Math.log(1e-7) / Math.log(Math.min(loss, 0.9)));
      limit = Math.max(limit, (inARow + 1) * heartbeatMs);
    }
    return Math.min(limit, suspectMaxMs);
  }

  silence(peer: Peer): number {
    return this.#context.now - peer.lastHeard;
  }

  /**
   * Immediately suspects every peer at one of `hosts` that has no other working link. Returns whether there was any.
   */
  gone(link: number, hosts: readonly string[]): boolean {
    const silent = this.#list.filter(
      (peer) =>
        this.isHeard(peer) &&
        hosts.includes(peer.links[link]?.address?.host ?? '') &&
        !peer.links.some((other, id) => id !== link && other.up),
    );
    for (const peer of silent) peer.lastHeard = this.#context.now - this.limit(peer) - 1;
    return silent.length > 0;
  }

  isHeard(peer: Peer): boolean {
    return peer.proven && this.#context.now - peer.lastHeard <= this.limit(peer);
  }

  /** Whether the peer lists this node as heard, with a recent echo. */
  hearsMe(peer: Peer): boolean {
    return peer.listsMe && this.#context.now - peer.echoedSentAt <= this.freshFor(peer);
  }

  /**
   * Maximum age of the peer's echo. It grows with the peer's timeout, because a silent peer cannot send newer echoes.
   * The echo may be old when the silence begins, and a new one takes a round trip after it.
   */
  freshFor(peer: Peer): number {
    const { freshMs, heartbeatMs } = this.#context.timing;
    return Math.max(freshMs, this.limit(peer) + (unreadBeatsMax + 2) * heartbeatMs);
  }

  isMutual(peer: Peer): boolean {
    return this.isHeard(peer) && this.hearsMe(peer);
  }

  /** Whether this incarnation of the node is reachable. True for the local node's own incarnation. */
  hears(node: NodeId, incarnation: number): boolean {
    if (node === this.#context.self) return incarnation === this.#context.incarnation;
    const peer = this.#byNode.get(node);
    return peer !== undefined && peer.incarnation === incarnation && this.isHeard(peer);
  }
}
