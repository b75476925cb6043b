/**
 * `crm_ticket`: the tickets that this site holds. boothd writes tickets through it and parses the result, so the
 * wording, the exit statuses and the empty line before the XML match Pacemaker's.
 *
 * Each call is one atomic change, because a granted ticket must never be visible without its `expires` attribute.
 */
import { ticketValueMax } from '@systole/admission/tickets';
import {
  type Cib,
  emptyCib,
  exportCib,
  isTicketHeld,
  parseBoolean,
  selectXml,
  type TicketDependency,
  type TicketState,
} from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import {
  ticketAttributes,
  type TicketEdit,
  ticketEdits,
  withoutTicket,
  withTicketEdits,
  ticketManager,
} from '@systole/language/edits/tickets';
import type { Arguments } from './call/arguments.ts';
import { changeCib } from './call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { calendarDate } from './call/dates.ts';
import { withCibFile } from './call/offline-cib.ts';
import { type Call, defineProgram } from './call/program.ts';

/** A name must be valid as an XML attribute. `id` is reserved for the ticket's id. */
const attributeName = /^(?!id$)[A-Za-z_][\w.-]{0,63}$/;

const options = {
  ticket: ['value', '-t', '--ticket'],
  info: ['flag', '-l', '--info'],
  details: ['flag', '-L', '--details'],
  raw: ['flag', '-w', '--raw'],
  state: ['flag', '-q', '--query-xml'],
  constraints: ['flag', '-c', '--constraints'],
  get: ['value', '-G', '--get-attr'],
  default: ['value', '-d', '--default'],
  grant: ['flag', '-g', '--grant'],
  revoke: ['flag', '-r', '--revoke'],
  standby: ['flag', '-s', '--standby'],
  activate: ['flag', '-a', '--activate'],
  set: ['value', '-S', '--set-attr', '--set'],
  value: ['value', '-v', '--attr-value'],
  delete: ['value', '-D', '--delete-attr'],
  cleanup: ['flag', '-C', '--cleanup'],
  force: ['flag', '-f', '--force'],
  quiet: ['flag', '-Q', '--quiet'],
  cibFile: ['file', '-x', '--xml-file'],
  obsolete: ['value', '-n', '--set-name', '-i', '--nvpair'],
} as const;

type TicketArguments = Arguments<keyof typeof options>;

const queries = ['info', 'details', 'raw', 'state', 'constraints', 'get', 'cleanup'] as const;

async function run({ args }: Call<keyof typeof options>, live: CommandContext): Promise<CommandOutput> {
  const file = withCibFile(live, args.value('cibFile'));
  if (!file.ok) return failure(exitCodes.invalidConfiguration, file.error);
  const context = file.value;
  const id = args.value('ticket');
  const query = args.last(queries);
  if (query !== undefined && query !== 'cleanup') return answer(context, query, id, args);
  const edits = readEdits(args);
  if (!edits.ok) return failure(exitCodes.usage, edits.error);
  if (query === undefined && edits.value.length === 0) {
    return failure(exitCodes.usage, 'specify a command, such as --grant or --info; see --help');
  }
  if (id === undefined || id === '') return failure(exitCodes.usage, 'specify the ticket with --ticket');
  const risk = args.has('force') ? undefined : riskOf(context, id, query === 'cleanup' ? undefined : edits.value);
  if (risk !== undefined && (query === 'cleanup' || !isManual(context, id)))
    return failure(exitCodes.denied, ...risk, 'To do it anyway, add --force.');
  if (query === 'cleanup') return await forget(context, id, args.has('force'));
  const output = await change(context, id, edits.value);
  return output.code === exitCodes.ok && risk !== undefined
    ? { ...output, errors: [`warning: ${risk[0]}`, ...output.errors] }
    : output;
}

export const crmTicket = defineProgram({
  options,
  ignored: { quiet: 'only the requested values are printed anyway', obsolete: 'Pacemaker ignores them too' },
  run,
});

// ---- queries ----

function answer(
  context: CommandContext,
  query: Exclude<(typeof queries)[number], 'cleanup'>,
  id: string | undefined,
  args: TicketArguments,
): CommandOutput {
  const { configuration, status } = context.cib;
  const isMeant = (one: string): boolean => id === undefined || one === id;
  const asking = configuration.constraints.flatMap((one) =>
    one.kind === 'ticket' && isMeant(one.ticket) ? [one] : [],
  );
  const known = status.tickets.filter((ticket) => isMeant(ticket.id));
  const unknown = failure(exitCodes.noSuch, id === undefined ? 'no tickets exist' : `ticket ${id} does not exist`);
  if (query === 'get') {
    const name = args.value('get') ?? '';
    if (id === undefined) return failure(exitCodes.noSuch, 'specify the ticket with --ticket');
    const value = (known[0] && ticketAttributes(known[0]).get(name)) ?? args.value('default');
    return value === undefined ? failure(exitCodes.noSuch, `ticket ${id} has no attribute ${name}`) : success(value);
  }
  if (query === 'state') return known.length === 0 ? unknown : stateXml(known, id !== undefined);
  if (query === 'constraints') return asking.length === 0 ? unknown : constraintsXml(asking);
  // Tickets that a constraint requires are listed even if they have never been granted.
  const mentioned = new Set(asking.map(({ ticket }) => ticket));
  for (const ticket of known) mentioned.delete(ticket.id);
  const all = [...[...mentioned].map((ticket): TicketState => ({ id: ticket })), ...known];
  if (all.length === 0 && id !== undefined) return unknown;
  return success(...all.map((ticket) => (query === 'raw' ? ticket.id : line(context, ticket, query === 'details'))));
}

function line({ wall, timeZone }: CommandContext, ticket: TicketState, isDetailed: boolean): string {
  const state = isTicketHeld(ticket, Math.floor(wall / 1000)) ? 'granted' : 'revoked';
  const standby = (ticket.isStandby === true ? ' [standby]' : '').padEnd(10);
  const date = (seconds: string): string => `'${calendarDate(Number(seconds), timeZone)}'`;
  const facts = [...ticketAttributes(ticket)].map(
    ([name, value]) => `${name}=${/^(?:last-granted|expires)$/.test(name) ? date(value) : value}`,
  );
  const { lastGranted } = ticket;
  const since = lastGranted === undefined ? '' : `last-granted=${date(lastGranted)}`;
  const rest = !isDetailed ? since : facts.length === 0 ? '' : `(${facts.join(', ')})`;
  return `${ticket.id}\t${state}${standby} ${rest}`.trimEnd();
}

/** Callers skip the first two lines. */
const xmlAnswer = (title: string, cib: Cib, path: string): CommandOutput => {
  const found = selectXml(exportCib(cib), path);
  const elements = found.ok ? found.value : [];
  return success(`${title} XML:`, '', ...elements.flatMap((xml) => xml.trimEnd().split('\n')));
};

const stateXml = (tickets: readonly TicketState[], isOne: boolean): CommandOutput =>
  xmlAnswer('State', { ...emptyCib, status: { nodes: [], tickets } }, isOne ? '//ticket_state' : '//tickets');

const constraintsXml = (constraints: readonly TicketDependency[]): CommandOutput =>
  xmlAnswer('Constraints', { ...emptyCib, configuration: { ...emptyCib.configuration, constraints } }, '//rsc_ticket');

// ---- changes ----

/** The edits in command-line order. `-S` and `-v` form a pair, in either order. */
function readEdits(args: TicketArguments): Result<readonly TicketEdit[], string> {
  const edits: TicketEdit[] = [];
  let open: { name?: string; value?: string } = {};
  for (const { name: option, value: text } of args.inOrder([
    'grant',
    'revoke',
    'standby',
    'activate',
    'delete',
    'set',
    'value',
  ])) {
    const shorthand = Object.hasOwn(ticketEdits, option) ? ticketEdits[option as keyof typeof ticketEdits] : undefined;
    if (shorthand !== undefined) edits.push(shorthand);
    if (text === undefined) continue;
    if (option === 'delete') edits.push({ name: text });
    if (option === 'set') open = { ...open, name: text };
    if (option === 'value') open = { ...open, value: text };
    if (open.name !== undefined && open.value !== undefined) {
      edits.push({ name: open.name, value: open.value });
      open = {};
    }
  }
  if (open.name !== undefined) return fail(`--set-attr ${open.name} requires --attr-value`);
  if (open.value !== undefined) return fail(`--attr-value ${open.value} requires --set-attr`);
  for (const { name, value = '' } of edits) {
    if (!attributeName.test(name)) return fail(`"${name}" is not a valid attribute name`);
    const isYesOrNo = name === 'granted' || name === 'standby';
    if (isYesOrNo && value !== '' && parseBoolean(value) === undefined)
      return fail(`${name} must be true or false, not "${value}"`);
    if (Buffer.byteLength(value) > ticketValueMax)
      return fail(`the value of ${name} is longer than ${ticketValueMax} bytes`);
  }
  return ok(edits);
}

/** What can go wrong if the edits, or without them a cleanup, change whether this site holds the ticket. */
function riskOf(
  { cib, wall }: CommandContext,
  id: string,
  edits: readonly TicketEdit[] | undefined,
): readonly [string, ...string[]] | undefined {
  if (edits?.some(({ name }) => name === 'granted') === false) return undefined;
  const at = Math.floor(wall / 1000);
  const isHeldIn = ({ status }: Cib): boolean => status.tickets.some((one) => one.id === id && isTicketHeld(one, at));
  const wasHeld = isHeldIn(cib);
  if (wasHeld === (edits !== undefined && isHeldIn(withTicketEdits(cib, id, edits, at)))) return undefined;
  return wasHeld
    ? [
        `revoking ${id} stops, demotes or fences the resources that depend on it, according to their loss-policy.`,
        `To list them: crm_ticket --ticket ${id} --constraints. To stop them gracefully first: crm_ticket --ticket ${id} --standby.`,
      ]
    : [
        `cannot verify that no other site holds ${id}. If one does, the services that depend on the ticket will run at both sites.`,
      ];
}

/** boothd grants this ticket without `--force` when it starts, and uses atomic updates only if that is denied. */
const boothProbe = 'any-ticket-name';

const isManual = ({ cib, status }: CommandContext, id: string): boolean =>
  id !== boothProbe &&
  ticketManager(cib.status.tickets.find((one) => one.id === id) ?? { id }, status().site !== undefined) === 'operator';

function change(context: CommandContext, id: string, edits: readonly TicketEdit[]): Promise<CommandOutput> {
  const at = Math.floor(context.wall / 1000);
  const what = edits.map(({ name, value }) => (value === undefined ? `without ${name}` : `${name}=${value}`)).join(' ');
  return changeCib(context, { command: `ticket ${id}: ${what}` }, (cib) => withTicketEdits(cib, id, edits, at));
}

async function forget(context: CommandContext, id: string, isForced: boolean): Promise<CommandOutput> {
  const isMentioned = context.cib.configuration.constraints.some((one) => one.kind === 'ticket' && one.ticket === id);
  const isKnown = context.cib.status.tickets.some((ticket) => ticket.id === id);
  if (!isKnown) return isMentioned || isForced ? success() : failure(exitCodes.noSuch, `ticket ${id} does not exist`);
  const output = await changeCib(context, { command: `ticket ${id} cleaned up` }, (cib) => withoutTicket(cib, id));
  return output.code === exitCodes.ok ? success(`Cleaned up ${id}`) : output;
}
