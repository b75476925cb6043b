/**
 * `site ticket`: which tickets this site holds, and who manages them. Where this cluster knows other sites, an order is written
 * beside the ticket, and the DC carries it out with their votes. Where nobody manages a ticket, sites do not know of each other, so the
 * operator who grants a ticket makes sure that no other site has it. The change is as durable as one of the configuration, but
 * not in its history.
 */
import {
  type Cib,
  diff,
  isBoothTicket,
  isPinnedTicket,
  isTicketHeld,
  siteTicketNames,
  ticketExpiry,
  ticketGuardName,
  type TicketState,
  withoutTicketExpiry,
} from '@systole/cib';
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/suggest';
import { table } from '../../render/table.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { interruptible } from '../../shell/interrupt.ts';
import { statusNow, waitIfAsked } from '../../shell/wait.ts';
import { warnOfTickets } from '../../shell/ticket-warnings.ts';
import { present } from '../../shell/time-zone.ts';

export type TicketAction =
  | 'grant'
  | 'seize'
  | 'revoke'
  | 'standby'
  | 'activate'
  | 'delete'
  | 'guard on'
  | 'guard off'
  | `move ${string}`;

interface Ticket extends TicketState {
  /** Who grants and revokes it. */
  readonly manager: 'booth' | 'sites' | 'operator';
  /** Constraints that ask for it. */
  readonly constraints: readonly string[];
}

/** Tickets that were granted or revoked here, and those that a constraint asks for. */
function ticketsOf({ configuration, status }: Cib, hasSites: boolean): readonly Ticket[] {
  const wanted = configuration.constraints.flatMap((one) => (one.kind === 'ticket' ? [one] : []));
  const ids = new Set([...status.tickets.map(({ id }) => id), ...wanted.map(({ ticket }) => ticket)]);
  return [...ids].toSorted().map((id) => {
    const state = status.tickets.find((ticket) => ticket.id === id) ?? { id };
    const constraints = wanted.filter(({ ticket }) => ticket === id).map((one) => one.id);
    return { ...state, manager: isBoothTicket(state) ? 'booth' : hasSites ? 'sites' : 'operator', constraints };
  });
}

function stateOf(ticket: TicketState): string {
  if (ticket.isGranted !== true) return 'not granted';
  if (!isTicketHeld(ticket, Math.floor(Date.now() / 1000))) return 'lost: not renewed in time';
  return ticket.isStandby === true ? 'granted, in standby' : 'granted';
}

function managerOf(ticket: Ticket): string {
  if (ticket.manager === 'operator') return 'managed by hand';
  const expiry = ticket.isGranted === true ? ticketExpiry(ticket) : undefined;
  const isGuarded = ticket.other?.[ticketGuardName] !== 'off';
  const until = expiry === undefined ? '' : `, until ${formatTime(expiry * 1000)} unless it is renewed`;
  if (ticket.manager === 'sites') {
    const order = ticket.other?.[siteTicketNames.order];
    const note = ticket.other?.[siteTicketNames.note];
    const news = order === undefined ? (note === undefined ? '' : `; ${note}`) : `; under way: ${order}`;
    const pin = isPinnedTicket(ticket) ? '; pinned to this site' : '';
    return `lent by the sites${until}${pin}${news}`;
  }
  return `managed by booth${isGuarded ? until : ', not guarded'}`;
}

export async function showTickets(context: Context, [id]: readonly string[]): Promise<void> {
  const all = ticketsOf(await context.client.cib(), (await siteOf(context)) !== undefined);
  const shown = id === undefined ? all : all.filter((ticket) => ticket.id === id);
  if (id !== undefined && shown.length === 0) throw unknown(id, all);
  const rows = shown.map((ticket) => [
    ticket.id,
    stateOf(ticket),
    ticket.lastGranted === undefined ? '' : `since ${formatTime(Number(ticket.lastGranted) * 1000)}`,
    ticket.constraints.length === 0 ? 'nothing asks for it' : `for ${ticket.constraints.join(', ')}`,
    managerOf(ticket),
  ]);
  context.answer(shown, () => (rows.length === 0 ? 'there are no tickets' : table(rows)));
}

const unknown = (id: string, all: readonly Ticket[]): SystoleError =>
  new SystoleError(
    'notFound',
    `no constraint asks for a ticket "${id}" (configure rsc_ticket)${didYouMean(
      id,
      all.map((ticket) => ticket.id),
    )}`,
  );

/** This cluster as one of several sites; undefined where its nodes' files name no others, or no daemon is asked. */
const siteOf = async (context: Context) => (await statusNow(context))?.site;

const questions: Partial<Readonly<Record<TicketAction, string>>> = {
  grant: 'If another site holds it too, its services run twice. Does no other site hold it?',
  seize:
    'If its resources still run at the site that has pinned it, they will run twice. Are they certainly stopped there?',
  revoke: 'What needs it is stopped, demoted or fenced, as its loss-policy says. Go on?',
  'guard off': 'If boothd dies here, its services go on while another site starts them. Go on?',
};

/** What would only part the sites in what they know of a ticket. */
const boothsCommands: Partial<Readonly<Record<TicketAction, string>>> = {
  grant: 'booth grant TICKET',
  revoke: 'booth revoke TICKET',
  delete: 'booth revoke TICKET, and take it out of booth.conf',
};

export async function changeTicket(context: Context, action: TicketAction, id: string): Promise<number> {
  const before = await liveCib(context);
  const site = await siteOf(context);
  const known = ticketsOf(before, site !== undefined);
  const ticket = known.find((one) => one.id === id);
  if (ticket === undefined) throw unknown(id, known);
  const byBooth = ticket.manager === 'booth' && !context.options.isForced ? boothsCommands[action] : undefined;
  if (byBooth !== undefined) {
    const text = `${id} is managed by booth: ${byBooth.replace('TICKET', id)}. --force changes it here, without the other sites`;
    throw new SystoleError('refused', text);
  }
  if (action === 'seize' && ticket.manager !== 'sites')
    throw new SystoleError(
      'refused',
      `${id} is not leased among sites, so nobody can have pinned it: systole site ticket grant ${id}`,
    );
  const isOrder = ticket.manager === 'sites' && /^(?:grant|seize|revoke|move )/.test(action);
  if (action.startsWith('move ')) {
    const to = action.slice('move '.length);
    if (site === undefined)
      throw new SystoleError('refused', `this cluster knows no other sites: revoke ${id} here, then grant it there`);
    const names = site.voters.map(({ name }) => name);
    if (!names.includes(to)) throw new SystoleError('notFound', `no site is called "${to}"${didYouMean(to, names)}`);
  }
  const tickets = changed(before.status.tickets, action, id, isOrder);
  const after: Cib = { ...before, status: { ...before.status, tickets } };
  const change = diff(before, after);
  if (change.edits.length === 0) {
    context.remark('nothing to change');
    return exitStatus.done;
  }
  if (context.options.isDryRun) {
    const { renderPlan } = await import('@systole/diagnostics/decision/plan');
    context.out(renderPlan(before, after, present()));
    return exitStatus.done;
  }
  // The other sites are asked, and not the operator.
  const question = isOrder && action === 'grant' ? undefined : questions[action];
  if (question !== undefined && !(await context.confirm(`${action} ${id}: ${question}`))) return exitStatus.failed;
  await context.client.change(change, { command: `site ticket ${action} ${id}` });
  if (isOrder) await untilCarriedOut(context, id);
  if (context.copy === undefined) await warnOfTickets(context, before);
  await waitIfAsked(context);
  return exitStatus.done;
}

/** A ticket that is free moves within a second; what must stop first takes its time. */
const orderPatienceMs = 60_000;
const lookMs = 300;

/** @throws SystoleError with why it came to nothing. */
async function untilCarriedOut(context: Context, id: string): Promise<void> {
  const end = Date.now() + orderPatienceMs;
  const watch = async (): Promise<string | undefined> => {
    for (;;) {
      const { other = {} } = (await context.client.cib()).status.tickets.find((ticket) => ticket.id === id) ?? {};
      if (other[siteTicketNames.order] === undefined) return other[siteTicketNames.note];
      if (Date.now() > end) return undefined;
      await sleep(lookMs);
    }
  };
  const note = await interruptible(
    watch(),
    `interrupted: the order stays; how far it is: systole site ticket show ${id}`,
  );
  if (note?.startsWith('not granted') === true) throw new SystoleError('refused', `${id} was ${note}`);
  if (Date.now() > end) context.remark(`${id} is still being dealt with: systole site ticket show ${id}`);
}

function changed(
  tickets: readonly TicketState[],
  action: TicketAction,
  id: string,
  isOrder: boolean,
): readonly TicketState[] {
  if (action === 'delete') return tickets.filter((ticket) => ticket.id !== id);
  const before = tickets.find((ticket) => ticket.id === id) ?? { id };
  const after = isOrder ? ordered(before, action) : afterAction(before, action);
  return tickets.includes(before) ? tickets.map((ticket) => (ticket === before ? after : ticket)) : [...tickets, after];
}

function ordered(before: TicketState, action: TicketAction): TicketState {
  const { [siteTicketNames.note]: _note, ...other } = before.other ?? {};
  return { ...before, other: { ...other, [siteTicketNames.order]: action } };
}

function afterAction(before: TicketState, action: Exclude<TicketAction, 'delete'>): TicketState {
  switch (action) {
    case 'grant': {
      const lastGranted = String(Math.floor(Date.now() / 1000));
      return { ...withoutTicketExpiry(before), isGranted: true, lastGranted };
    }
    case 'revoke':
      return { ...before, isGranted: false };
    case 'standby':
    case 'activate':
      return { ...before, isStandby: action === 'standby' };
    case 'guard off':
      return { ...before, other: { ...before.other, [ticketGuardName]: 'off' } };
    case 'guard on': {
      const { [ticketGuardName]: _guard, ...other } = before.other ?? {};
      return { ...before, other };
    }
    default:
      return before; // moving and seizing are orders
  }
}
