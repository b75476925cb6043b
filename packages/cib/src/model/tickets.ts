/** What the status says of a ticket beside yes and no: who lends it, and until when. */
import type { TicketState } from './status.ts';

/** Among a ticket's other attributes: `off` where it counts as granted after its time, too. */
export const ticketGuardName = 'systole-guard';

/** booth writes these at each renewal. */
const ownerName = 'owner';
const expiryName = 'expires';

/** What is written beside a ticket that the sites lend among themselves. */
export const siteTicketNames = {
  /** Of the loan that it was granted with last. */
  term: 'systole-term',
  /** What an operator has asked for and has not come about yet: `grant`, `seize`, `revoke`, `move SITE`. */
  order: 'systole-order',
  /** This site's own vote. */
  loan: 'systole-loan',
  /** The pin of that vote: `TERM NUMBER`. */
  loanPin: 'systole-loan-pin',
  /** `true` while a majority of the voters keeps the ticket for this site even if its lease ends. */
  pinned: 'systole-pinned',
  /** What became of the last order, or of the ticket. */
  note: 'systole-note',
  expires: expiryName,
} as const;

export const isBoothTicket = ({ other }: TicketState): boolean => other?.[ownerName] !== undefined;

/**
 * Seconds since 1970: after them the ticket may be granted to another site. Nothing where it is granted for good (booth
 * writes 0 then), or an operator has ended the guard.
 */
export function ticketExpiry({ other = {} }: TicketState): number | undefined {
  if (other[ticketGuardName] === 'off') return undefined;
  const written = other[expiryName] ?? '';
  const at = /^\d{1,12}$/.test(written) ? Number(written) : 0;
  return at === 0 ? undefined : at;
}

/** Whether this site may act on the ticket at `now` (seconds since 1970), standby aside. */
export const isTicketHeld = (ticket: TicketState, now: number): boolean =>
  ticket.isGranted === true && (ticketExpiry(ticket) ?? Number.POSITIVE_INFINITY) > now;

/** Granted for good, by an operator: what its manager had said of its time does not count any more. */
export function withoutTicketExpiry(ticket: TicketState): TicketState {
  const { other, ...rest } = ticket;
  const { [expiryName]: _expiry, ...kept } = other ?? {};
  return Object.keys(kept).length === 0 ? rest : { ...rest, other: kept };
}

/** The lease of this site has ended, and its own vote has not gone to another site since. */
export function isLapsed({ isGranted, other = {} }: TicketState): boolean {
  const [state, _site, term] = other[siteTicketNames.loan]?.split(' ') ?? [];
  return isGranted !== true && state === 'lent' && term === other[siteTicketNames.term];
}

export const isPinnedTicket = ({ other }: TicketState): boolean => other?.[siteTicketNames.pinned] === 'true';
