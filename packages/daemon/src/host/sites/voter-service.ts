/** An arbiter's vote on tickets. Saves each new lease to disk before announcing it. */
import type { Random } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';
import { type TicketLease, TicketVoter } from '@systole/quorum';
import type { RecordStore } from '../storage/record-store.ts';
import type { HostClock } from '@systole/linux/system/clock';
import { TicketChannel } from './ticket-channel.ts';

interface Address {
  readonly address: string;
  readonly port: number;
}

interface VoterServiceOptions {
  /** This arbiter's name in the sites' configuration. */
  readonly name: string;
  readonly keys: readonly ClusterKey[];
  readonly store: RecordStore;
  readonly clock: HostClock;
  readonly random: Random;
  readonly send: (to: Address, datagram: Uint8Array) => void;
  readonly log: (event: string, text: string, fields: Readonly<Record<string, unknown>>) => void;
}

const record = 'tickets';

export class VoterService {
  readonly #parts: VoterServiceOptions;
  readonly #channel: TicketChannel;
  readonly #voter: TicketVoter;
  /** Serializes writes, because all tickets share one record. */
  #turn: Promise<void> = Promise.resolve();

  private constructor(parts: VoterServiceOptions, saved: readonly TicketLease[]) {
    this.#parts = parts;
    this.#channel = new TicketChannel(parts.keys, parts.random, parts.clock.wall());
    this.#voter = new TicketVoter(parts.name, saved, parts.clock.now());
  }

  /** @throws Error if the record of leases is damaged, because forgetting one could grant a ticket twice. */
  static async open(parts: VoterServiceOptions): Promise<VoterService> {
    const loaded = await parts.store.load(record);
    if (loaded.type === 'damaged') {
      throw new Error(
        `${loaded.message}. Wait until all ticket leases have expired, then run: ${parts.store.commandToDiscard(record)}`,
      );
    }
    const saved = loaded.type === 'present' ? (JSON.parse(loaded.content) as readonly TicketLease[]) : [];
    return new VoterService(parts, saved);
  }

  /** Handles a datagram. Returns false if it is not about tickets. */
  received(datagram: Uint8Array, from: Address): boolean {
    const message = this.#channel.open(datagram, from);
    if (typeof message === 'string') return message !== 'foreign';
    if (message.type === 'answer') return true;
    const vote = this.#voter.take(message, this.#parts.clock.now());
    if (vote === undefined) return true;
    const answer = (): void => this.#parts.send(from, this.#channel.seal(vote.answer));
    const { lease } = vote;
    if (lease === undefined) answer();
    else this.#turn = this.#turn.then(() => this.#keep(lease, message.number, answer));
    return true;
  }

  close(): Promise<void> {
    return this.#turn;
  }

  async #keep(lease: TicketLease, number: number, answer: () => void): Promise<void> {
    const { store, clock, log } = this.#parts;
    const { ticket, site, term, state, to } = lease;
    const fields = { ticket, site, term };
    try {
      const others = this.#voter.leases.filter((one) => one.ticket !== ticket);
      await store.save(record, JSON.stringify([...others, lease]));
    } catch (error) {
      this.#voter.drop(ticket);
      log('ticket.notSaved', `cannot save the lease of ticket ${ticket}: ${String(error)}`, fields);
      return;
    }
    this.#voter.commit(lease, clock.now(), number);
    const what =
      state === 'lent'
        ? `is ${lease.pin === undefined ? 'leased' : 'pinned'} to ${site}`
        : `was released by ${site}${to === undefined ? '' : `, for ${to}`}`;
    log('ticket.lent', `the ticket ${ticket} ${what}`, fields);
    answer();
  }
}
