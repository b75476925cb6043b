/**
 * Ticket management on a site's DC. It acquires, renews and releases leases, and is a voter itself. All state that must
 * outlive the DC is in the site's CIB, which the caller supplies with `observe` inputs and updates on `change` effects.
 *
 * A site holds a ticket while a majority of the voters have leased it to that site. Each lease is measured from before
 * the request was sent. The CIB records the wall-clock expiry time, so every member knows it. The DC also tracks it on
 * its monotonic clock, and revokes the ticket when it expires.
 *
 * Letting a lease expire is safe only if the loss policy then stops the service. While it could not, the site asks the
 * voters to pin the lease, and reacquires the ticket if it has expired locally in the meantime.
 */
import type { TicketAnswer, TicketRequest, TicketMessage, TicketReturn } from './messages.ts';
import { type TicketLease, TicketVoter } from './voter.ts';

/** An operator's pending command for a ticket. */
export type TicketCommand =
  /** With `isForced`, acquires the ticket even if another site has pinned it. */
  | { readonly type: 'grant'; readonly isForced?: true }
  | { readonly type: 'revoke' }
  /** Moves the ticket to another site once the dependent resources have stopped here. */
  | { readonly type: 'move'; readonly to: string };

/** A ticket's state in the site's CIB. */
export interface SiteTicket {
  readonly id: string;
  readonly isGranted: boolean;
  readonly isStandby: boolean;
  /** The term of the last lease under which the ticket was granted. Absent if the voters have never granted it. */
  readonly term?: number;
  /** When the lease expires, in milliseconds since the Unix epoch. */
  readonly expiresAt?: number;
  readonly order?: TicketCommand;
  /** This site's own vote. */
  readonly lease?: TicketLease;
  /** A resource that depends on the ticket is running, or may be. */
  readonly isInUse: boolean;
  /** If the ticket were lost, its loss policy could not stop the dependent resources. */
  readonly needsPin?: boolean;
  /** A majority of the voters has confirmed the pin. */
  readonly isPinned?: boolean;
  /** The site acquires the ticket automatically when no other site holds it. */
  readonly isAutomatic: boolean;
}

export interface SiteView {
  /** This node is the DC, and holds quorum at this moment. */
  readonly isActing: boolean;
  readonly tickets: readonly SiteTicket[];
  readonly lengthMs: number;
  readonly afterMs: number;
  /** The current wall-clock time, in milliseconds since the Unix epoch. */
  readonly wall: number;
}

/** A change to a ticket's state in the CIB. `null` deletes a field. */
export interface TicketChange {
  readonly isGranted?: boolean;
  readonly isStandby?: boolean;
  readonly isPinned?: boolean;
  readonly term?: number;
  readonly expiresAt?: number | null;
  readonly order?: null;
  readonly lease?: TicketLease;
  /** For the operator: the outcome of the command, or what happened to the ticket. */
  readonly note?: string | null;
}

export type SiteInput =
  /** The current state. Must be supplied, before any other input, whenever the CIB or `isActing` changes. */
  | { readonly type: 'observe'; readonly view: SiteView }
  | { readonly type: 'message'; readonly message: TicketMessage }
  /**
   * A change has completed. If `isDone`, it is durable and included in the state last supplied; otherwise it will never
   * be applied.
   */
  | { readonly type: 'changed'; readonly number: number; readonly isDone: boolean }
  | { readonly type: 'tick' };

export type SiteEffect =
  | { readonly type: 'send'; readonly to: string; readonly message: TicketMessage }
  | { readonly type: 'change'; readonly number: number; readonly ticket: string; readonly change: TicketChange };

interface HeldTicket {
  readonly id: string;
  readonly lentBy: readonly string[];
  readonly missing: readonly string[];
  readonly leftMs: number;
}

export interface SiteOptions {
  readonly self: string;
  /** All voters, including this site. */
  readonly voters: readonly string[];
}

/** Retry interval for voters that do not answer. */
const againMs = 1000;
/** If a majority has not answered within this time, the ticket is released and requested again later. */
const requestTimeoutMs = 5000;
/** Number of renewals per lease period. */
const renewals = 3;
/** Backoff per position in the voter list, so that competing sites do not retry simultaneously. */
const apartMs = 3000;

/** The state of one term, from the first request until the lease ends. */
interface Term {
  readonly term: number;
  /** An operator has granted the ticket to this site, or the site already holds it. */
  isEntitled: boolean;
  /** Before this term, the ticket could be granted only by an operator. */
  readonly wasClosed: boolean;
  readonly since: number;
  returnedSince?: number;
  /** When each voter's lease expires, on this node's monotonic clock. */
  readonly grantedUntil: Map<string, number>;
  readonly refused: Map<string, TicketAnswer>;
  readonly returned: Set<string>;
  /** The send time of each request, by request number. */
  readonly askedAt: Map<number, number>;
  nextAt: number;
  /** The pin that requests currently carry, and the voters that have confirmed it. */
  pin?: { readonly number: number; readonly confirmed: Set<string> } | undefined;
  /** The expiry time, according to the CIB, of a lease that a previous DC acquired. */
  readonly knownUntil: number;
}

interface Changing {
  readonly number: number;
  readonly lease: TicketLease | undefined;
  /** The number of the request that the lease answers. */
  readonly asked: number;
  readonly then: (() => void) | undefined;
}

export class SiteTickets {
  readonly #options: SiteOptions;
  #view: SiteView | undefined;
  #voter: TicketVoter | undefined;
  readonly #terms = new Map<string, Term>();
  /** The end of each ticket's backoff, before which it is not requested. */
  readonly #backOffUntil = new Map<string, number>();
  /** CIB changes in progress, by ticket. Nothing else is done with a ticket until its change completes. */
  readonly #changing = new Map<string, Changing>();
  /** The highest term seen for each ticket, including in refusals. */
  readonly #highest = new Map<string, number>();
  #effects: SiteEffect[] = [];
  #now = 0;
  /** The request counter. It must keep increasing across DCs, or an answer to a previous DC could be accepted here. */
  #number: number;

  constructor(options: SiteOptions, firstNumber: number) {
    this.#options = options;
    this.#number = firstNumber;
  }

  step(input: SiteInput, now: number): readonly SiteEffect[] {
    this.#effects = [];
    this.#now = now;
    switch (input.type) {
      case 'observe':
        this.#observe(input.view, now);
        break;
      case 'message':
        if (input.message.type === 'answer') this.#answered(input.message, now);
        else this.#vote(input.message, now);
        break;
      case 'changed':
        this.#changed(input, now);
        break;
      case 'tick':
        break;
    }
    if (this.#view?.isActing === true) for (const ticket of this.#view.tickets) this.#advance(ticket, now);
    return this.#effects;
  }

  /** When the next `tick` is due; undefined if no timer is needed. */
  wakeAt(now: number): number | undefined {
    if (this.#view?.isActing !== true || this.#view.tickets.length === 0) return undefined;
    const times = this.#view.tickets.flatMap(({ id }) => {
      const term = this.#terms.get(id);
      return term === undefined ? [] : [term.nextAt, this.#heldUntil(term)];
    });
    return Math.min(now + againMs, ...times.filter((at) => at > now));
  }

  /** For status output: the tickets that this site holds, and the voters that have granted them. */
  held(now: number): readonly HeldTicket[] {
    return (this.#view?.tickets ?? []).flatMap(({ id, isGranted }) => {
      const term = this.#terms.get(id);
      if (!isGranted || term === undefined) return [];
      const grantedBy = this.#grantedBy(term, now);
      // A new DC has not had time to contact the voters.
      const isNew = now - term.since < requestTimeoutMs;
      const missing = isNew ? [] : this.#options.voters.filter((voter) => !grantedBy.includes(voter));
      return [{ id, lentBy: grantedBy, missing, leftMs: Math.max(0, Math.floor(this.#heldUntil(term) - now)) }];
    });
  }

  #grantedBy({ grantedUntil }: Term, now: number): readonly string[] {
    return [...grantedUntil].flatMap(([voter, until]) => (until > now ? [voter] : []));
  }

  // ---- this site's vote ------------------------------------------------------------------------------------------------

  #observe(view: SiteView, now: number): void {
    this.#view = view;
    if (!view.isActing) {
      this.#voter = undefined;
      this.#terms.clear();
      this.#changing.clear();
      return;
    }
    this.#voter ??= new TicketVoter(
      this.#options.self,
      view.tickets.flatMap(({ lease }) => (lease === undefined ? [] : [lease])),
      now,
    );
  }

  #vote(message: TicketRequest | TicketReturn, now: number): void {
    // Ignore the request while a change is being written. The sender will retry.
    if (this.#voter === undefined || this.#changing.has(message.ticket)) return;
    const vote = this.#voter.take(message, now);
    if (vote?.lease === undefined) {
      if (vote !== undefined) this.#send(message.site, vote.answer);
      return;
    }
    this.#change(message.ticket, { lease: vote.lease }, message.number, () => this.#send(message.site, vote.answer));
  }

  // ---- this site's tickets ---------------------------------------------------------------------------------------------

  #advance(ticket: SiteTicket, now: number): void {
    if (this.#changing.has(ticket.id)) return;
    const isPinned = this.#isPinned(ticket);
    // Clear the pin in the CIB before sending the first request that removes it.
    if (isPinned !== (ticket.isPinned === true)) this.#change(ticket.id, { isPinned });
    else if (ticket.isGranted && ticket.term !== undefined) this.#hold(ticket, ticket.term, now);
    else if (ticket.order !== undefined && ticket.order.type !== 'grant') this.#release(ticket, now);
    else this.#acquire(ticket, now);
  }

  /** The lease granted by this site's own vote, if it was granted to this site. */
  #ownLease(id: string): TicketLease | undefined {
    const lease = this.#voter?.leaseOf(id);
    return lease?.state === 'lent' && lease.site === this.#options.self ? lease : undefined;
  }

  /**
   * After the ticket has expired here, a pin is kept until the service has stopped, because no lease covers that
   * period.
   */
  #wantsPin({ id, isGranted, isInUse, needsPin = false }: SiteTicket): boolean {
    if (isGranted) return needsPin;
    const lease = this.#ownLease(id);
    return lease !== undefined && (lease.pin === undefined ? needsPin && isInUse : needsPin || isInUse);
  }

  #isPinned(ticket: SiteTicket): boolean {
    const confirmed = this.#terms.get(ticket.id)?.pin?.confirmed.size ?? 0;
    return this.#wantsPin(ticket) && (ticket.isPinned === true || confirmed >= this.#needed);
  }

  #hold(ticket: SiteTicket, number: number, now: number): void {
    const { id, order, isStandby, isInUse } = ticket;
    const term = this.#termOf(ticket, number, now);
    const until = this.#heldUntil(term);
    if (until <= now) {
      this.#terms.delete(id);
      this.#backOff(id, now);
      const count = `${this.#grantedBy(term, now).length} of ${this.#options.voters.length}`;
      this.#change(id, { isGranted: false, expiresAt: null, note: `lost: only ${count} voters responding` });
      return;
    }
    if (order?.type === 'revoke') {
      this.#change(id, { isGranted: false, expiresAt: null });
      return;
    }
    if (order?.type === 'move') {
      if (!isStandby) {
        this.#change(id, { isStandby: true });
        return;
      }
      if (!isInUse) {
        this.#change(id, { isGranted: false, isStandby: false, expiresAt: null });
        return;
      }
    }
    if (order?.type === 'grant') {
      this.#change(id, { order: null, note: null });
      return;
    }
    this.#request(ticket, term, now);
    // One change at a time: the request may just have started writing this site's own vote to the CIB.
    if (this.#changing.has(id)) return;
    const expiresAt = this.#expiresAt(until, now);
    if (expiresAt > (ticket.expiresAt ?? 0) + (this.#view?.lengthMs ?? 0) / (2 * renewals)) {
      this.#change(id, { expiresAt });
    }
  }

  /**
   * Releases the ticket. The lease is renewed until the dependent resources have stopped, so that no other site gets it
   * too early.
   */
  #release(ticket: SiteTicket, now: number): void {
    const { id, order, term: number, isInUse } = ticket;
    if (number === undefined) {
      this.#change(id, { order: null, note: 'the ticket was not granted to this site' });
      return;
    }
    const term = this.#termOf(ticket, number, now);
    if (isInUse) {
      this.#request(ticket, term, now);
      return;
    }
    const { voters } = this.#options;
    const since = (term.returnedSince ??= now);
    if (term.returned.size === voters.length || now - since >= requestTimeoutMs) {
      this.#terms.delete(id);
      this.#backOff(id, now);
      this.#change(id, { order: null, note: null });
    } else if (now === since || now >= term.nextAt) {
      const to = order?.type === 'move' ? { to: order.to } : ({ isRevoked: true } as const);
      this.#toAll(this.#returnOf(id, term, to), now);
    }
  }

  #acquire(ticket: SiteTicket, now: number): void {
    const { id } = ticket;
    const earlier = this.#terms.get(id);
    // Start a new term if the ticket was released, or if the request predates the operator's grant and may be refused
    // for that reason.
    if (earlier?.returnedSince !== undefined || (earlier?.isEntitled === false && this.#isEntitled(ticket)))
      this.#terms.delete(id);
    const term = this.#terms.get(id);
    if (term === undefined) return this.#start(ticket, now);
    if (this.#heldUntil(term) > now) return this.#win(id, term, now);
    const isRefused = term.refused.size > this.#options.voters.length - this.#needed;
    const isReclaiming = this.#reclaimedLease(ticket) !== undefined;
    if (!isRefused && (isReclaiming || now - term.since < requestTimeoutMs)) return this.#request(ticket, term, now);
    this.#terms.delete(id);
    // The ticket is free and was refused only because of a higher term. The next request uses a higher one.
    const isOutbid = [...term.refused.values()].some(
      (answer) => answer.term >= term.term && answer.leftMs === 0 && answer.isPinned !== true,
    );
    if (!isRefused || isReclaiming || !isOutbid) this.#lose(ticket, term, now);
  }

  /** Whether the operator has granted the ticket to this site, or another site has moved it here. */
  #isEntitled({ id, order }: SiteTicket): boolean {
    const lease = this.#voter?.leaseOf(id);
    return order?.type === 'grant' || (lease?.state === 'open' && lease.to === this.#options.self);
  }

  /** This site's own lease, if a pin lets it have the ticket back under the same term. */
  #reclaimedLease(ticket: SiteTicket): TicketLease | undefined {
    const own = this.#ownLease(ticket.id);
    return own !== undefined && (own.pin !== undefined || this.#wantsPin(ticket)) ? own : undefined;
  }

  /** Whether this site may ask for an automatic ticket, because its last lease has run out. */
  #mayTake({ id, isAutomatic }: SiteTicket, now: number): boolean {
    const lease = this.#voter?.leaseOf(id);
    if (!isAutomatic || lease === undefined || lease.state === 'closed' || lease.pin !== undefined) return false;
    return this.#voter?.leftMs(id, now) === 0 && now >= (this.#backOffUntil.get(id) ?? 0);
  }

  /** Begins a term and asks for votes, if this site has a claim to the ticket. */
  #start(ticket: SiteTicket, now: number): void {
    const { id } = ticket;
    const own = this.#reclaimedLease(ticket);
    if (own !== undefined)
      return this.#request(ticket, this.#begin(id, { term: own.term, isEntitled: true, wasClosed: false }, now), now);
    const isEntitled = this.#isEntitled(ticket);
    if (!isEntitled && !this.#mayTake(ticket, now)) return;
    const lease = this.#voter?.leaseOf(id);
    const term = Math.max(lease?.term ?? 0, ticket.term ?? 0, this.#highest.get(id) ?? 0) + 1;
    const wasClosed = lease === undefined || lease.state === 'closed';
    this.#request(ticket, this.#begin(id, { term, isEntitled, wasClosed }, now), now);
  }

  #win(id: string, term: Term, now: number): void {
    const expiresAt = this.#expiresAt(this.#heldUntil(term), now);
    term.isEntitled = true;
    this.#change(id, { isGranted: true, isStandby: false, term: term.term, expiresAt, order: null, note: null });
  }

  /** Immediately releases the leases granted by a minority, restoring the previous state. */
  #lose({ id, order }: SiteTicket, term: Term, now: number): void {
    this.#backOff(id, now);
    const isClosed = term.wasClosed || [...term.refused.values()].some(({ isRevoked }) => isRevoked === true);
    const message = this.#returnOf(id, term, isClosed ? { isRevoked: true } : {});
    for (const voter of this.#others) this.#send(voter, message);
    const returned = this.#voter?.take(message, now)?.lease;
    const ended = order?.type === 'grant' ? { order: null, note: this.#refusalReason(term) } : {};
    if (returned === undefined && order?.type !== 'grant') return;
    this.#change(id, { ...ended, ...(returned === undefined ? {} : { lease: returned }) }, message.number);
  }

  #refusalReason({ refused, grantedUntil }: Term): string {
    const holder = [...refused.values()].find(({ site }) => site !== undefined && site !== this.#options.self);
    if (holder?.isPinned === true && holder.leftMs === 0)
      return `not granted: ${holder.site} has pinned the ticket and may still be running its resources; if you are sure that they are stopped there, run: systole site ticket seize ${holder.ticket}`;
    if (holder?.site !== undefined) {
      const left = Math.ceil((holder.leftMs ?? 0) / 1000);
      return `not granted: ${holder.site} holds the ticket${left > 0 ? ` for at least ${left} s` : ''}`;
    }
    return `not granted: only ${grantedUntil.size} of ${this.#options.voters.length} voters agreed`;
  }

  #termOf({ id, expiresAt = 0 }: SiteTicket, number: number, now: number): Term {
    const known = this.#terms.get(id);
    if (known?.term === number) return known;
    // A previous DC acquired the lease, so take its expiry time from the CIB.
    const leftMs = Math.max(0, expiresAt - (this.#view?.wall ?? 0));
    return this.#begin(id, { term: number, isEntitled: true, wasClosed: false }, now, leftMs);
  }

  #begin(
    id: string,
    what: Pick<Term, 'term' | 'isEntitled' | 'wasClosed'>,
    now: number,
    knownForMs = Number.NEGATIVE_INFINITY,
  ): Term {
    const begun: Term = {
      ...what,
      since: now,
      grantedUntil: new Map(),
      refused: new Map(),
      returned: new Set(),
      askedAt: new Map(),
      nextAt: now,
      knownUntil: now + knownForMs,
    };
    this.#terms.set(id, begun);
    this.#highest.set(id, Math.max(this.#highest.get(id) ?? 0, begun.term));
    return begun;
  }

  get #needed(): number {
    return Math.floor(this.#options.voters.length / 2) + 1;
  }

  /** The time until which a majority of the voters' leases remain valid. */
  #heldUntil({ grantedUntil, knownUntil }: Term): number {
    const untils = [...grantedUntil.values()].toSorted((a, b) => b - a);
    return Math.max(untils[this.#needed - 1] ?? Number.NEGATIVE_INFINITY, knownUntil);
  }

  /** Converts to wall-clock time. The CIB stores whole seconds, so round down to be safe. */
  #expiresAt(until: number, now: number): number {
    return Math.floor(((this.#view?.wall ?? 0) + until - now) / 1000) * 1000;
  }

  #backOff(id: string, now: number): void {
    const { self, voters } = this.#options;
    const place = voters.toSorted().indexOf(self) + 1;
    this.#backOffUntil.set(id, now + apartMs * place);
  }

  #request(ticket: SiteTicket, term: Term, now: number): void {
    const { id, order } = ticket;
    const wantsPin = this.#wantsPin(ticket);
    if (now < term.nextAt && wantsPin === (term.pin !== undefined)) return;
    const { voters, self } = this.#options;
    const { lengthMs = 0, afterMs = 0 } = this.#view ?? {};
    const number = (this.#number += 1);
    term.pin = wantsPin ? (term.pin ?? { number, confirmed: new Set() }) : undefined;
    term.askedAt.set(number, now);
    for (const [asked, at] of term.askedAt) if (at < now - lengthMs) term.askedAt.delete(asked);
    // Retry soon if any voter has not answered.
    const isWhole = voters.every((voter) => (term.grantedUntil.get(voter) ?? 0) > now + lengthMs / renewals);
    const awaitsPin = term.pin !== undefined && term.pin.confirmed.size < voters.length;
    term.nextAt = now + (isWhole && !awaitsPin ? lengthMs / renewals : againMs);
    const request: TicketRequest = {
      type: 'ask',
      ticket: id,
      site: self,
      term: term.term,
      number,
      lengthMs,
      afterMs,
      ...(term.isEntitled ? { isEntitled: true } : {}),
      ...(term.pin === undefined ? {} : { pin: term.pin.number }),
      ...(order?.type === 'grant' && order.isForced === true ? { isForced: true } : {}),
    };
    this.#toAll(request, now);
  }

  #returnOf(id: string, term: Term, how: Pick<TicketReturn, 'to' | 'isRevoked'>): TicketReturn {
    term.nextAt = this.#now + againMs;
    const number = (this.#number += 1);
    term.askedAt.set(number, this.#now);
    return { type: 'return', ticket: id, site: this.#options.self, term: term.term, number, ...how };
  }

  get #others(): readonly string[] {
    return this.#options.voters.filter((voter) => voter !== this.#options.self);
  }

  #toAll(message: TicketRequest | TicketReturn, now: number): void {
    for (const voter of this.#others) this.#send(voter, message);
    this.#vote(message, now);
  }

  #answered(answer: TicketAnswer, now: number): void {
    const { ticket, number, voter: from, vote, leftMs } = answer;
    if (answer.vote === 'refused') {
      this.#highest.set(ticket, Math.max(this.#highest.get(ticket) ?? 0, answer.term));
      if (leftMs !== undefined && leftMs > 0 && this.#terms.get(ticket)?.isEntitled === false) {
        this.#backOffUntil.set(ticket, Math.max(this.#backOffUntil.get(ticket) ?? 0, now + leftMs));
      }
    }
    const term = this.#terms.get(ticket);
    const askedAt = term?.askedAt.get(number);
    if (term === undefined || askedAt === undefined || !this.#options.voters.includes(from)) return;
    if (vote === 'returned') term.returned.add(from);
    else if (vote === 'refused') term.refused.set(from, answer);
    else {
      term.refused.delete(from);
      if (answer.isPinned === true && number >= (term.pin?.number ?? Infinity)) term.pin?.confirmed.add(from);
      const until = askedAt + (this.#view?.lengthMs ?? 0);
      term.grantedUntil.set(from, Math.max(until, term.grantedUntil.get(from) ?? 0));
    }
  }

  // ---- effects
  // ---------------------------------------------------------------------------------------------------------

  #send(to: string, message: TicketMessage): void {
    if (to !== this.#options.self) this.#effects.push({ type: 'send', to, message });
    else if (message.type === 'answer') this.#answered(message, this.#now);
  }

  #change(ticket: string, change: TicketChange, asked = 0, then?: () => void): void {
    const number = (this.#number += 1);
    this.#changing.set(ticket, { number, lease: change.lease, asked, then });
    this.#effects.push({ type: 'change', number, ticket, change });
  }

  #changed({ number, isDone }: Extract<SiteInput, { type: 'changed' }>, now: number): void {
    for (const [ticket, change] of this.#changing) {
      if (change.number !== number) continue;
      this.#changing.delete(ticket);
      if (isDone && change.lease !== undefined) this.#voter?.commit(change.lease, now, change.asked);
      if (!isDone) this.#voter?.drop(ticket);
      if (isDone) change.then?.();
    }
  }
}
