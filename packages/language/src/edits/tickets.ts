/** Changes of a ticket's state, which is a set of attributes in the status section. */
import {
  type Cib,
  isBoothTicket,
  isTicketHeld,
  parseBoolean,
  type TicketState,
  withoutTicketExpiry,
} from '@systole/cib';
import { defined } from '@systole/kernel';

/** Sets an attribute of a ticket, or deletes it if `value` is absent. */
export interface TicketEdit {
  readonly name: string;
  readonly value?: string;
}

export const ticketEdits = {
  grant: { name: 'granted', value: 'true' },
  revoke: { name: 'granted', value: 'false' },
  standby: { name: 'standby', value: 'true' },
  activate: { name: 'standby', value: 'false' },
} as const;

/** Who decides which site holds a ticket: booth, a vote of the sites, or only the operator. */
export type TicketManager = 'booth' | 'sites' | 'operator';

export const ticketManager = (state: TicketState, hasSites: boolean): TicketManager =>
  isBoothTicket(state) ? 'booth' : hasSites ? 'sites' : 'operator';

export const ticketAttributes = ({
  isGranted,
  isStandby,
  lastGranted,
  other,
}: TicketState): ReadonlyMap<string, string> =>
  new Map([
    ...(isGranted === undefined ? [] : [['granted', String(isGranted)] as const]),
    ...(isStandby === undefined ? [] : [['standby', String(isStandby)] as const]),
    ...(lastGranted === undefined ? [] : [['last-granted', lastGranted] as const]),
    ...Object.entries(other ?? {}),
  ]);

/** Edits a ticket, and creates it if an attribute is set. `at` is the current time, in seconds since the Unix epoch. */
export function withTicketEdits(cib: Cib, id: string, edits: readonly TicketEdit[], at: number): Cib {
  const { tickets } = cib.status;
  const before = tickets.find((ticket) => ticket.id === id);
  const after = edited(before, id, edits, at);
  if (before === undefined && Object.keys(after).length === 1) return cib;
  return withTickets(
    cib,
    before === undefined ? [...tickets, after] : tickets.map((one) => (one === before ? after : one)),
  );
}

export const withoutTicket = (cib: Cib, id: string): Cib =>
  withTickets(
    cib,
    cib.status.tickets.filter((ticket) => ticket.id !== id),
  );

const withTickets = (cib: Cib, tickets: readonly TicketState[]): Cib => ({
  ...cib,
  status: { ...cib.status, tickets },
});

function edited(before: TicketState | undefined, id: string, edits: readonly TicketEdit[], at: number): TicketState {
  const isNew = before === undefined || !isTicketHeld(before, at);
  const isGrant = isNew && edits.some(({ name, value = '' }) => name === 'granted' && parseBoolean(value) === true);
  const values = new Map(before === undefined ? [] : ticketAttributes(isGrant ? withoutTicketExpiry(before) : before));
  for (const { name, value } of edits) {
    if (value === undefined) values.delete(name);
    else values.set(name, value);
  }
  const isGranted = parseBoolean(values.get('granted') ?? '');
  const isStandby = parseBoolean(values.get('standby') ?? '');
  if (isGranted === true && isGrant) values.set('last-granted', String(at));
  const lastGranted = values.get('last-granted');
  for (const name of ['granted', 'standby', 'last-granted']) values.delete(name);
  return {
    id,
    ...defined({ isGranted, isStandby, lastGranted }),
    ...(values.size === 0 ? {} : { other: Object.fromEntries(values) }),
  };
}
