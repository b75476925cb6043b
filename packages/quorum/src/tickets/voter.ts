/**
 * A ticket voter, on an arbiter or a site. It leases each ticket to one site at a time and remembers that across
 * restarts: a new or changed lease must be durable before the answer is sent.
 *
 * The voter measures a lease from its answer and adds 1%, while the site measures it from its request. The lease
 * therefore always expires at the site first, regardless of message delay and clock drift within that margin.
 *
 * A pinned lease does not expire. Its site could not stop the service, so only that site or an operator can end it.
 */
import type { TicketAnswer, TicketRequest, TicketReturn } from './messages.ts';

/** A voter's persistent state for one ticket. */
export interface TicketLease {
  readonly ticket: string;
  /** The current or last holder. */
  readonly site: string;
  readonly term: number;
  readonly lengthMs: number;
  readonly afterMs: number;
  /**
   * `lent`: leased to `site`. `open`: released, and any site may acquire it. `closed`: only an operator can grant it.
   */
  readonly state: 'lent' | 'open' | 'closed';
  /** For `open`: the site for which the ticket is initially reserved. */
  readonly to?: string;
  /** For `lent`: the pin that the site has requested. */
  readonly pin?: number;
}

interface Known {
  readonly lease: TicketLease;
  /** The time from which another site may acquire the ticket. */
  readonly freeAt: number;
  /** The number of the last request answered. Earlier messages from that site are stale. */
  readonly number: number;
}

export interface Vote {
  readonly answer: TicketAnswer;
  /** A lease that must be made durable, and then passed to `commit`, before the answer is sent. */
  readonly lease?: TicketLease;
}

const clocksDiffer = 1.01;

/** Requests can arrive out of order. One that was sent before a pin does not remove it. */
function pinAfter({ pin, number }: TicketRequest, before: number | undefined): number | undefined {
  if (pin !== undefined) return Math.max(pin, before ?? 0);
  return before !== undefined && number < before ? before : undefined;
}

export class TicketVoter {
  readonly #name: string;
  readonly #known = new Map<string, Known>();
  /** Tickets whose new lease is not durable yet. */
  readonly #pending = new Set<string>();

  /**
   * Restarts the timer of every saved lease, because renewals are not saved and one may have been granted just before
   * the restart.
   */
  constructor(name: string, saved: readonly TicketLease[], now: number) {
    this.#name = name;
    for (const lease of saved) this.commit(lease, now, 0);
  }

  get leases(): readonly TicketLease[] {
    return [...this.#known.values()].map(({ lease }) => lease);
  }

  leaseOf(ticket: string): TicketLease | undefined {
    return this.#known.get(ticket)?.lease;
  }

  /** The time remaining during which this voter grants the ticket to no other site. */
  leftMs(ticket: string, now: number): number {
    return Math.max(0, Math.ceil((this.#known.get(ticket)?.freeAt ?? now) - now));
  }

  /** Starts a lease that has become durable. */
  commit(lease: TicketLease, now: number, number: number): void {
    this.#pending.delete(lease.ticket);
    const lengthMs = lease.lengthMs * clocksDiffer;
    const isKept = lease.state === 'lent' ? lengthMs + lease.afterMs : lease.to === undefined ? 0 : lengthMs;
    this.#known.set(lease.ticket, { lease, freeAt: now + isKept, number });
  }

  /** Discards a lease that could not be made durable and was therefore never announced. */
  drop(ticket: string): void {
    this.#pending.delete(ticket);
  }

  /**
   * Votes on a request or release. Returns undefined while a lease for the ticket is being saved; the sender will
   * retry.
   */
  take(message: TicketRequest | TicketReturn, now: number): Vote | undefined {
    if (this.#pending.has(message.ticket)) return undefined;
    const vote = message.type === 'ask' ? this.#asked(message, now) : this.#returned(message);
    if (vote.lease !== undefined) this.#pending.add(message.ticket);
    return vote;
  }

  #asked(ask: TicketRequest, now: number): Vote {
    const { ticket, site, term, number, lengthMs, afterMs } = ask;
    const known = this.#known.get(ticket);
    const isOwn = known?.lease.state === 'lent' && known.lease.site === site;
    const pin = pinAfter(ask, isOwn ? known.lease.pin : undefined);
    const granted = { type: 'answer', ticket, number, voter: this.#name, vote: 'lent', term } as const;
    const answer: TicketAnswer = pin === undefined ? granted : { ...granted, isPinned: true };
    const lease: TicketLease = {
      ticket,
      site,
      term,
      lengthMs,
      afterMs,
      state: 'lent',
      ...(pin === undefined ? {} : { pin }),
    };
    if (known === undefined) return ask.isEntitled === true ? { answer, lease } : this.#refused(ask, now);
    const { lease: last } = known;
    if (isOwn && last.term === term) {
      const isSame = last.lengthMs === lengthMs && last.afterMs === afterMs && last.pin === pin;
      if (!isSame) return { answer, lease };
      this.commit(last, now, Math.max(number, known.number));
      return { answer };
    }
    const hasExpired = now >= known.freeAt && (last.pin === undefined || ask.isForced === true);
    const isFree = hasExpired || last.to === site || isOwn;
    const mayTake = ask.isEntitled === true || last.state !== 'closed';
    return term > last.term && isFree && mayTake ? { answer, lease } : this.#refused(ask, now);
  }

  #refused({ ticket, number }: TicketRequest, now: number): Vote {
    const last = this.leaseOf(ticket);
    return {
      answer: {
        type: 'answer',
        ticket,
        number,
        voter: this.#name,
        vote: 'refused',
        term: last?.term ?? 0,
        ...(last === undefined || last.state === 'closed' ? { isRevoked: true } : { site: last.to ?? last.site }),
        leftMs: this.leftMs(ticket, now),
        ...(last?.pin === undefined ? {} : { isPinned: true }),
      },
    };
  }

  /** Ends the lease that the message names. A stale or repeated release has no effect. */
  #returned({ ticket, site, term, number, to, isRevoked }: TicketReturn): Vote {
    const { lease: last, number: lastNumber = 0 } = this.#known.get(ticket) ?? {};
    const answer = {
      type: 'answer',
      ticket,
      number,
      voter: this.#name,
      vote: 'returned',
      term: last?.term ?? term,
    } as const;
    const isMeant =
      last?.state === 'lent' &&
      last.site === site &&
      last.term === term &&
      number > Math.max(lastNumber, last.pin ?? 0);
    if (!isMeant) return { answer };
    const { to: _to, pin: _pin, ...rest } = last;
    const state = isRevoked === true ? 'closed' : 'open';
    return { answer, lease: { ...rest, state, ...(to === undefined ? {} : { to }) } };
  }
}
