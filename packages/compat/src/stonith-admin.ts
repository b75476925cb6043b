/** `stonith_admin`: fences nodes, and queries fence devices and the fencing history. */
import { fenceDevicesIn, type XmlOutput } from '@systole/cib';
import { type Arguments, durationArgument } from './call/arguments.ts';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  outputOf,
  success,
  unnamedCaller,
} from './call/command-context.ts';
import { calendarDate, dateWithOffset } from './call/dates.ts';
import { numericId } from './call/numeric-id.ts';
import { type Call, defineProgram } from './call/program.ts';
import { element, textElement } from './call/result-xml.ts';
import { agentMetadata, validateAgent } from './fence-agents.ts';
import { eventElement, eventText } from './monitor/fence-events.ts';

const options = {
  reboot: ['value', '-B', '--reboot'],
  fence: ['value', '-F', '--fence'],
  unfence: ['value', '-U', '--unfence'],
  confirm: ['value', '-C', '--confirm'],
  history: ['value', '-H', '--history'],
  last: ['value', '-h', '--last'],
  list: ['value', '-l', '--list'],
  registered: ['flag', '-L', '--list-registered'],
  targets: ['value', '-s', '--list-targets'],
  // Without a device, -Q means --quiet, as it did in earlier releases.
  query: ['maybe', '-Q', '--query'],
  installed: ['flag', '-I', '--list-installed'],
  metadata: ['flag', '-M', '--metadata'],
  validate: ['flag', '-K', '--validate'],
  agent: ['value', '-a', '--agent'],
  parameter: ['value', '-o', '--option'],
  fromEnvironment: ['value', '-e', '--env-option'],
  device: ['value', '-v', '--device'],
  cleanup: ['flag', '-c', '--cleanup'],
  broadcast: ['flag', '-b', '--broadcast'],
  asNodeId: ['flag', '-n', '--as-node-id'],
  tag: ['value', '-T', '--tag'],
  timeout: ['value', '-t', '--timeout'],
  tolerance: ['value', '--tolerance'],
  delay: ['value', '-y', '--delay'],
  register: ['value', '-R', '--register', '-D', '--deregister'],
  level: ['value', '-r', '--register-level', '-d', '--deregister-level', '-i', '--index'],
  quiet: ['flag', '-q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
} as const;

type Options = Arguments<keyof typeof options>;

const actions = { reboot: 'reboot', fence: 'off', unfence: 'on' } as const;
const commands = ['reboot', 'fence', 'unfence', 'confirm', 'history', 'last', 'list', 'targets', 'query'] as const;

async function run({ args }: Call<keyof typeof options>, context: CommandContext): Promise<CommandOutput> {
  const given = args.inOrder(commands).filter(({ value }) => value !== undefined);
  if (given.length > 1) {
    return failure(exitCodes.usage, `${given.map(({ spelling }) => spelling).join(' and ')} cannot be combined`);
  }
  const { name: command, value: subject = '' } = given[0] ?? {
    name: args.last(['registered', 'installed', 'metadata', 'validate']),
  };
  switch (command) {
    case 'reboot':
    case 'fence':
    case 'unfence':
      return await fence(subject, actions[command], args, context);
    case 'confirm':
      return outputOf(await context.request({ type: 'confirmDown', target: subject, user: unnamedCaller }));
    case 'history':
      return args.has('cleanup') ? await cleanHistory(subject, context) : history(subject, args, context);
    case 'last':
      return lastFenced(subject, args, context);
    case 'registered':
      return deviceList(configuredDevices(context));
    case 'installed':
    case 'metadata':
    case 'validate':
      return useAgents(command, args, context);
    case 'list': {
      const answer = await context.request({ type: 'findDevices', target: subject });
      if (!answer.ok) return outputOf(answer);
      return deviceList((answer.value as { readonly devices?: readonly string[] }).devices ?? []);
    }
    case 'query':
    case 'targets':
      return await askDevice(subject, command === 'query' ? 'monitor' : 'list', args, context);
    case undefined:
      return failure(exitCodes.usage, 'no command given; use --reboot, --fence, --unfence, --history or --list');
  }
}

async function fence(
  target: string,
  action: (typeof actions)[keyof typeof actions],
  args: Options,
  context: CommandContext,
): Promise<CommandOutput> {
  const tolerance = durationArgument(args.value('tolerance') ?? '0');
  if (!tolerance.ok) return failure(exitCodes.usage, `--tolerance: ${tolerance.error}`);
  const timeout = durationArgument(args.value('timeout') ?? '0');
  // DRBD's handlers ask for a node that the cluster has just fenced.
  const since = context.wall - tolerance.value;
  const isDone = context
    .status()
    .fencing.some(
      (row) => row.target === target && row.action === action && row.state === 'ok' && (row.endedAt ?? 0) > since,
    );
  if (isDone) return success();
  const limit = timeout.ok && timeout.value > 0 ? { timeoutMs: timeout.value } : {};
  const output = outputOf(await context.request({ type: 'fence', target, action, user: unnamedCaller, ...limit }));
  // A mistyped timeout must not prevent the fencing.
  return timeout.ok
    ? output
    : { ...output, errors: [`warning: ignoring --timeout: ${timeout.error}`, ...output.errors] };
}

/** A list with Pacemaker's closing count, such as "2 fence devices found". */
function countedList(
  title: string,
  noun: string,
  lines: readonly string[],
  children: readonly XmlOutput[],
): CommandOutput {
  const count = children.length;
  return {
    ...success(...lines, `${count} ${noun}${count === 1 ? '' : 's'} found`),
    xml: [element('list', { name: title, count: String(count) }, children)],
  };
}

const configuredDevices = ({ cib }: CommandContext): readonly string[] =>
  fenceDevicesIn(cib.configuration.resources).map(({ id }) => id);

const deviceList = (ids: readonly string[], title = 'registered fence devices'): CommandOutput =>
  countedList(
    title,
    'fence device',
    ids,
    ids.map((id) => textElement('item', id, { name: 'device' })),
  );

function useAgents(
  command: 'installed' | 'metadata' | 'validate',
  args: Options,
  context: CommandContext,
): CommandOutput {
  const [agent, device, assignments] = [args.value('agent'), args.value('device'), args.values('parameter')];
  const { agents } = context;
  if (agents === undefined)
    return failure(exitCodes.unsupported, 'the daemon does not run agents; give this option on its own, in full');
  if (command === 'installed')
    return deviceList(agents.query('--list-agents', 'stonith').out, 'installed fence devices');
  if (agent === undefined) return failure(exitCodes.usage, 'this command requires --agent');
  if (command === 'metadata') return agentMetadata(agents, agent);
  const timeout = durationArgument(args.value('timeout') ?? '120');
  if (!timeout.ok) return failure(exitCodes.usage, `--timeout: ${timeout.error}`);
  const output = validateAgent(agents, { agent, device, assignments, timeoutMs: timeout.value, node: context.self });
  return args.has('quiet') ? { ...output, out: [] } : output;
}

async function askDevice(
  device: string,
  action: 'monitor' | 'list',
  args: Options,
  context: CommandContext,
): Promise<CommandOutput> {
  if (!configuredDevices(context).includes(device))
    return failure(exitCodes.noSuch, `there is no fence device ${device}`);
  const timeout = durationArgument(args.value('timeout') ?? '120');
  if (!timeout.ok) return failure(exitCodes.usage, `--timeout: ${timeout.error}`);
  const answer = await context.request({ type: 'askDevice', device, action, timeoutMs: timeout.value });
  if (!answer.ok) return outputOf(answer);
  const result = answer.value as {
    readonly isOk: boolean;
    readonly reason: string;
    readonly targets?: readonly string[];
  };
  if (!result.isOk) return failure(exitCodes.error, `${action} of ${device} failed: ${result.reason}`);
  if (action === 'monitor') return success();
  const { targets = [] } = result;
  return countedList(
    'fence targets',
    'fence target',
    targets,
    targets.map((target) => textElement('item', target)),
  );
}

async function cleanHistory(target: string, context: CommandContext): Promise<CommandOutput> {
  const answer = await context.request({ type: 'cleanFencingHistory', ...(target === '*' ? {} : { target }) });
  return outputOf(answer, `cleaning up fencing-history for node ${target}`);
}

/** The latest success, or with `--verbose` every event. */
function history(target: string, args: Options, context: CommandContext): CommandOutput {
  const { timeZone } = context;
  const rows = context.status().fencing.filter((row) => target === '*' || row.target === target);
  const latest = rows.filter(({ state }) => state === 'ok').slice(0, 1);
  const isVerbose = args.has('verbose');
  const shown = isVerbose ? rows : latest;
  if (args.has('quiet')) return success(...latest.map(({ endedAt = 0 }) => String(Math.floor(endedAt / 1000))));
  const list = (events: typeof rows): CommandOutput =>
    countedList(
      'fencing history',
      'event',
      events.map((row) => eventText(row, { timeZone, isDetailed: true, isFullHistory: isVerbose })),
      events.map((row) => eventElement(row, timeZone)),
    );
  // ocf:pacemaker:controld looks for pending events in the XML, without --verbose.
  const { xml = [] } = list(rows.filter((row) => shown.includes(row) || row.state === 'pending'));
  return { ...list(shown), xml };
}

function lastFenced(target: string, args: Options, context: CommandContext): CommandOutput {
  const { nodes, fencing } = context.status();
  const name = args.has('asNodeId') ? nodes.find((node) => numericId(context, node.name) === target)?.name : target;
  const endedAt = fencing.find((row) => row.target === name && row.state === 'ok' && row.action !== 'on')?.endedAt;
  if (endedAt === undefined) return success(`Node ${target} has never been fenced`);
  const seconds = Math.floor(endedAt / 1000);
  return {
    ...success(`Node ${target} last fenced at: ${calendarDate(seconds, context.timeZone)}`),
    xml: [element('last-fenced', { target, when: dateWithOffset(seconds, context.timeZone) })],
  };
}

export const stonithAdmin = defineProgram({
  options,
  formats: ['xml'],
  ignored: {
    broadcast: 'all members have the same history',
    tag: 'the history records the real user',
  },
  unsupported: {
    delay: 'set pcmk_delay_base on the fence device',
    fromEnvironment: 'pass the parameter with --option',
    register: 'fence devices exist only as resources; use "systole configure primitive"',
    level: 'fencing levels exist only in the configuration; use "systole configure fencing_topology"',
  },
  run,
});
