/**
 * Encrypted datagrams between a member and a non-member such as the arbiter. The channel wraps one opaque body in the
 * same header, encryption and replay protection as member traffic. It provides no views, ordering or retransmission.
 *
 * The arbiter must not be able to impersonate a member, so it holds a key derived from the cluster key instead of the
 * key itself.
 */
import { invariant, type NodeId, type Random } from '@systole/kernel';
import {
  type Header,
  headerBytes,
  prefixBytes,
  readHeader,
  readPrefix,
  tagBytes,
  writeHeader,
  writePrefix,
} from './packet.ts';
import { ReplayWindow } from './replay-window.ts';
import type { ClusterKey, Seal, SessionCipher } from './seal.ts';

/** The sender id in the arbiter's datagrams. Member ids start at 1. */
export const arbiterId: NodeId = 0;

/** Maximum body size. Including overhead, it fits in an unfragmented datagram on any path. */
export const arbiterMessageBytesMax = 1100;

export type DatagramRefusal =
  | 'short'
  | 'foreign'
  | 'version'
  | 'reserved'
  | 'unknownKey'
  | 'unauthenticated'
  | 'replayed'
  /** Another machine is using the sender's name. */
  | 'nameTaken'
  | 'tooMany';

type OpenedDatagram =
  | { readonly ok: true; readonly from: NodeId; readonly body: Uint8Array }
  | { readonly ok: false; readonly why: DatagramRefusal };

interface Session {
  readonly cipher: SessionCipher;
  readonly window: ReplayWindow;
}

/** Where and when a datagram arrived. */
interface Arrival {
  readonly host: string;
  readonly now: number;
  /**
   * Whether other members corroborate the body. If so, its sender holds the name, whichever machine was heard before.
   */
  readonly isConfirmed?: (body: Uint8Array) => boolean;
}

/**
 * A member may restart at another address after this much silence. Any earlier, it is treated as a different machine.
 */
const returnMs = 300_000;

/** Sessions retained per sender. Each restart of the sender adds one, and the oldest is dropped. */
const sessionsMax = 4;
/** Maximum number of senders tracked, which exceeds the maximum cluster size. */
const sendersMax = 64;

interface ArbiterChannelOptions {
  readonly clusterName: string;
  readonly self: NodeId;
  /** All keys are accepted. The primary key encrypts. */
  readonly keys: readonly ClusterKey[];
  /** Increases with every start of this program, so that replayed datagrams from an earlier run are rejected. */
  readonly incarnation: number;
  readonly seal: Seal;
  readonly random: Random;
}

export class ArbiterChannel {
  readonly #options: ArbiterChannelOptions;
  readonly #tag: number;
  readonly #own: {
    readonly key: ClusterKey;
    readonly session: readonly [number, number];
    readonly cipher: SessionCipher;
  };
  #counter = 0;
  readonly #sessions = new Map<NodeId, Map<string, Session>>();
  readonly #incarnations = new Map<NodeId, number>();
  readonly #arrivals = new Map<NodeId, Arrival>();

  constructor(options: ArbiterChannelOptions) {
    const { clusterName, self, keys, seal, random } = options;
    const key = keys.find(({ primary }) => primary);
    invariant(key !== undefined, 'one of the keys is primary');
    const session = [random.integer(2 ** 32), random.integer(2 ** 32)] as const;
    this.#options = options;
    this.#tag = seal.clusterTag(clusterName);
    this.#own = { key, session, cipher: seal.cipher(key, clusterName, self, session) };
  }

  /** @throws InvariantError if the body is larger than `arbiterMessageBytesMax`. */
  seal(body: Uint8Array): Uint8Array {
    invariant(body.length <= arbiterMessageBytesMax, `a message has at most ${arbiterMessageBytesMax} bytes`);
    const length = prefixBytes + body.length;
    const datagram = new Uint8Array(headerBytes + length + tagBytes);
    const { key, session, cipher } = this.#own;
    this.#counter += 1;
    const header: Header = {
      clusterTag: this.#tag,
      keyId: key.id,
      sender: this.#options.self,
      link: 0,
      session,
      counter: this.#counter,
    };
    writeHeader(datagram, header);
    const { incarnation } = this.#options;
    writePrefix(datagram, headerBytes, {
      incarnation,
      sessionNumber: 0,
      protocolMin: 1,
      protocolMax: 1,
      generation: 0,
      flags: 0,
    });
    datagram.set(body, headerBytes + prefixBytes);
    cipher.seal(datagram, length, this.#counter);
    return datagram;
  }

  /**
   * Validates and decrypts untrusted input. Cheap checks come first, and unauthenticated datagrams leave no state.
   * Passing `arrival` prevents a clone of a member's machine from obtaining that member's vote.
   */
  open(datagram: Uint8Array, arrival?: Arrival): OpenedDatagram {
    const header = readHeader(datagram);
    if (typeof header === 'string') return { ok: false, why: header };
    if (header.clusterTag !== this.#tag) return { ok: false, why: 'foreign' };
    const key = this.#options.keys.find(({ id }) => id === header.keyId);
    if (key === undefined) return { ok: false, why: 'unknownKey' };
    const name = `${header.keyId}/${header.session[0]}/${header.session[1]}`;
    const known = this.#sessions.get(header.sender)?.get(name);
    if (known !== undefined && !known.window.isFresh(header.counter)) return { ok: false, why: 'replayed' };
    const { clusterName, seal } = this.#options;
    const cipher = known?.cipher ?? seal.cipher(key, clusterName, header.sender, header.session);
    const plain = cipher.open(datagram, header.counter);
    if (plain === undefined) return { ok: false, why: 'unauthenticated' };
    const { incarnation } = readPrefix(plain);
    const body = new Uint8Array(plain.subarray(prefixBytes));
    const why = this.#objection(header.sender, incarnation, arrival);
    if (why !== undefined && arrival?.isConfirmed?.(body) !== true) return { ok: false, why };
    if (arrival !== undefined) this.#arrivals.set(header.sender, arrival);
    const session = known ?? this.#remember(header.sender, name, cipher);
    if (session === undefined) return { ok: false, why: 'tooMany' };
    this.#incarnations.set(header.sender, incarnation);
    session.window.mark(header.counter);
    return { ok: true, from: header.sender, body };
  }

  /** Returns the reason, if any, to reject an incarnation of the sender other than the last one heard. */
  #objection(sender: NodeId, incarnation: number, arrival: Arrival | undefined): DatagramRefusal | undefined {
    const present = this.#incarnations.get(sender) ?? 0;
    if (incarnation < present) return 'replayed';
    const last = this.#arrivals.get(sender);
    if (incarnation === present || arrival === undefined || last === undefined) return undefined;
    return last.host !== arrival.host && arrival.now - last.now < returnMs ? 'nameTaken' : undefined;
  }

  #remember(sender: NodeId, name: string, cipher: SessionCipher): Session | undefined {
    const sessions = this.#sessions.get(sender) ?? new Map<string, Session>();
    if (!this.#sessions.has(sender) && this.#sessions.size >= sendersMax) return undefined;
    const session = { cipher, window: new ReplayWindow() };
    sessions.set(name, session);
    const [oldest] = sessions.keys();
    if (sessions.size > sessionsMax && oldest !== undefined) sessions.delete(oldest);
    this.#sessions.set(sender, sessions);
    return session;
  }
}
