/**
 * `systole site ticket`: shows and changes the tickets of this site.
 *
 * If other sites are configured, the command records a request on the ticket, and the DC executes it with their votes.
 * If a ticket is managed manually, the sites do not communicate, and the operator must ensure that only one site holds
 * it. A ticket change is as durable as a configuration change, but does not appear in the configuration history.
 */
import {
  type Cib,
  diff,
  isPinnedTicket,
  isTicketHeld,
  siteTicketNames,
  ticketExpiry,
  ticketGuardName,
  type TicketState,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { table } from '../render/table.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import { liveCib } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';
import { until } from '../shell/until.ts';
import { exitStatus } from '../shell/failure.ts';
import { statusNow, waitIfAsked } from '../shell/wait.ts';
import { warnOfTickets } from '../shell/ticket-warnings.ts';
import { present } from '../host/time-zone.ts';
import {
  type TicketEdit,
  ticketEdits,
  type TicketManager,
  ticketManager,
  withoutTicket,
  withTicketEdits,
} from '@systole/language/edits/tickets';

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
  /** The authority that grants and revokes the ticket. */
  readonly manager: TicketManager;
  /** IDs of the constraints that depend on the ticket. */
  readonly constraints: readonly string[];
}

/** Returns the tickets that have a recorded state or that a constraint refers to. */
function ticketsOf({ configuration, status }: Cib, hasSites: boolean): readonly Ticket[] {
  const wanted = configuration.constraints.flatMap((one) => (one.kind === 'ticket' ? [one] : []));
  const ids = new Set([...status.tickets.map(({ id }) => id), ...wanted.map(({ ticket }) => ticket)]);
  return [...ids].toSorted().map((id) => {
    const state = status.tickets.find((ticket) => ticket.id === id) ?? { id };
    const constraints = wanted.filter(({ ticket }) => ticket === id).map((one) => one.id);
    return { ...state, manager: ticketManager(state, hasSites), constraints };
  });
}

function stateOf(ticket: TicketState): string {
  if (ticket.isGranted !== true) return 'not granted';
  if (!isTicketHeld(ticket, Math.floor(Date.now() / 1000))) return 'lost: lease expired';
  return ticket.isStandby === true ? 'granted, in standby' : 'granted';
}

function managerOf(ticket: Ticket, self: string | undefined): string {
  if (ticket.manager === 'operator') return 'managed manually';
  const expiry = ticket.isGranted === true ? ticketExpiry(ticket) : undefined;
  const isGuarded = ticket.other?.[ticketGuardName] !== 'off';
  const until = expiry === undefined ? '' : `, expires ${formatTime(expiry * 1000)} unless renewed`;
  if (ticket.manager === 'sites') {
    const order = ticket.other?.[siteTicketNames.order];
    const note = ticket.other?.[siteTicketNames.note];
    const progress = order === undefined ? (note === undefined ? '' : `; ${note}`) : `; in progress: ${order}`;
    const pin = isPinnedTicket(ticket) ? '; pinned to this site' : '';
    // This site's own vote tells which other site it last granted the ticket to.
    const [state, site] = ticket.other?.[siteTicketNames.lease]?.split(' ') ?? [];
    const holder = state === 'lent' && ticket.isGranted !== true && site !== self ? `; last granted to ${site}` : '';
    return `leased among the sites${until}${pin}${holder}${progress}`;
  }
  return `managed by booth${isGuarded ? until : ', not guarded'}`;
}

export async function showTickets(context: Context, [id]: readonly string[]): Promise<void> {
  const site = await siteOf(context);
  const all = ticketsOf(await context.client.cib(), site !== undefined);
  const shown = id === undefined ? all : all.filter((ticket) => ticket.id === id);
  if (id !== undefined && shown.length === 0) throw unknown(id, all);
  const rows = shown.map((ticket) => [
    ticket.id,
    stateOf(ticket),
    ticket.lastGranted === undefined ? '' : `since ${formatTime(Number(ticket.lastGranted) * 1000)}`,
    ticket.constraints.length === 0 ? 'not used by any constraint' : `for ${ticket.constraints.join(', ')}`,
    managerOf(ticket, site?.name),
  ]);
  context.answer(shown, () => (rows.length === 0 ? 'there are no tickets' : table(rows)));
}

function unknown(id: string, all: readonly Ticket[]): SystoleError {
  const ids = all.map((ticket) => ticket.id);
  return new SystoleError('notFound', `no rsc_ticket constraint refers to ticket "${id}"${didYouMean(id, ids)}`);
}

/** The multi-site status; undefined if no other sites are configured or the command is not using a daemon. */
const siteOf = async (context: Context) => (await statusNow(context))?.site;

const questions: Partial<Readonly<Record<TicketAction, string>>> = {
  grant:
    'If another site also holds this ticket, its resources will run twice. Are you sure that no other site holds it?',
  seize:
    'If its resources are still running at the site that pinned it, they will run twice. Are you sure that they are stopped there?',
  revoke: 'Dependent resources will be stopped, demoted or fenced according to their loss-policy. Continue?',
  'guard off': 'If boothd dies at this site, the resources will keep running while another site starts them. Continue?',
};

/** The booth equivalents of actions that would make the sites disagree if they were applied only here. */
const boothsCommands: Partial<Readonly<Record<TicketAction, string>>> = {
  grant: 'booth grant TICKET',
  revoke: 'booth revoke TICKET',
  delete: 'booth revoke TICKET, then remove it from booth.conf',
};

export async function changeTicket(context: Context, action: TicketAction, id: string): Promise<number> {
  const before = await liveCib(context);
  const site = await siteOf(context);
  const known = ticketsOf(before, site !== undefined);
  const ticket = known.find((one) => one.id === id);
  if (ticket === undefined) throw unknown(id, known);
  const byBooth = ticket.manager === 'booth' && !context.options.isForced ? boothsCommands[action] : undefined;
  if (byBooth !== undefined) {
    const text = `${id} is managed by booth; run ${byBooth.replace('TICKET', id)}. Use --force to change it at this site only`;
    throw new SystoleError('refused', text);
  }
  if (action === 'seize' && ticket.manager !== 'sites')
    throw new SystoleError(
      'refused',
      `${id} is not leased among sites, so it cannot be pinned; use: systole site ticket grant ${id}`,
    );
  const isOrder = ticket.manager === 'sites' && /^(?:grant|seize|revoke|move )/.test(action);
  if (action.startsWith('move ')) {
    const to = action.slice('move '.length);
    if (site === undefined)
      throw new SystoleError(
        'refused',
        `no other sites are configured; revoke ${id} here, then grant it at the other site`,
      );
    const names = site.voters.map(({ name }) => name);
    if (!names.includes(to)) throw new SystoleError('notFound', `unknown site "${to}"${didYouMean(to, names)}`);
  }
  const after =
    action === 'delete'
      ? withoutTicket(before, id)
      : withTicketEdits(before, id, editsOf(action, isOrder), Math.floor(Date.now() / 1000));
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
  // A leased grant needs no confirmation: the other sites vote on it.
  const question = isOrder && action === 'grant' ? undefined : questions[action];
  if (question !== undefined && !(await context.confirm(`${action} ${id}: ${question}`))) return exitStatus.failed;
  await context.client.change(change, { command: `site ticket ${action} ${id}` });
  if (isOrder) await untilCarriedOut(context, id, action === 'grant' || action === 'seize');
  if (context.copy === undefined) await warnOfTickets(context, before);
  await waitIfAsked(context);
  return exitStatus.done;
}

/**
 * How long to wait for a ticket request. An unused ticket moves within a second, but stopping resources takes longer.
 */
const requestTimeoutMs = 60_000;

/**
 * Waits until the DC has executed the pending request. @throws SystoleError with the reason if the grant was denied.
 */
async function untilCarriedOut(context: Context, id: string, isGrant: boolean): Promise<void> {
  const what = `the request, which is still pending. Check its progress with: systole site ticket show ${id}`;
  const done = await until<TicketState>({ what, timeoutMs: requestTimeoutMs }, async () => {
    const ticket = (await context.client.cib()).status.tickets.find((one) => one.id === id) ?? { id };
    return ticket.other?.[siteTicketNames.order] === undefined && ticket;
  });
  if (isGrant && done !== undefined && done.isGranted !== true)
    throw new SystoleError('refused', `${id} was ${done.other?.[siteTicketNames.note] ?? 'not granted'}`);
  if (done === undefined)
    context.remark(`the request for ${id} is still in progress; check it with: systole site ticket show ${id}`);
}

function editsOf(action: Exclude<TicketAction, 'delete'>, isOrder: boolean): readonly TicketEdit[] {
  if (isOrder) return [{ name: siteTicketNames.note }, { name: siteTicketNames.order, value: action }];
  if (action === 'guard on') return [{ name: ticketGuardName }];
  if (action === 'guard off') return [{ name: ticketGuardName, value: 'off' }];
  // An operator's grant is permanent, even if a ticket manager had set an expiry.
  if (action === 'grant') return [{ name: siteTicketNames.expires }, ticketEdits.grant];
  return [ticketEdits[action as keyof typeof ticketEdits]]; // move and seize are always requests to the DC
}
