/**
 * Ticket messages between sites and arbiters: JSON inside encrypted datagrams. The decoder accepts arbitrary input
 * safely.
 *
 * A *lease* is a voter's grant of one ticket to one site for a limited time, which each `ask` renews. Every new lease
 * has a higher `term`, so messages about earlier leases are ignored.
 */
import { isCount, parseFields } from '../voters/json-fields.ts';

/** A site's request to acquire or renew a ticket. */
export interface TicketRequest {
  readonly type: 'ask';
  readonly ticket: string;
  readonly site: string;
  readonly term: number;
  /**
   * An increasing request number. The answer echoes it, so that the lease can be measured from when the request was
   * sent.
   */
  readonly number: number;
  readonly lengthMs: number;
  /**
   * How long other sites must wait after the lease expires, so that the resources that depend on the ticket can stop.
   */
  readonly afterMs: number;
  /**
   * An operator has granted the ticket to this site, or the site already holds it. Required for a ticket that was
   * revoked or never granted.
   */
  readonly isEntitled?: true;
  /**
   * The site could not stop the dependent resources, so the lease must not expire. The value is the `number` of the
   * first request with this pin; only a later request can remove it.
   */
  readonly pin?: number;
  /** An operator has confirmed that nothing runs at the site that has pinned the ticket. */
  readonly isForced?: true;
}

/** Releases a ticket, after the site has stopped the dependent resources or has failed to get a majority. */
export interface TicketReturn {
  readonly type: 'return';
  readonly ticket: string;
  readonly site: string;
  readonly term: number;
  readonly number: number;
  /** Reserves the ticket for this site for one lease period. */
  readonly to?: string;
  /** No site may acquire the ticket until an operator grants it again. */
  readonly isRevoked?: true;
}

export interface TicketAnswer {
  readonly type: 'answer';
  readonly ticket: string;
  readonly number: number;
  /** The name of the answering voter. */
  readonly voter: string;
  readonly vote: 'lent' | 'refused' | 'returned';
  /** The highest term that this voter knows. A new lease needs a higher one. */
  readonly term: number;
  /**
   * For `refused`: the current or last holder. `leftMs` is the minimum time before another site can acquire the ticket.
   */
  readonly site?: string;
  readonly leftMs?: number;
  /** For `refused`: the ticket must be granted by an operator. */
  readonly isRevoked?: true;
  /** The voter's lease is pinned: to the requesting site for `lent`, to `site` for `refused`. */
  readonly isPinned?: true;
}

export type TicketMessage = TicketRequest | TicketReturn | TicketAnswer;

const bytesMax = 1024;
/**
 * Upper bound on durations in a message. A lease longer than a day could leave a service without a site for that long.
 */
const timeMax = 25 * 3_600_000;

export const encodeTicketMessage = (message: TicketMessage): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(message));

/** Returns undefined unless the input is a complete, valid message. */
export function decodeTicketMessage(bytes: Uint8Array): TicketMessage | undefined {
  const given = parseFields(bytes, bytesMax);
  if (given === undefined) return undefined;
  const { type, ticket, number, term } = given;
  if (!isName(ticket) || !isCount(number) || !isCount(term)) return undefined;
  const common = { ticket, number, term };
  if (type === 'answer') {
    const { voter, vote, site, leftMs, isRevoked, isPinned } = given;
    if (!isName(voter)) return undefined;
    if (vote !== 'lent' && vote !== 'refused' && vote !== 'returned') return undefined;
    return {
      type,
      ...common,
      voter,
      vote,
      ...(isName(site) ? { site } : {}),
      ...(isTime(leftMs) ? { leftMs } : {}),
      ...(isRevoked === true ? { isRevoked } : {}),
      ...(isPinned === true ? { isPinned } : {}),
    };
  }
  const { site } = given;
  if (!isName(site)) return undefined;
  if (type === 'return') {
    const { to, isRevoked } = given;
    return { type, ...common, site, ...(isName(to) ? { to } : {}), ...(isRevoked === true ? { isRevoked } : {}) };
  }
  const { lengthMs, afterMs, isEntitled, pin, isForced } = given;
  if (type !== 'ask' || !isTime(lengthMs) || !isTime(afterMs)) return undefined;
  return {
    type,
    ...common,
    site,
    lengthMs,
    afterMs,
    ...(isEntitled === true ? { isEntitled } : {}),
    ...(isCount(pin) ? { pin } : {}),
    ...(isForced === true ? { isForced } : {}),
  };
}

const isTime = (value: unknown): value is number => isCount(value) && value <= timeMax;
const isName = (value: unknown): value is string => typeof value === 'string' && value.length > 0 && value.length <= 64;
