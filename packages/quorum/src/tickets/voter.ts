/**
 * One vote about tickets: an arbiter's, or that of a site. It lends each ticket to one site at a time, and remembers that over
 * restarts: what is new in a loan must be durable before the answer is given.
 *
 * A loan's time counts here from the answer and is a hundredth longer than the site's own, which counts from its asking: so it
 * ends there before it ends here, however long the messages took and however unlike the clocks run.
 *
 * A pinned loan does not expire: its site could not stop the service, so only that site or an operator can end it.
 */
import type { TicketAnswer, TicketAsk, TicketReturn } from './messages.ts';

/** What a voter remembers of a ticket. */
export interface TicketLoan {
  readonly ticket: string;
  /** Who has it, or had it last. */
  readonly site: string;
  readonly term: number;
  readonly lengthMs: number;
  readonly afterMs: number;
  /** `open`: given back, and any site may take it. `closed`: only an operator gives it to a site. */
  readonly state: 'lent' | 'open' | 'closed';
  /** With `open`: for this site alone at first. */
  readonly to?: string;
  /** With `lent`: the pin that the site has asked for. */
  readonly pin?: number;
}

interface Known {
  readonly loan: TicketLoan;
  /** From then on another site may have it. */
  readonly freeAt: number;
  /** Of the last question that was answered: what its site had said before does not count any more. */
  readonly number: number;
}

export interface Vote {
  readonly answer: TicketAnswer;
  /** Must be durable before the answer is given: then `keep` it. */
  readonly loan?: TicketLoan;
}

const clocksDiffer = 1.01;

/** Asks can arrive out of order: one that was sent before a pin does not remove it. */
function pinAfter({ pin, number }: TicketAsk, before: number | undefined): number | undefined {
  if (pin !== undefined) return Math.max(pin, before ?? 0);
  return before !== undefined && number < before ? before : undefined;
}

export class TicketVoter {
  readonly #name: string;
  readonly #known = new Map<string, Known>();
  /** Tickets whose new loan is not durable yet. */
  readonly #pending = new Set<string>();

  /** What was lent when this voter was last there may have been renewed until now. */
  constructor(name: string, saved: readonly TicketLoan[], now: number) {
    this.#name = name;
    for (const loan of saved) this.keep(loan, now, 0);
  }

  get loans(): readonly TicketLoan[] {
    return [...this.#known.values()].map(({ loan }) => loan);
  }

  loanOf(ticket: string): TicketLoan | undefined {
    return this.#known.get(ticket)?.loan;
  }

  /** For so long nobody but the site that has it gets it here. */
  leftMs(ticket: string, now: number): number {
    return Math.max(0, Math.ceil((this.#known.get(ticket)?.freeAt ?? now) - now));
  }

  /** The loan is durable, and begins now. */
  keep(loan: TicketLoan, now: number, number: number): void {
    this.#pending.delete(loan.ticket);
    const lengthMs = loan.lengthMs * clocksDiffer;
    const isKept = loan.state === 'lent' ? lengthMs + loan.afterMs : loan.to === undefined ? 0 : lengthMs;
    this.#known.set(loan.ticket, { loan, freeAt: now + isKept, number });
  }

  /** A loan could not be made durable, and was never told. */
  drop(ticket: string): void {
    this.#pending.delete(ticket);
  }

  /** Nothing while another loan of the ticket is on its way to the disk: who asks will ask again. */
  take(message: TicketAsk | TicketReturn, now: number): Vote | undefined {
    if (this.#pending.has(message.ticket)) return undefined;
    const vote = message.type === 'ask' ? this.#asked(message, now) : this.#returned(message);
    if (vote.loan !== undefined) this.#pending.add(message.ticket);
    return vote;
  }

  #asked(ask: TicketAsk, now: number): Vote {
    const { ticket, site, term, number, lengthMs, afterMs } = ask;
    const known = this.#known.get(ticket);
    const isOwn = known?.loan.state === 'lent' && known.loan.site === site;
    const pin = pinAfter(ask, isOwn ? known.loan.pin : undefined);
    const lent = { type: 'answer', ticket, number, voter: this.#name, vote: 'lent', term } as const;
    const answer: TicketAnswer = pin === undefined ? lent : { ...lent, isPinned: true };
    const loan: TicketLoan = {
      ticket,
      site,
      term,
      lengthMs,
      afterMs,
      state: 'lent',
      ...(pin === undefined ? {} : { pin }),
    };
    if (known === undefined) return ask.isEntitled === true ? { answer, loan } : this.#refused(ask, now);
    const { loan: last } = known;
    if (isOwn && last.term === term) {
      const isSame = last.lengthMs === lengthMs && last.afterMs === afterMs && last.pin === pin;
      if (!isSame) return { answer, loan };
      this.keep(last, now, Math.max(number, known.number));
      return { answer };
    }
    const hasExpired = now >= known.freeAt && (last.pin === undefined || ask.isForced === true);
    const isFree = hasExpired || last.to === site || isOwn;
    const mayTake = ask.isEntitled === true || last.state !== 'closed';
    return term > last.term && isFree && mayTake ? { answer, loan } : this.#refused(ask, now);
  }

  #refused({ ticket, number }: TicketAsk, now: number): Vote {
    const last = this.loanOf(ticket);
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

  /** Counts for the loan that it names; after that it says nothing new. */
  #returned({ ticket, site, term, number, to, isRevoked }: TicketReturn): Vote {
    const { loan: last, number: lastNumber = 0 } = this.#known.get(ticket) ?? {};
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
    return { answer, loan: { ...rest, state, ...(to === undefined ? {} : { to }) } };
  }
}
