/**
 * One cluster at the arbiter: opens its members' datagrams, asks the core (`ArbiterServer`), saves each grant before a member is
 * told of it, and answers to the address that the member's last datagram came from.
 */
import type { Random } from '@systole/kernel';
import { arbiterId, type ClusterKey, cryptoSeal, ArbiterChannel, type DatagramRefusal } from '@systole/messaging';
import { type ArbiterEffect, ArbiterServer, decodeReport, encodeVerdict, type GrantRecord } from '@systole/quorum';
import type { HostClock } from '@systole/linux/system/clock';
import type { RecordStore } from '../storage/record-store.ts';
import { Alarm } from '@systole/linux/system/clock';

interface Address {
  readonly host: string;
  readonly port: number;
}

interface ArbiterServiceOptions {
  readonly cluster: string;
  readonly keys: readonly ClusterKey[];
  readonly store: RecordStore;
  readonly clock: HostClock;
  readonly random: Random;
  readonly send: (to: Address, datagram: Uint8Array) => void;
  readonly log: (event: string, text: string, fields: Readonly<Record<string, unknown>>) => void;
}

export class ArbiterService {
  readonly #parts: ArbiterServiceOptions;
  readonly #channel: ArbiterChannel;
  readonly #server: ArbiterServer;
  readonly #addresses = new Map<number, Address>();
  readonly #alarm = new Alarm(() => this.#queue(() => this.#server.step({ type: 'tick' }, this.#now())));
  readonly #refusals = new Map<DatagramRefusal | 'malformed', number>();
  #turn: Promise<void> = Promise.resolve();
  /** A grant whose save has failed. The core already counts on it, so no verdict may leave until it is on disk. */
  #unsaved: ArbiterEffect | undefined;

  private constructor(parts: ArbiterServiceOptions, saved: GrantRecord | undefined) {
    this.#parts = parts;
    const { cluster, keys, random, clock } = parts;
    const incarnation = clock.wall();
    this.#channel = new ArbiterChannel({
      clusterName: cluster,
      self: arbiterId,
      keys,
      incarnation,
      seal: cryptoSeal,
      random,
    });
    this.#server = new ArbiterServer(saved, this.#now());
  }

  /** @throws Error if the record of the last grant is damaged: to forget a grant could give the vote twice. */
  static async open(parts: ArbiterServiceOptions): Promise<ArbiterService> {
    const loaded = await parts.store.load(recordOf(parts.cluster));
    if (loaded.type === 'damaged') throw new Error(`${loaded.message}; wait a minute, then remove both`);
    const saved = loaded.type === 'present' ? (JSON.parse(loaded.content) as GrantRecord) : undefined;
    return new ArbiterService(parts, saved);
  }

  get refusals(): ReadonlyMap<string, number> {
    return this.#refusals;
  }

  /** Takes any datagram; answers whether it was of this cluster. */
  received(datagram: Uint8Array, from: Address): boolean {
    const now = this.#now();
    const isConfirmed = (body: Uint8Array): boolean => this.#server.isConfirmed(decodeReport(body), now);
    const opened = this.#channel.open(datagram, { host: from.host, now, isConfirmed });
    if (!opened.ok) {
      if (opened.why === 'foreign') return false;
      this.#count(opened.why);
      return true;
    }
    const report = decodeReport(opened.body);
    if (report === undefined || report.node !== opened.from) {
      this.#count('malformed');
      return true;
    }
    this.#addresses.set(opened.from, from);
    this.#queue(() => this.#server.step({ type: 'report', report }, this.#now()));
    return true;
  }

  close(): Promise<void> {
    this.#alarm.clear();
    return this.#turn;
  }

  /** One step at a time, each carried out to its end, so that no verdict overtakes the record it rests on. */
  #queue(step: () => readonly ArbiterEffect[]): void {
    this.#turn = this.#turn.then(async () => {
      try {
        if (this.#unsaved !== undefined) await this.#carryOut(this.#unsaved);
        for (const effect of step()) await this.#carryOut(effect);
      } catch (error) {
        // The grant is not on disk, so it was not told; the members ask again.
        this.#parts.log('arbiter.notSaved', `cannot keep the grant: ${String(error)}`, {
          cluster: this.#parts.cluster,
        });
        return; // until the next report
      }
      const wakeAt = this.#server.wakeAt(this.#now());
      if (wakeAt !== undefined) this.#alarm.set(wakeAt - this.#now());
    });
  }

  async #carryOut(effect: ArbiterEffect): Promise<void> {
    const { cluster, store, log, send } = this.#parts;
    if (effect.type === 'save') {
      this.#unsaved = effect;
      await store.save(recordOf(cluster), JSON.stringify(effect.record));
      this.#unsaved = undefined;
      const { view, members } = effect.record;
      log('arbiter.granted', `${cluster}: the vote goes to view ${view.number}`, {
        cluster,
        members,
        view: view.number,
      });
      return;
    }
    const to = this.#addresses.get(effect.to);
    if (to !== undefined) send(to, this.#channel.seal(encodeVerdict(effect.verdict)));
  }

  #count(why: DatagramRefusal | 'malformed'): void {
    this.#refusals.set(why, (this.#refusals.get(why) ?? 0) + 1);
  }

  #now(): number {
    return this.#parts.clock.now();
  }
}

const recordOf = (cluster: string): string => `grant-${Buffer.from(cluster).toString('hex')}`;
