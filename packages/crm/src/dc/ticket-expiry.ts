/**
 * Watches the expiry of leased tickets. The ticket manager writes a new expiry time to the status on each renewal. If
 * it fails to, the policy engine is run again at the moment of expiry, even during a transition.
 */
import { type Cib, isTicketHeld, ticketExpiry, type TicketState } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import type { CrmContext } from '../contract/crm-context.ts';

const timer = 'crm.tickets';
const timerMaxMs = 2 ** 31 - 1;

export class TicketExpiry {
  readonly #context: CrmContext;
  readonly #wallClock: () => Epoch;
  #seen: readonly TicketState[] = [];
  /** The expiry time for which the timer is set; infinity if none. */
  #nextAt = Number.POSITIVE_INFINITY;

  constructor(context: CrmContext, wallClock: () => Epoch) {
    this.#context = context;
    this.#wallClock = wallClock;
  }

  /** Called after each step. Does nothing if the tickets are unchanged. */
  watch(): void {
    const { tickets } = this.#context.cib().status;
    if (tickets === this.#seen) return;
    this.#seen = tickets;
    this.#startTimer();
  }

  /** Returns the tickets that have expired, or undefined if the timer belongs to something else. */
  expired(id: string): readonly string[] | undefined {
    if (id !== timer) return undefined;
    const at = this.#nextAt;
    const ended = at <= this.#wallClock() ? this.#seen.filter((ticket) => endOf(ticket) === at) : [];
    this.#nextAt = Number.POSITIVE_INFINITY;
    this.#startTimer();
    return ended.map((ticket) => ticket.id);
  }

  #startTimer(): void {
    const now = this.#wallClock();
    const next = Math.min(Number.POSITIVE_INFINITY, ...this.#seen.map(endOf).filter((at) => at > now));
    if (next === this.#nextAt) return;
    this.#nextAt = next;
    if (next === Number.POSITIVE_INFINITY) this.#context.emit({ type: 'stopTimer', id: timer });
    else this.#context.emit({ type: 'startTimer', id: timer, delayMs: Math.min(next - now, timerMaxMs) });
  }
}

/**
 * Whether a change only extends or annotates tickets, leaving them the same for the policy engine. Such a change
 * triggers no new plan: renewals arrive every few seconds, and the cluster would never report itself idle. `at` is in
 * seconds since the Unix epoch.
 */
export function isTicketRenewal(before: Cib, after: Cib, at: number): boolean {
  if (after.configuration !== before.configuration || after.status.nodes !== before.status.nodes) return false;
  const known = before.status.tickets.map((ticket) => planningKey(ticket, at));
  const { tickets } = after.status;
  return tickets.length === known.length && tickets.every((ticket, index) => planningKey(ticket, at) === known[index]);
}

const planningKey = (ticket: TicketState, now: number): string =>
  JSON.stringify([ticket.id, isTicketHeld(ticket, now), ticket.isStandby === true]);

/** When a ticket expires, in milliseconds since the Unix epoch. */
function endOf(ticket: TicketState): number {
  const expiry = ticket.isGranted === true ? ticketExpiry(ticket) : undefined;
  return expiry === undefined ? Number.POSITIVE_INFINITY : expiry * 1000;
}
