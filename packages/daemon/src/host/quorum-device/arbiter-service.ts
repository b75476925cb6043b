/**
 * Serves one cluster at the arbiter. Decrypts the members' datagrams, passes them to `ArbiterServer`, saves each grant
 * before announcing it, and replies to the address of each member's last datagram.
 *
 * Renewing a grant needs no disk, but moving it does. The disk is therefore tested periodically with a separate record,
 * and a failure is reported to the members without taking the vote from them.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { defined, type Random } from '@systole/kernel';
import { errorText } from '@systole/linux/system/error-text';
import { arbiterId, type ClusterKey, cryptoSeal, ArbiterChannel, type DatagramRefusal } from '@systole/messaging';
import {
  type ArbiterEffect,
  ArbiterServer,
  decodeReport,
  encodeVerdict,
  GRANT_LEASE_MS,
  type GrantRecord,
} from '@systole/quorum';
import { Alarm, type HostClock } from '@systole/linux/system/clock';
import type { HostAndPort } from '../../configuration/address.ts';
import type { RecordStore } from '../storage/record-store.ts';

interface ArbiterServiceOptions {
  readonly cluster: string;
  readonly keys: readonly ClusterKey[];
  readonly store: RecordStore;
  readonly clock: HostClock;
  readonly random: Random;
  readonly send: (to: HostAndPort, datagram: Uint8Array) => void;
  readonly log: (event: string, text: string, fields: Readonly<Record<string, unknown>>) => void;
}

const diskCheckEveryMs = 30_000;
/** A view waits 2 s for the vote, so a disk that takes this long cannot save a grant in time. */
const diskHungMs = 5000;

export class ArbiterService {
  readonly #parts: ArbiterServiceOptions;
  readonly #channel: ArbiterChannel;
  readonly #server: ArbiterServer;
  readonly #addresses = new Map<number, HostAndPort>();
  readonly #alarm = new Alarm(() => this.#queue(() => this.#server.step({ type: 'tick' }, this.#now())));
  readonly #refusals = new Map<DatagramRefusal | 'malformed', number>();
  #turn: Promise<void> = Promise.resolve();
  /**
   * A grant whose save has failed. The state machine already relies on it, so no verdict may be sent until it is on
   * disk.
   */
  #unsaved: ArbiterEffect | undefined;
  #diskCheckedAt = -Infinity;
  #diskCheck: Promise<void> | undefined;
  #diskProblem: string | undefined;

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

  /** @throws Error if the record of the last grant is damaged, because forgetting a grant could give the vote twice. */
  static async open(parts: ArbiterServiceOptions): Promise<ArbiterService> {
    const loaded = await parts.store.load(recordOf(parts.cluster));
    if (loaded.type === 'damaged') {
      await sleep(GRANT_LEASE_MS); // the lost grant must have expired by the time the operator follows this advice
      throw new Error(
        `${loaded.message}. To discard the record, run: ${parts.store.commandToDiscard(recordOf(parts.cluster))}`,
      );
    }
    const saved = loaded.type === 'present' ? (JSON.parse(loaded.content) as GrantRecord) : undefined;
    return new ArbiterService(parts, saved);
  }

  get refusals(): ReadonlyMap<string, number> {
    return this.#refusals;
  }

  /** Handles a datagram. Returns false if it does not belong to this cluster. */
  received(datagram: Uint8Array, from: HostAndPort): boolean {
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
    this.#checkDiskIfDue(now);
    this.#queue(() => this.#server.step({ type: 'report', report }, this.#now()));
    return true;
  }

  async close(): Promise<void> {
    this.#alarm.clear();
    await Promise.all([this.#turn, this.#diskCheck]);
  }

  #checkDiskIfDue(now: number): void {
    const sinceMs = now - this.#diskCheckedAt;
    if (this.#diskCheck !== undefined && sinceMs > diskHungMs)
      this.#diskChecked(`a write has not finished within ${diskHungMs / 1000} s`);
    if (this.#diskCheck !== undefined || sinceMs < diskCheckEveryMs) return;
    const { cluster, store, clock } = this.#parts;
    this.#diskCheckedAt = now;
    this.#diskCheck = store
      .save(`check-${recordOf(cluster)}`, String(clock.wall()))
      .then(
        () => this.#diskChecked(undefined),
        (error: unknown) => this.#diskChecked(errorText(error)),
      )
      .finally(() => (this.#diskCheck = undefined));
  }

  #diskChecked(failure: string | undefined): void {
    const { cluster, log } = this.#parts;
    const problem = failure && `cannot write to its state directory: ${failure}`;
    if (problem !== undefined && problem !== this.#diskProblem)
      log('arbiter.notSaved', `the arbiter ${problem}`, { cluster });
    this.#diskProblem = problem;
  }

  /**
   * Runs steps one at a time and to completion, so that no verdict is sent before the record that it depends on is
   * saved.
   */
  #queue(step: () => readonly ArbiterEffect[]): void {
    this.#turn = this.#turn.then(async () => {
      try {
        if (this.#unsaved !== undefined) await this.#execute(this.#unsaved);
        for (const effect of step()) await this.#execute(effect);
      } catch (error) {
        // The grant is not on disk, so it was not announced. The members will ask again.
        this.#parts.log('arbiter.notSaved', `cannot save the grant: ${String(error)}`, {
          cluster: this.#parts.cluster,
        });
        return; // retried on the next report
      }
      const wakeAt = this.#server.wakeAt(this.#now());
      if (wakeAt !== undefined) this.#alarm.set(wakeAt - this.#now());
    });
  }

  async #execute(effect: ArbiterEffect): Promise<void> {
    const { cluster, store, log, send } = this.#parts;
    if (effect.type === 'save') {
      this.#unsaved = effect;
      await store.save(recordOf(cluster), JSON.stringify(effect.record));
      this.#unsaved = undefined;
      const { view, members } = effect.record;
      log('arbiter.granted', `${cluster}: the vote goes to the partition with node ${members.join(', ')}`, {
        cluster,
        members,
        view: view.number,
      });
      return;
    }
    const to = this.#addresses.get(effect.to);
    const verdict = { ...effect.verdict, ...defined({ problem: this.#diskProblem }) };
    if (to !== undefined) send(to, this.#channel.seal(encodeVerdict(verdict)));
  }

  #count(why: DatagramRefusal | 'malformed'): void {
    this.#refusals.set(why, (this.#refusals.get(why) ?? 0) + 1);
  }

  #now(): number {
    return this.#parts.clock.now();
  }
}

const recordOf = (cluster: string): string => `grant-${Buffer.from(cluster).toString('hex')}`;
