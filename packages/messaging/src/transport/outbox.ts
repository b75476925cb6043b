/**
 * Outgoing frames. They are queued by destination, then packed into as few datagrams as possible, encrypted and sent on
 * `flush`.
 *
 * Batching is per event-loop turn and uses no delay timer: everything that one turn produces is sent together.
 */
import { writeGeneration } from '../context/generation.ts';
import { invariant, type NodeId } from '@systole/kernel';
import { freshBytes } from '../wire/bytes.ts';
import type { EngineEffect } from '../context/contract.ts';
import type { EngineContext } from '../context/engine-context.ts';
import { encodeFrame } from '../wire/encode.ts';
import type { Frame } from '../wire/frames.ts';
import { datagramBytesMax, datagramOverhead, outboxFrames } from '../wire/limits.ts';
import type { Links, Target } from './links.ts';
import { headerBytes, prefixBytes, tagBytes, writeHeader, writePrefix, writeVariable } from '../wire/packet.ts';
import type { SessionCipher } from '../wire/seal.ts';
import type { Address } from '../view/view.ts';
import { noIncarnation } from './waiting-for-name.ts';

export type Transmission = Extract<EngineEffect, { type: 'transmit' }>;

const all = -1;
const members = -2;
const everyone = -3;
const membersEverywhere = -4;
const everywhere = 65536;

/** A session, and with it the session key, is replaced after this many datagrams or after `sessionMsMax`. */
const sessionDatagramsMax = 2 ** 40;
const sessionMsMax = 24 * 3_600_000;

export class Outbox {
  readonly #context: EngineContext;
  readonly #links: Links;
  #frames = new Map<number, Uint8Array[]>();
  #onLink: { link: number; to: NodeId | Address; frame: Uint8Array; canWait: boolean }[] = [];
  #count = 0;
  /** The other members of the view, which receive ordered data. */
  #members: readonly NodeId[] = [];
  #allByUnicastToo = false;
  /** Whether all queued broadcast frames are deferrable. */
  #allCanWait = true;
  #cipher: SessionCipher | undefined;
  #session: readonly [number, number] = [0, 0];
  #sessionNumber = 0;
  #sessionSince = 0;
  #counter = 0;
  /** The header and prefix shared by all datagrams of the session. The link and counter are filled in per datagram. */
  readonly #head = new Uint8Array(headerBytes + prefixBytes);

  constructor(context: EngineContext, links: Links) {
    this.#context = context;
    this.#links = links;
    this.newSession();
  }

  /**
   * Starts a session with a random id, a derived key and a fresh counter. Called at startup, when the primary key
   * changes, and daily.
   */
  newSession(): void {
    const { configuration, random, seal, self } = this.#context;
    const bytes = random.bytes(8);
    const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
    this.#session = [view.getUint32(0), view.getUint32(4)];
    const key = configuration.keys.find(({ primary }) => primary);
    if (key === undefined) return;
    this.#cipher = seal.cipher(key, configuration.clusterName, self, this.#session);
    this.#sessionNumber = Math.min(this.#sessionNumber + 1, 65535);
    this.#sessionSince = this.#context.now;
    this.#counter = 0;
    const clusterTag = seal.clusterTag(configuration.clusterName);
    writeHeader(this.#head, { clusterTag, keyId: key.id, sender: self, link: 0, session: this.#session, counter: 0 });
    this.#describeSelf();
  }

  /** Writes the prefix from the current configuration and generation. */
  #describeSelf(): void {
    const { incarnation, nameTakenUntil, configuration, generation, hasResources, isSuperseded } = this.#context;
    writePrefix(this.#head, headerBytes, {
      // Without an incarnation, no peer takes this machine for a node that it could form a view with.
      incarnation: nameTakenUntil === undefined && !isSuperseded ? incarnation : noIncarnation,
      sessionNumber: this.#sessionNumber,
      protocolMin: configuration.protocol.min,
      protocolMax: configuration.protocol.max,
      ...writeGeneration(generation, hasResources),
    });
  }

  /** Whether a datagram belongs to this node's current session, meaning that it is our own multicast looped back. */
  isOwnSession([high, low]: readonly [number, number]): boolean {
    return high === this.#session[0] && low === this.#session[1];
  }

  setMembers(nodes: readonly NodeId[]): void {
    this.#members = nodes.filter((node) => node !== this.#context.self);
  }

  /** Records a retransmission to the node, for MTU black hole detection. */
  sentAgain(node: NodeId): void {
    this.#links.retransmitRequested(node);
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** Sends to every node on every link. `canWait` marks the datagram as deferrable (`wire/packet.ts`). */
  toAllOnEveryLink(frame: Frame, byUnicastToo = false, canWait = false): void {
    this.#allByUnicastToo ||= byUnicastToo;
    this.#allCanWait &&= canWait;
    this.#add(all, encodeFrame(frame), true);
  }

  /** Sends to the other members of the view. */
  toMembers(frame: Frame): void {
    if (this.#members.length > 0) this.#add(members, encodeFrame(frame), false);
  }

  /** Sends to the other members on every link. Used for retransmissions. */
  toMembersEverywhere(frame: Frame): void {
    if (this.#members.length > 0) this.#add(membersEverywhere, encodeFrame(frame), false);
  }

  /** Sends data to every other configured node, on the links that the link mode selects. */
  toAllOnSelectedLinks(frame: Frame): void {
    this.#add(everyone, encodeFrame(frame), false);
  }

  /** Sends to one node on the best link. */
  toNode(node: NodeId, frame: Frame): void {
    this.#add(node, encodeFrame(frame), false);
  }

  /** Sends to one node on every link. Used for view-change frames and gap reports. */
  toNodeEverywhere(node: NodeId, frame: Frame): void {
    this.#add(everywhere + node, encodeFrame(frame), true);
  }

  /** Sends to one node on a specific link. Used for pings and probes, which measure that link. */
  onLink(link: number, node: NodeId, frame: Frame, canWait = false): void {
    this.#onLink.push({ link, to: node, frame: encodeFrame(frame), canWait });
    this.#count += 1;
  }

  /** Sends to a specific address, regardless of which node is known to be there. */
  toAddress(link: number, to: Address, frame: Frame): void {
    this.#onLink.push({ link, to, frame: encodeFrame(frame), canWait: false });
    this.#count += 1;
  }

  /** Sends to the machines that a restore has replaced. */
  toFormerPeers(frame: Frame): void {
    for (const { id, formerPeers = [] } of this.#context.configuration.links)
      for (const address of formerPeers) this.toAddress(id, address, frame);
  }

  #add(where: number, frame: Uint8Array, isMembership: boolean): void {
    if (this.#count >= outboxFrames && !isMembership) {
      this.#context.counters.framesDropped += 1; // dropped data frames are retransmitted later
      return;
    }
    const list = this.#frames.get(where);
    if (list === undefined) this.#frames.set(where, [frame]);
    else list.push(frame);
    this.#count += 1;
  }

  /** Encrypts and emits all queued frames. */
  flush(): void {
    if (this.#count === 0) return;
    if (this.#counter >= sessionDatagramsMax || this.#context.now - this.#sessionSince >= sessionMsMax)
      this.newSession();
    this.#describeSelf();
    const budget = this.#links.budget();
    for (const [where, frames] of this.#frames)
      this.#send(frames, budget, () => this.#targets(where), where === all && this.#allCanWait);
    this.#frames.clear();
    for (const { link, to, frame, canWait } of this.#onLink) {
      const targets =
        typeof to === 'number'
          ? this.#links.toNodeEverywhere(to).filter((target) => target.link === link)
          : [{ link, to }];
      this.#send([frame], budget, () => targets, canWait);
    }
    this.#onLink = [];
    this.#count = 0;
    this.#allByUnicastToo = false;
    this.#allCanWait = true;
  }

  /**
   * Encrypts a deferrable frame for every node on every link. The caller may pass the result to `transmit` later, or
   * discard it.
   */
  sealForAll(frame: Frame): readonly Transmission[] {
    const encoded = encodeFrame(frame);
    return this.#links.toAllOnEveryLink(false).map((target) => this.#seal([encoded], encoded.length, target, true));
  }

  transmit(datagram: Transmission): void {
    this.#context.counters.datagramsSent += 1;
    this.#context.counters.bytesSent += datagram.bytes.length;
    this.#context.emit(datagram);
  }

  #targets(where: number): Target[] {
    if (where === all) return this.#links.toAllOnEveryLink(this.#allByUnicastToo);
    if (where === membersEverywhere) return this.#links.toMembersEverywhere(this.#members);
    if (where === everyone)
      return this.#links.toMembers(this.#context.nodes.filter((node) => node !== this.#context.self));
    if (where === members) return this.#links.toMembers(this.#members);
    return where >= everywhere ? this.#links.toNodeEverywhere(where - everywhere) : this.#links.toNode(where);
  }

  #send(frames: readonly Uint8Array[], budget: number, targets: () => readonly Target[], canWait: boolean): void {
    let start = 0;
    while (start < frames.length) {
      let end = start;
      let size = 0;
      while (end < frames.length) {
        const next = (frames[end] as Uint8Array).length;
        if (end > start && size + next > budget) break;
        size += next;
        end += 1;
      }
      if (size + datagramOverhead <= datagramBytesMax) {
        for (const target of targets()) this.transmit(this.#seal(frames.slice(start, end), size, target, canWait));
      } else this.#context.counters.framesDropped += 1;
      start = end;
    }
  }

  #seal(frames: readonly Uint8Array[], size: number, { link, to }: Target, canWait: boolean): Transmission {
    const cipher = this.#cipher;
    invariant(cipher !== undefined, 'a configuration has a primary key');
    const bytes = freshBytes(headerBytes + prefixBytes + size + tagBytes);
    this.#counter += 1;
    bytes.set(this.#head);
    writeVariable(bytes, link, this.#counter, canWait);
    let at = headerBytes + prefixBytes;
    for (const frame of frames) {
      bytes.set(frame, at);
      at += frame.length;
    }
    cipher.seal(bytes, prefixBytes + size, this.#counter);
    return { type: 'transmit', link, to, bytes };
  }
}
