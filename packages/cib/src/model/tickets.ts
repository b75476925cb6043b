/** Ticket attributes beyond the granted flag: which ticket manager controls the ticket, and when it expires. */
import type { TicketState } from './status.ts';

/** A ticket attribute. With the value `off`, the ticket counts as granted even after it expires. */
export const ticketGuardName = 'systole-guard';

/** booth writes these two attributes at each renewal. */
const ownerName = 'owner';
const expiryName = 'expires';

/** The attributes of a ticket that Systole sites manage among themselves. */
export const siteTicketNames = {
  /** The term of the lease under which the ticket was last granted. */
  term: 'systole-term',
  /** A pending operator command: `grant`, `seize`, `revoke` or `move SITE`. */
  order: 'systole-order',
  /** This site's own vote. */
  lease: 'systole-loan',
  /** The pin on that vote, as `TERM NUMBER`. */
  leasePin: 'systole-loan-pin',
  /** `true` while a majority of the voters reserves the ticket for this site even after its lease ends. */
  pinned: 'systole-pinned',
  /** The outcome of the last command, or the last event of the ticket. */
  note: 'systole-note',
  expires: expiryName,
} as const;

export const isBoothTicket = ({ other }: TicketState): boolean => other?.[ownerName] !== undefined;

/**
 * The time after which the ticket may be granted to another site, in seconds since the Unix epoch. Undefined if it is
 * granted permanently (booth then writes 0) or an operator has disabled the guard.
 */
export function ticketExpiry({ other = {} }: TicketState): number | undefined {
  if (other[ticketGuardName] === 'off') return undefined;
  const written = other[expiryName] ?? '';
  const at = /^\d{1,12}$/.test(written) ? Number(written) : 0;
  return at === 0 ? undefined : at;
}

/** Whether this site holds the ticket at `now` (seconds since the Unix epoch). Standby is not considered. */
export const isTicketHeld = (ticket: TicketState, now: number): boolean =>
  ticket.isGranted === true && (ticketExpiry(ticket) ?? Number.POSITIVE_INFINITY) > now;

/** Removes the expiry that a ticket manager set, for a ticket that an operator grants permanently. */
export function withoutTicketExpiry(ticket: TicketState): TicketState {
  const { other, ...rest } = ticket;
  const { [expiryName]: _expiry, ...kept } = other ?? {};
  return Object.keys(kept).length === 0 ? rest : { ...rest, other: kept };
}

/** Whether this site's lease has expired and its own vote has not gone to another site since. */
export function isLapsed({ isGranted, other = {} }: TicketState): boolean {
  const [state, _site, term] = other[siteTicketNames.lease]?.split(' ') ?? [];
  return isGranted !== true && state === 'lent' && term === other[siteTicketNames.term];
}

export const isPinnedTicket = ({ other }: TicketState): boolean => other?.[siteTicketNames.pinned] === 'true';
