/**
 * The arbiter on a third site: the production core with its own clock, disk and network path. It can be down, be
 * unreachable from some nodes, and restart from its saved state. A grant is written to disk before it is sent.
 */
import { type NodeId, seededRandom } from '@systole/kernel';
import { ArbiterChannel, arbiterId, arbiterKey, type ClusterKey, type Seal } from '@systole/messaging';
import { type ArbiterEffect, ArbiterServer, decodeReport, encodeVerdict, type GrantRecord } from '@systole/quorum';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { clusterKeys, clusterName } from '../../configuration/node-configuration.ts';
import { between, draw } from '../../determinism/random-choices.ts';
import { arbiterAddress, type Network } from '../network/network.ts';

/** The maximum duration of a disk flush. */
const SAVE_MAX_MS = 20;

export interface ArbiterParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly network: Network;
  readonly seal: Seal;
}

/** One run of the arbiter process. */
interface Session {
  readonly server: ArbiterServer;
  readonly channel: ArbiterChannel;
  readonly machines: Map<NodeId, number>;
  /** Effects that are held until a record is on disk. */
  held: ArbiterEffect[] | undefined;
  wakeAt: number;
}

export class Arbiter {
  readonly #parts: ArbiterParts;
  readonly #ppm: number;
  #saved: GrantRecord | undefined;
  #session: Session | undefined;
  #starts = 0;
  /** The arbiter's key file. It seals with the first key. */
  #keys: readonly ClusterKey[] = clusterKeys.map((key) => arbiterKey(key, clusterName));

  constructor(parts: ArbiterParts) {
    this.#parts = parts;
    this.#ppm = between(-200, 200, parts.seed, 'arbiterPpm');
    this.start();
  }

  get notedView(): number {
    return this.#saved?.newestSince ?? 0;
  }

  start(): void {
    if (this.#session !== undefined) return;
    const { seed, seal } = this.#parts;
    this.#starts += 1;
    const channel = new ArbiterChannel({
      clusterName,
      self: arbiterId,
      keys: this.#keys,
      incarnation: 1_000_000 + this.#now(),
      seal,
      random: seededRandom(draw(seed, 'arbiter', this.#starts)),
    });
    const server = new ArbiterServer(this.#saved, this.#now());
    this.#session = { server, channel, machines: new Map(), held: undefined, wakeAt: Infinity };
  }

  get keyId(): number | undefined {
    return this.#keys[0]?.id;
  }

  /** Puts the key derived from the cluster key first in the key file and restarts the arbiter, as an operator would. */
  putKey(key: ClusterKey): void {
    const others = this.#keys.filter(({ id }) => id !== key.id).map((other) => ({ ...other, primary: false }));
    this.#keys = [{ ...arbiterKey(key, clusterName), primary: true }, ...others];
    if (this.#session === undefined) return;
    this.stop();
    this.start();
  }

  /** Stops the arbiter. Unsaved state is lost. */
  stop(): void {
    this.#session = undefined;
  }

  arrived(from: number, datagram: Uint8Array): void {
    const session = this.#session;
    const now = this.#now();
    const isConfirmed = (body: Uint8Array): boolean => session?.server.isConfirmed(decodeReport(body), now) === true;
    const opened = session?.channel.open(datagram, { host: String(from), now, isConfirmed });
    const report = opened?.ok === true ? decodeReport(opened.body) : undefined;
    if (session === undefined || opened?.ok !== true || report?.node !== opened.from) return;
    session.machines.set(opened.from, from);
    this.#execute(session, session.server.step({ type: 'report', report }, this.#now()));
    this.#arm(session);
  }

  #execute(session: Session, effects: readonly ArbiterEffect[]): void {
    const { events, network, seed } = this.#parts;
    for (const effect of effects) {
      if (session.held !== undefined) {
        session.held.push(effect);
        continue;
      }
      if (effect.type === 'save') {
        session.held = [];
        events.after(between(1, SAVE_MAX_MS, seed, 'arbiterSave', effect.record.grantNumber), () => {
          if (this.#session !== session) return;
          this.#saved = effect.record;
          const held = session.held ?? [];
          session.held = undefined;
          this.#execute(session, held);
        });
        continue;
      }
      const to = session.machines.get(effect.to);
      if (to !== undefined) network.unicast(arbiterAddress, 0, to, session.channel.seal(encodeVerdict(effect.verdict)));
    }
  }

  #arm(session: Session): void {
    const { events } = this.#parts;
    const at = session.server.wakeAt(this.#now());
    if (at === undefined || at >= session.wakeAt) return;
    session.wakeAt = at;
    events.after(Math.max(1, Math.ceil((at - this.#now()) / (1 + this.#ppm / 1_000_000))), () => {
      if (this.#session !== session || session.wakeAt !== at) return;
      session.wakeAt = Infinity;
      this.#execute(session, session.server.step({ type: 'tick' }, this.#now()));
      this.#arm(session);
    });
  }

  #now(): number {
    const { now } = this.#parts.events;
    return 1000 + now + Math.floor((now * this.#ppm) / 1_000_000);
  }
}
