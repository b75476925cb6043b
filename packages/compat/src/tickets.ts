/**
 * `crm_ticket`: which tickets this site holds, for booth, crmsh, pcs and people. boothd writes through it and reads back
 * what it wrote, so words, exit statuses and the empty line before the XML are those of Pacemaker.
 *
 * All that one call says is one change: a ticket that is granted without its `expires` must never be seen.
 */
import {
  type Cib,
  emptyCib,
  exportCib,
  isTicketHeld,
  parseBoolean,
  selectXml,
  type TicketDependency,
  type TicketState,
  withoutTicketExpiry,
} from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import type { Arguments } from './call/arguments.ts';
import { changeCib } from './call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { calendarDate } from './call/dates.ts';
import { withCibFile } from './call/offline-cib.ts';
import { type Call, defineProgram } from './call/program.ts';

/** Each is copied to every member at each renewal of any of them. */
export const ticketsMax = 64;
export const ticketAttributesMax = 32;
export const ticketValueMax = 1024;

/** XML's: what is written here is read as an attribute. `id` is the ticket's own. */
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

function run({ args }: Call<keyof typeof options>, live: CommandContext): CommandOutput | Promise<CommandOutput> {
  const file = withCibFile(live, args.value('cibFile'));
  if (!file.ok) return failure(exitCodes.invalidConfiguration, file.error);
  const context = file.value;
  const id = args.value('ticket');
  const query = args.last(queries);
  if (query !== undefined && query !== 'cleanup') return answer(context, query, id, args);
  const edits = readEdits(args);
  if (!edits.ok) return failure(exitCodes.usage, edits.error);
  if (query === undefined && edits.value.length === 0) {
    return failure(exitCodes.usage, 'what is to be done? --help lists what there is');
  }
  if (id === undefined || id === '') return failure(exitCodes.usage, 'which ticket? use --ticket');
  const before = context.cib.status.tickets.find((ticket) => ticket.id === id);
  if (!args.has('force')) {
    const at = Math.floor(context.wall / 1000);
    const after = query === 'cleanup' ? undefined : edited(before, id, edits.value, at);
    const refused = whyNot(before, after, at);
    if (refused !== undefined) return failure(exitCodes.denied, ...refused(id));
  }
  if (query === 'cleanup') return forget(context, id);
  return change(context, id, edits.value);
}

export const crmTicket = defineProgram({
  options,
  ignored: { quiet: 'only the requested values are printed anyway', obsolete: 'Pacemaker ignores them too' },
  run,
});

// ---- what is asked ------------------------------------------------------------------------------------------------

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
  const unknown = failure(exitCodes.noSuch, id === undefined ? 'there are no tickets' : `there is no ticket ${id}`);
  if (query === 'get') {
    const name = args.value('get') ?? '';
    if (id === undefined) return failure(exitCodes.usage, 'which ticket? use --ticket');
    const value = attributeOf(known[0], name) ?? args.value('default');
    return value === undefined ? failure(exitCodes.noSuch, `the ticket ${id} has no ${name}`) : success(value);
  }
  if (query === 'state') return known.length === 0 ? unknown : stateXml(known, id !== undefined);
  if (query === 'constraints') return asking.length === 0 ? unknown : constraintsXml(asking);
  // Those that a constraint asks for and nobody has granted yet are there, too.
  const mentioned = new Set(asking.map(({ ticket }) => ticket));
  for (const ticket of known) mentioned.delete(ticket.id);
  const all = [...[...mentioned].map((ticket): TicketState => ({ id: ticket })), ...known];
  if (all.length === 0 && id !== undefined) return unknown;
  return success(...all.map((ticket) => (query === 'raw' ? ticket.id : line(context, ticket, query === 'details'))));
}

const attributesOf = ({ isGranted, isStandby, lastGranted, other }: TicketState): ReadonlyMap<string, string> =>
  new Map([
    ...(isGranted === undefined ? [] : [['granted', String(isGranted)] as const]),
    ...(isStandby === undefined ? [] : [['standby', String(isStandby)] as const]),
    ...(lastGranted === undefined ? [] : [['last-granted', lastGranted] as const]),
    ...Object.entries(other ?? {}),
  ]);

const attributeOf = (ticket: TicketState | undefined, name: string): string | undefined =>
  ticket === undefined ? undefined : attributesOf(ticket).get(name);

function line({ wall, timeZone }: CommandContext, ticket: TicketState, isDetailed: boolean): string {
  const state = isTicketHeld(ticket, Math.floor(wall / 1000)) ? 'granted' : 'revoked';
  const standby = (ticket.isStandby === true ? ' [standby]' : '').padEnd(10);
  const date = (seconds: string): string => `'${calendarDate(Number(seconds), timeZone)}'`;
  const facts = [...attributesOf(ticket)].map(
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

// ---- what is changed ----------------------------------------------------------------------------------------------

/** An attribute of a ticket, and what it is to be; without a value it goes. */
interface AttributeEdit {
  readonly name: string;
  readonly value?: string;
}

const shorthands: Readonly<Record<string, AttributeEdit>> = {
  grant: { name: 'granted', value: 'true' },
  revoke: { name: 'granted', value: 'false' },
  standby: { name: 'standby', value: 'true' },
  activate: { name: 'standby', value: 'false' },
};

/** In the order in which they were said: `-S` and `-v` belong together, whichever comes first. */
function readEdits(args: TicketArguments): Result<readonly AttributeEdit[], string> {
  const edits: AttributeEdit[] = [];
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
    const shorthand = Object.hasOwn(shorthands, option) ? shorthands[option] : undefined;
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
  if (open.name !== undefined) return fail(`--set-attr ${open.name} needs a value: --attr-value`);
  if (open.value !== undefined) return fail(`--attr-value ${open.value} needs a name: --set-attr`);
  for (const { name, value = '' } of edits) {
    if (!attributeName.test(name)) return fail(`"${name}" cannot be the name of an attribute`);
    const isYesOrNo = name === 'granted' || name === 'standby';
    if (isYesOrNo && value !== '' && parseBoolean(value) === undefined)
      return fail(`${name} is true or false, not "${value}"`);
    if (Buffer.byteLength(value) > ticketValueMax)
      return fail(`the value of ${name} is longer than ${ticketValueMax} bytes`);
  }
  return ok(edits);
}

/** `at` is the present, in seconds since 1970. */
function edited(before: TicketState | undefined, id: string, edits: readonly AttributeEdit[], at: number): TicketState {
  const isNew = before === undefined || !isTicketHeld(before, at);
  const isGrant = isNew && edits.some(({ name, value = '' }) => name === 'granted' && parseBoolean(value) === true);
  const values = new Map(before === undefined ? [] : attributesOf(isGrant ? withoutTicketExpiry(before) : before));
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
    ...(isGranted === undefined ? {} : { isGranted }),
    ...(isStandby === undefined ? {} : { isStandby }),
    ...(lastGranted === undefined ? {} : { lastGranted }),
    ...(values.size === 0 ? {} : { other: Object.fromEntries(values) }),
  };
}

type Warning = (id: string) => readonly string[];

/** What only `--force` does: two sites with one ticket run its services twice, and its loss may fence nodes. */
function whyNot(before: TicketState | undefined, after: TicketState | undefined, at: number): Warning | undefined {
  const [was, is] = [before, after].map((ticket) => ticket !== undefined && isTicketHeld(ticket, at));
  if (was === is) return undefined;
  return was === true ? revokeNeedsForce : grantNeedsForce;
}

const grantNeedsForce: Warning = (id) => [
  `whether another site holds ${id} cannot be seen from here, and if one does its services run twice.`,
  'To grant it to this site all the same, add --force.',
];

const revokeNeedsForce: Warning = (id) => [
  `without ${id} what needs it is stopped, demoted or fenced, as its loss-policy says.`,
  `To see what that is: crm_ticket --ticket ${id} --constraints. To stop it in order first: crm_ticket --ticket ${id} --standby.`,
  'To revoke it all the same, add --force.',
];

function change(context: CommandContext, id: string, edits: readonly AttributeEdit[]): Promise<CommandOutput> {
  const at = Math.floor(context.wall / 1000);
  const what = edits.map(({ name, value }) => (value === undefined ? `without ${name}` : `${name}=${value}`)).join(' ');
  return changeCib(context, { command: `ticket ${id}: ${what}` }, (cib) => {
    const { tickets } = cib.status;
    const before = tickets.find((ticket) => ticket.id === id);
    const after = edited(before, id, edits, at);
    if (before === undefined && Object.keys(after).length === 1) return cib;
    if (before === undefined && tickets.length >= ticketsMax)
      return failure(exitCodes.error, `there are ${ticketsMax} tickets already, and no more can be`);
    if (Object.keys(after.other ?? {}).length > ticketAttributesMax)
      return failure(exitCodes.error, `a ticket has at most ${ticketAttributesMax} attributes`);
    const changed = before === undefined ? [...tickets, after] : tickets.map((one) => (one === before ? after : one));
    return { ...cib, status: { ...cib.status, tickets: changed } };
  });
}

async function forget(context: CommandContext, id: string): Promise<CommandOutput> {
  const isMentioned = context.cib.configuration.constraints.some((one) => one.kind === 'ticket' && one.ticket === id);
  const isKnown = context.cib.status.tickets.some((ticket) => ticket.id === id);
  if (!isKnown) return isMentioned ? success() : failure(exitCodes.noSuch, `there is no ticket ${id}`);
  const output = await changeCib(context, { command: `ticket ${id} cleaned up` }, (cib) => ({
    ...cib,
    status: { ...cib.status, tickets: cib.status.tickets.filter((ticket) => ticket.id !== id) },
  }));
  return output.code === exitCodes.ok ? success(`Cleaned up ${id}`) : output;
}
