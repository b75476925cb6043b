/**
 * Detects another machine running under this node's id, because of a cloned disk or a configuration mistake, and logs
 * it. The other members decide which machine keeps the name (`name-holders.ts`).
 *
 * The duplicate's datagrams are authentic, with a different session and incarnation. So are replayed datagrams, but
 * only a live node can echo the peers' latest heartbeats. The evidence must recur two seconds later, to rule out this
 * node's previous run, whose last datagrams may still be in flight after a quick restart.
 */
import { decodeFrames } from '../wire/decode.ts';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { Frame, HeartbeatFrame } from '../wire/frames.ts';
import type { Outbox } from './outbox.ts';
import { type Header, prefixBytes, readPrefix } from '../wire/packet.ts';
import type { Peers } from '../peers/peers.ts';
import { nearestSerial } from '../wire/serial-number.ts';
import type { Address } from '../view/view.ts';
import { noIncarnation } from './waiting-for-name.ts';

const considerEachMs = 200;
const apartMs = 2000;
const forgetMs = 30_000;
const reportAgainMs = 60_000;
/** An echo is live if it lags the newest heartbeat that we received by at most this many. */
const liveWithin = 20;

export class DuplicateNodeDetector {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #outbox: Outbox;
  readonly #nameIsTaken: () => void;
  #consideredAt = never;
  #firstProofAt = never;
  #reportedAt = never;

  /**
   * `nameIsTaken` is called if the other machine has quorum, or if it is heard while this one is waiting for the name.
   */
  constructor(context: EngineContext, peers: Peers, outbox: Outbox, nameIsTaken: () => void) {
    this.#context = context;
    this.#peers = peers;
    this.#outbox = outbox;
    this.#nameIsTaken = nameIsTaken;
  }

  /**
   * Examines a datagram that carries this node's id. At most five per second are examined, because each requires a key
   * derivation. `onForeign` is called if the datagram is authentic and not from this run of the daemon.
   */
  consider(
    header: Header,
    bytes: Uint8Array,
    from: Address,
    isOtherGeneration: (plain: Uint8Array) => boolean,
    onForeign: () => void,
  ): void {
    const { now, configuration, counters, incarnation, seal, self } = this.#context;
    if (this.#outbox.isOwnSession(header.session) || now - this.#consideredAt < considerEachMs) return;
    this.#consideredAt = now;
    const key = configuration.keys.find(({ id }) => id === header.keyId);
    if (key === undefined) return;
    const plain = seal.cipher(key, configuration.clusterName, self, header.session).open(bytes, header.counter);
    if (plain === undefined || plain.length < prefixBytes) return;
    if (isOtherGeneration(plain)) return;
    const theirs = readPrefix(plain).incarnation;
    if (theirs !== incarnation) onForeign();
    if (this.#context.nameTakenUntil !== undefined) {
      // Traffic from the name's holder shows that it is alive, even if no other member remains to report that.
      if (theirs !== noIncarnation) this.#nameIsTaken();
      return;
    }
    const frames = decodeFrames(plain, prefixBytes) ?? [];
    if (theirs !== incarnation && frames.some((frame) => this.#hasQuorumNow(frame))) this.#nameIsTaken();
    const isLive = frames.some((frame) => frame.type === 'heartbeat' && this.#isLive(frame));
    if (!isLive || theirs === incarnation) return;
    counters.duplicateNode += 1;
    if (now - this.#firstProofAt > forgetMs) this.#firstProofAt = now;
    if (now - this.#firstProofAt < apartMs) return;
    if (now - this.#reportedAt < reportAgainMs) return;
    this.#reportedAt = now;
    this.#context.report('duplicateNode', { from: from.host, port: from.port, incarnation: theirs });
  }

  /**
   * Whether the frame is a quorate heartbeat sent after this node started. A duplicate that is alone has no echoes to
   * prove liveness, but such a heartbeat is neither a replay nor from our previous run. The incarnation serves as the
   * start time.
   */
  #hasQuorumNow(frame: Frame): boolean {
    return frame.type === 'heartbeat' && frame.active && frame.quorate && frame.wall > this.#context.incarnation;
  }

  #isLive({ echoes }: HeartbeatFrame): boolean {
    return echoes.some((echo) => {
      const peer = this.#peers.get(echo.node);
      if (peer === undefined || peer.arrivedNumber === 0 || peer.incarnation !== echo.incarnation) return false;
      return nearestSerial(echo.number, peer.arrivedNumber) >= peer.arrivedNumber - liveWithin;
    });
  }
}
