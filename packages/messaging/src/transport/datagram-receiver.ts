/**
 * Validates incoming datagrams: first the header, then the authentication tag, then the incarnation and session. Each
 * kind of rejection has a counter. An unauthenticated datagram costs at most one key derivation, and derivations are
 * rate-limited per claimed sender.
 */
import type { NodeId } from '@systole/kernel';
import { readGeneration, standingOf } from '../context/generation.ts';
import { decodeFrames } from '../wire/decode.ts';
import { type EngineContext, forever } from '../context/engine-context.ts';
import type { DuplicateNodeDetector } from './duplicate-node.ts';
import type { NameHolders } from './name-holders.ts';
import { RejectedSenders } from './rejected-senders.ts';
import { noIncarnation } from './waiting-for-name.ts';
import type { Frame, HeartbeatFrame } from '../wire/frames.ts';
import { derivationsPerSecond, sessionsPerPeer } from '../wire/limits.ts';
import { type Header, type Prefix, prefixBytes, readHeader, readPrefix } from '../wire/packet.ts';
import type { Peer, PeerLink, Peers, Session } from '../peers/peers.ts';
import { ReplayWindow } from '../wire/replay-window.ts';
import type { EngineInput } from '../context/contract.ts';
import type { Address } from '../view/view.ts';

export interface AcceptedDatagram {
  readonly peer: Peer;
  readonly session: Session;
  readonly link: PeerLink;
  readonly linkId: number;
  readonly frames: readonly Frame[];
  /** The peer's incarnation has changed. */
  readonly restarted: boolean;
  /** This is the first datagram of the session. */
  readonly isNew: boolean;
}

/** How long a session remains valid after a newer one of the same incarnation appears. */
const overlapMs = 5000;

const staleReplyMs = 1000;
/** A machine that claims a name in use is answered more often, because it may be about to act on its own. */
const takenReplyMs = 100;
/** Number of heartbeat intervals without traffic from a peer's known address before a new address is adopted. */
const addressHeartbeats = 3;
/** Minimum interval between log messages about an unknown key. Such datagrams can be forged without any key. */
const unknownKeyAgainMs = 60_000;

const isSameAddress = (a: Address | undefined, b: Address): boolean => a?.host === b.host && a.port === b.port;

const quorateHeartbeats = (plain: Uint8Array): readonly HeartbeatFrame[] =>
  (decodeFrames(plain, prefixBytes) ?? [])
    .filter((frame) => frame.type === 'heartbeat')
    .filter(({ active, quorate }) => active && quorate);

type Datagram = Extract<EngineInput, { type: 'datagram' }>;

export class DatagramReceiver {
  readonly rejected: RejectedSenders;
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #answerStale: (peer: Peer, linkId: number, to: Address) => void;
  readonly #nameIsTaken: (by: Peer) => void;
  readonly #superseded: (by: NodeId, generation: number) => void;
  readonly #duplicateNodes: DuplicateNodeDetector;
  readonly #names: NameHolders;
  #tag: number;
  #tagFor: string;

  constructor(
    context: EngineContext,
    peers: Peers,
    answerStale: (peer: Peer, linkId: number, to: Address) => void,
    nameIsTaken: (by: Peer) => void,
    superseded: (by: NodeId, generation: number) => void,
    duplicateNodes: DuplicateNodeDetector,
    names: NameHolders,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#answerStale = answerStale;
    this.#nameIsTaken = nameIsTaken;
    this.#superseded = superseded;
    this.#duplicateNodes = duplicateNodes;
    this.#names = names;
    this.rejected = new RejectedSenders(context);
    this.#tagFor = context.configuration.clusterName;
    this.#tag = context.seal.clusterTag(this.#tagFor);
  }

  admit(datagram: Datagram): AcceptedDatagram | undefined {
    const { counters } = this.#context;
    const header = this.#header(datagram);
    if (header === undefined) return undefined;
    const peer = this.#peers.get(header.sender) as Peer;
    const known = this.#known(peer, header);
    if (known !== undefined && !known.window.isFresh(header.counter)) {
      counters.replayed += 1;
      return undefined;
    }
    if (known === undefined && peer.isRetired(header.session)) {
      this.#answerStaleSession(peer, header, datagram.from);
      return undefined;
    }
    const cipher = known?.cipher ?? this.#derive(peer, header, datagram.from);
    if (cipher === undefined) return undefined;
    const plain = cipher.open(datagram.bytes, header.counter);
    if (plain === undefined || plain.length < prefixBytes) {
      counters.unauthenticated += 1;
      if (known === undefined) this.rejected.add('wrongKey', header, datagram.from);
      return undefined;
    }

    const prefix = readPrefix(plain);
    if (this.#isOtherGeneration(plain, header, datagram.from)) return undefined;
    const isEarlier = prefix.incarnation < peer.incarnation;
    if (prefix.incarnation === noIncarnation || prefix.incarnation > peer.incarnation) {
      const isExpectedElsewhere =
        this.#names.isExpectedElsewhere(peer, header.link, datagram.from) &&
        !this.#names.isHeardByOthers(peer, prefix.incarnation);
      if (isExpectedElsewhere || (peer.incarnation > 0 && this.#names.isTaken(peer, header.link, datagram.from))) {
        if (this.#isOfAnotherCluster(plain)) this.#nameIsTaken(peer);
        this.#answerClaim(peer, header, datagram.from);
        return undefined;
      }
      if (prefix.incarnation === noIncarnation) return undefined;
    }
    const isRight = isEarlier && this.#names.isEarlierHolder(peer, prefix.incarnation, header.link, datagram.from);
    if (isEarlier && !isRight) {
      if (this.#isOfAnotherCluster(plain)) this.#nameIsTaken(peer);
      // Keep decrypting datagrams from another machine: they may show a cluster that is using this node's name.
      if (!this.#names.isElsewhere(peer, header.link, datagram.from)) peer.retire(header.session);
      this.#answerStaleSession(peer, header, datagram.from);
      return undefined;
    }
    const frames = decodeFrames(plain, prefixBytes);
    if (frames === undefined) {
      counters.malformed += 1;
      return undefined;
    }
    const restarted = prefix.incarnation > peer.incarnation || isRight;
    if (restarted) {
      this.#names.restarted(peer, datagram.from);
      peer.restart(prefix.incarnation);
      counters.restartsSeen += 1;
    }
    const session = known ?? this.#remember(peer, header, cipher, prefix.sessionNumber);
    if (session === undefined) return undefined;
    if (session.supersededAt + overlapMs < this.#context.now) {
      counters.staleSession += 1;
      return undefined;
    }
    session.window.mark(header.counter);
    if (known === undefined) this.#noteKey(peer, header.keyId);
    this.#noteProtocol(peer, prefix);
    peer.generation = readGeneration(prefix);

    const link = peer.links[header.link] as PeerLink;
    if (datagram.via === 'multicast') link.lastMulticast = this.#context.arrivedAt;
    else link.lastUnicast = this.#context.arrivedAt;
    if (session.proven || restarted || link.address === undefined) this.#noteAddress(link, datagram.from, restarted);
    counters.datagramsReceived += 1;
    counters.bytesReceived += datagram.bytes.length;
    return { peer, session, link, linkId: header.link, frames, restarted, isNew: known === undefined };
  }

  #isOtherGeneration(plain: Uint8Array, header: Header, from: Address): boolean {
    const prefix = readPrefix(plain);
    const standing = standingOf(this.#context.generation.number, prefix, () => quorateHeartbeats(plain).length > 0);
    if (standing === 'successor') this.#superseded(header.sender, prefix.generation);
    else if (standing !== 'peer') this.rejected.add(standing, header, from);
    return standing !== 'peer';
  }

  /** Records the peer's protocol versions. Nodes without a common version never share a view. */
  #noteProtocol(peer: Peer, { protocolMin, protocolMax }: Prefix): void {
    peer.protocolMin = protocolMin;
    peer.protocolMax = protocolMax;
    const { min, max } = this.#context.configuration.protocol;
    const release = protocolMax < min ? 'earlier' : protocolMin > max ? 'later' : undefined;
    if (release !== undefined && release !== peer.release)
      this.#context.report('noCommonProtocol', { node: peer.node, release });
    peer.release = release;
  }

  /**
   * Updates a peer's address. A replayed or delayed datagram from another address must not redirect our unicast
   * traffic, so the address changes only after the old one has been silent for several heartbeats. A new incarnation
   * may move immediately.
   */
  #noteAddress(link: PeerLink, from: Address, restarted: boolean): void {
    const { now, timing } = this.#context;
    const isKnown = isSameAddress(link.address, from);
    if (!isKnown && !restarted && now - link.addressHeard < addressHeartbeats * timing.heartbeatMs) return;
    if (!isKnown) link.address = from;
    link.addressHeard = now;
  }

  #header({ bytes, from }: Datagram): Header | undefined {
    const { counters, configuration, self } = this.#context;
    const header = readHeader(bytes);
    if (typeof header === 'string') {
      const counter = {
        short: 'datagramsShort',
        foreign: 'datagramsForeign',
        version: 'datagramsVersion',
        reserved: 'datagramsReserved',
      } as const;
      counters[counter[header]] += 1;
      return undefined;
    }
    if (configuration.clusterName !== this.#tagFor) {
      this.#tagFor = configuration.clusterName;
      this.#tag = this.#context.seal.clusterTag(this.#tagFor);
    }
    if (header.clusterTag !== this.#tag) {
      counters.datagramsOtherCluster += 1;
      if (header.sender === self || this.#peers.get(header.sender) !== undefined)
        this.rejected.add('otherCluster', header, from);
    } else if (header.sender === self) {
      counters.datagramsOwn += 1;
      this.#duplicateNodes.consider(
        header,
        bytes,
        from,
        (plain) => this.#isOtherGeneration(plain, header, from),
        () => this.rejected.add('ownName', header, from),
      );
    } else if (this.#peers.get(header.sender) === undefined) {
      counters.datagramsUnknownNode += 1;
      this.rejected.add('unknownNode', header, from);
    } else if (!configuration.links.some(({ id }) => id === header.link)) counters.datagramsUnknownLink += 1;
    else return header;
    return undefined;
  }

  /**
   * Whether a heartbeat comes from a quorate cluster that includes another machine under this node's name. If all
   * machines were cloned and the clones are running, the originals would otherwise find each other at their usual
   * addresses and form the same cluster a second time. This node's own previous run, whose end the peers may not have
   * noticed yet, does not count as another machine.
   */
  #isOfAnotherCluster(plain: Uint8Array): boolean {
    const { self, incarnation, previousIncarnation } = this.#context;
    const own: ReadonlySet<number> = new Set([noIncarnation, incarnation, previousIncarnation]);
    return quorateHeartbeats(plain).some(({ echoes }) =>
      echoes.some((echo) => echo.node === self && echo.heard && !own.has(echo.incarnation)),
    );
  }

  /** Rejects a machine that claims the name of an established peer. */
  #answerClaim(peer: Peer, header: Header, from: Address): void {
    this.#context.counters.duplicateNode += 1;
    this.#names.claimed(peer, header.link, from);
    if (this.#context.now - peer.lastTakenReply < takenReplyMs) return;
    peer.lastTakenReply = this.#context.now;
    this.#answerStale(peer, header.link, from);
  }

  /**
   * Rejects a session of an earlier incarnation. The reply goes to the source address, in case that incarnation is
   * still running.
   */
  #answerStaleSession(peer: Peer, header: Header, from: Address): void {
    this.#context.counters.staleIncarnation += 1;
    if (this.#context.now - peer.lastStaleReply < staleReplyMs) return;
    peer.lastStaleReply = this.#context.now;
    this.#answerStale(peer, header.link, from);
  }

  #known(peer: Peer, { session: [high, low], keyId }: Header): Session | undefined {
    return peer.sessions.find((session) => session.low === low && session.high === high && session.keyId === keyId);
  }

  /**
   * Derives the key of an unknown session, subject to a rate limit that bounds the cost of forged datagrams. The peer's
   * known address has a separate quota; otherwise a flood from elsewhere could block the peer's next session and so
   * exclude the peer.
   */
  #derive(peer: Peer, header: Header, from: Address): Session['cipher'] | undefined {
    const { counters, configuration, now, seal } = this.#context;
    const key = configuration.keys.find(({ id }) => id === header.keyId);
    if (key === undefined) {
      counters.datagramsUnknownKey += 1;
      this.rejected.add('wrongKey', header, from);
      this.#noteUnknownKey(peer, header.keyId);
      return undefined;
    }
    const isHome = isSameAddress(peer.links[header.link]?.address, from);
    const ration = peer.derivations[isHome ? 'home' : 'elsewhere'];
    if (now - ration.since >= 1000) {
      ration.since = now;
      ration.count = 0;
    }
    ration.count += 1;
    if (ration.count > derivationsPerSecond) {
      counters.sessionFlood += 1;
      return undefined;
    }
    return seal.cipher(key, configuration.clusterName, header.sender, header.session);
  }

  #noteKey(peer: Peer, keyId: number): void {
    const isPrimary = this.#context.configuration.keys.some(({ id, primary }) => primary && id === keyId);
    if (!isPrimary) this.#context.emit({ type: 'keyInUse', keyId, node: peer.node });
  }

  /**
   * Reports an unreachable peer that uses an unknown key. Most likely, one of the two nodes has missed a key rotation.
   */
  #noteUnknownKey(peer: Peer, keyId: number): void {
    const { now, configuration } = this.#context;
    if (this.#peers.isHeard(peer) || now - peer.unknownKeyAt < unknownKeyAgainMs) return;
    peer.unknownKeyAt = now;
    this.#context.report('unknownKey', { node: peer.node, keyId, known: configuration.keys.map(({ id }) => id) });
  }

  #remember(peer: Peer, header: Header, cipher: Session['cipher'], number: number): Session | undefined {
    if (number < peer.sessionNumber) {
      this.#context.counters.staleSession += 1;
      return undefined;
    }
    if (number > peer.sessionNumber) {
      for (const old of peer.sessions) if (old.supersededAt === forever) old.supersededAt = this.#context.now;
      peer.sessionNumber = number;
    }
    const session: Session = {
      keyId: header.keyId,
      high: header.session[0],
      low: header.session[1],
      cipher,
      window: new ReplayWindow(),
      incarnation: peer.incarnation,
      number,
      firstSeen: this.#context.heartbeatNumber,
      // A later session of a proven incarnation needs no new challenge, so rekeying causes no interruption.
      proven: peer.proven,
      supersededAt: forever,
    };
    peer.sessions.push(session);
    if (peer.sessions.length > sessionsPerPeer) peer.sessions.shift();
    return session;
  }

  /** Drops the sessions of keys that are no longer configured. */
  forgetKeys(): void {
    const ids = new Set(this.#context.configuration.keys.map(({ id }) => id));
    for (const peer of this.#peers.all) {
      peer.sessions = peer.sessions.filter(({ keyId }) => ids.has(keyId));
      if (!peer.sessions.some(({ proven }) => proven)) peer.lastHeard = Math.min(peer.lastHeard, this.#context.now);
    }
  }
}
