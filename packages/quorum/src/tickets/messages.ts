/**
 * What sites and arbiters say to each other about tickets. JSON inside sealed datagrams; the decoder takes anything.
 *
 * A *loan* is what a voter has agreed to: this ticket is with that site, for a time that each `ask` begins anew. Its `term`
 * grows with each loan, so that nothing that was said about an earlier one counts any more.
 */

/** A site wants a ticket, or wants to keep it. */
export interface TicketAsk {
  readonly type: 'ask';
  readonly ticket: string;
  readonly site: string;
  readonly term: number;
  /** Of this site's DC, growing; the answer repeats it, so that the time counts from when this was sent. */
  readonly number: number;
  readonly lengthMs: number;
  /** So long after the end of its time another site must wait: what needs the ticket is being stopped then. */
  readonly afterMs: number;
  /** An operator has given the ticket to this site, or it has it. Without this, one that was never granted, or revoked, is not lent. */
  readonly isEntitled?: true;
  /**
   * The site could not stop what needs the ticket, so the loan must not expire. The value is the `number` of the first ask that
   * had this pin: only a later ask removes it. Voters of earlier releases ignore it.
   */
  readonly pin?: number;
  /** An operator has confirmed that nothing runs at the site that has pinned the ticket. */
  readonly isForced?: true;
}

/** A site has stopped what needs the ticket, and gives it back, or did not get it from enough voters. */
export interface TicketReturn {
  readonly type: 'return';
  readonly ticket: string;
  readonly site: string;
  readonly term: number;
  readonly number: number;
  /** For this site alone, for the length of a loan. */
  readonly to?: string;
  /** Nobody is to take it before an operator grants it again. */
  readonly isRevoked?: true;
}

export interface TicketAnswer {
  readonly type: 'answer';
  readonly ticket: string;
  readonly number: number;
  /** Who answers. */
  readonly voter: string;
  readonly vote: 'lent' | 'refused' | 'returned';
  /** The highest that this voter knows: a new loan needs a higher one. */
  readonly term: number;
  /** With `refused`: who has it, or had it last, and for how long at least nobody else gets it. */
  readonly site?: string;
  readonly leftMs?: number;
  /** With `refused`: only an operator gives it to a site. */
  readonly isRevoked?: true;
  /** The voter's loan is pinned: to the asking site with `lent`, to `site` with `refused`. */
  readonly isPinned?: true;
}

export type TicketMessage = TicketAsk | TicketReturn | TicketAnswer;

const bytesMax = 1024;
/** Longer loans than a day would leave a service without a site for as long. */
const timeMax = 25 * 3_600_000;

export const encodeTicketMessage = (message: TicketMessage): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(message));

/** Undefined for anything that is not a whole message. */
export function decodeTicketMessage(bytes: Uint8Array): TicketMessage | undefined {
  const given = parsed(bytes);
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

type Fields = Readonly<
  Partial<
    Record<
      | 'type'
      | 'ticket'
      | 'site'
      | 'term'
      | 'number'
      | 'lengthMs'
      | 'afterMs'
      | 'isEntitled'
      | 'pin'
      | 'isPinned'
      | 'isForced'
      | 'to'
      | 'isRevoked'
      | 'vote'
      | 'voter'
      | 'leftMs',
      unknown
    >
  >
>;

function parsed(bytes: Uint8Array): Fields | undefined {
  if (bytes.byteLength > bytesMax) return undefined;
  try {
    const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined; // not UTF-8, or not JSON: the host counts it as malformed
  }
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
const isTime = (value: unknown): value is number => isCount(value) && value <= timeMax;
const isName = (value: unknown): value is string => typeof value === 'string' && value.length > 0 && value.length <= 64;
