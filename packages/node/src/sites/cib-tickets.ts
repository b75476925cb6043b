/**
 * Reads and writes the state of leased tickets, which the CIB stores as ticket attributes next to those that booth
 * uses.
 */
import {
  type Cib,
  clusterOption,
  type Configuration,
  isBoothTicket,
  isPinnedTicket,
  siteTicketNames as names,
  ticketGuardName,
  type TicketState,
} from '@systole/cib';
import { type ClusterState, readConstraints, ticketUses } from '@systole/pe';
import type { SiteTicket, TicketChange, TicketLease, TicketCommand } from '@systole/quorum';

/** The length of a ticket lease, and how long another site waits after it expires. */
export function ticketTimes(cib: Cib): { readonly lengthMs: number; readonly afterMs: number } {
  return {
    lengthMs: clusterOption(cib.configuration, 'ticket-lease'),
    afterMs: clusterOption(cib.configuration, 'ticket-acquire-after'),
  };
}

/**
 * All of the site's tickets except those managed by booth. `clusterState` is expensive and is called only when needed
 * to determine whether a ticket is in use.
 */
export function siteTickets(cib: Cib, isBusy: boolean, clusterState: () => ClusterState): readonly SiteTicket[] {
  const automatic = new Set(clusterOption(cib.configuration, 'ticket-auto').split(/[\s,]+/));
  const mentioned = ticketsIn(cib.configuration);
  const known = new Map(cib.status.tickets.map((ticket) => [ticket.id, ticket]));
  for (const id of mentioned) if (!known.has(id)) known.set(id, { id });
  return [...known.values()]
    .filter((ticket) => !isBoothTicket(ticket))
    .map((ticket) => {
      const { id, isGranted = false, isStandby = false, other = {} } = ticket;
      const term = Number(other[names.term]);
      const expires = Number(other[names.expires] ?? 0) * 1000;
      const order = orderIn(other[names.order]);
      const lease = leaseIn(id, other[names.lease], other[names.leasePin]);
      const isPinned = isPinnedTicket(ticket);
      // Only a site that has held the ticket can be running resources that depend on it.
      const state = term > 0 ? clusterState() : undefined;
      const use = state && ticketUses(state, readConstraints(state)).find((each) => each.ticket === id);
      // While nodes are unclean, the resources that required the pin may still be running on them.
      const isUnknown = isBusy || state?.nodes.some(({ isUnclean }) => isUnclean) === true;
      const isUnguarded = use !== undefined && other[ticketGuardName] === 'off';
      return {
        id,
        isGranted,
        isStandby,
        ...(Number.isSafeInteger(term) && term > 0 ? { term } : {}),
        ...(expires > 0 ? { expiresAt: expires } : {}),
        ...(order === undefined ? {} : { order }),
        ...(lease === undefined ? {} : { lease }),
        isInUse: isBusy || use?.isActive === true,
        needsPin: use?.obstacle !== undefined || isUnguarded || (isPinned && isUnknown),
        isPinned,
        isAutomatic: automatic.has(id),
      };
    });
}

const ticketsIn = ({ constraints }: Configuration): ReadonlySet<string> =>
  new Set(constraints.flatMap((one) => (one.kind === 'ticket' ? [one.ticket] : [])));

function orderIn(text: string | undefined): TicketCommand | undefined {
  const [type, to] = (text ?? '').split(' ');
  if (type === 'seize') return { type: 'grant', isForced: true };
  if (type === 'grant' || type === 'revoke') return { type };
  return type === 'move' && to !== undefined ? { type, to } : undefined;
}

function leaseIn(ticket: string, text: string | undefined, pinText = ''): TicketLease | undefined {
  const match = /^(lent|open|closed) (\S+) (\d+) (\d+) (\d+)(?: to (\S+))?$/.exec(text ?? '');
  if (match === null) return undefined;
  const [, state, site = '', term, lengthMs, afterMs, to] = match;
  // An earlier release rewrites the lease but leaves the pin unchanged, so the pin counts only for its own term.
  const [pinTerm, pin] = state === 'lent' ? pinText.split(' ') : [];
  return {
    ticket,
    site,
    term: Number(term),
    lengthMs: Number(lengthMs),
    afterMs: Number(afterMs),
    state: state as TicketLease['state'],
    ...(to === undefined ? {} : { to }),
    ...(pinTerm === term ? { pin: Number(pin) } : {}),
  };
}

const leaseText = ({ state, site, term, lengthMs, afterMs, to }: TicketLease): string =>
  `${state} ${site} ${term} ${lengthMs} ${afterMs}${to === undefined ? '' : ` to ${to}`}`;

/** Applies a change to a ticket. `at` is the current time in seconds since the Unix epoch. */
export function withTicketChange(
  tickets: readonly TicketState[],
  id: string,
  change: TicketChange,
  at: number,
): readonly TicketState[] {
  const before = tickets.find((ticket) => ticket.id === id) ?? { id };
  const other = new Map(Object.entries(before.other ?? {}));
  const set = (name: string, value: string | null | undefined): void => {
    if (value === null) other.delete(name);
    else if (value !== undefined) other.set(name, value);
  };
  const { expiresAt, term, lease, isGranted, isStandby, isPinned } = change;
  set(names.term, term === undefined ? undefined : String(term));
  set(names.expires, typeof expiresAt === 'number' ? String(Math.floor(expiresAt / 1000)) : expiresAt);
  set(names.lease, lease === undefined ? undefined : leaseText(lease));
  if (lease !== undefined) set(names.leasePin, lease.pin === undefined ? null : `${lease.term} ${lease.pin}`);
  if (isPinned !== undefined) set(names.pinned, isPinned ? 'true' : null);
  set(names.order, change.order);
  set(names.note, change.note);
  const after: TicketState = {
    ...before,
    ...(isGranted === undefined ? {} : { isGranted }),
    ...(isStandby === undefined ? {} : { isStandby }),
    ...(isGranted === true ? { lastGranted: String(at) } : {}),
    other: Object.fromEntries(other),
  };
  return tickets.some((ticket) => ticket.id === id)
    ? tickets.map((ticket) => (ticket.id === id ? after : ticket))
    : [...tickets, after];
}
