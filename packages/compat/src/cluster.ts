/** `crm_node`, `crmadmin`, `crm_error`: what the cluster looks like, in the forms that agents search through. */
import { lastOf, type OptionTable, readArguments } from './call/arguments.ts';
import {
  type AgentCall,
  failure,
  type CommandContext,
  exitCodes,
  likeVersion,
  type CommandOutput,
  success,
} from './call/command-context.ts';
import { dateWithOffset } from './call/dates.ts';
import { numericId } from './call/numeric-id.ts';

export const nodeOptions: OptionTable = {
  name: ['flag', '-n', '--name'],
  id: ['flag', '-i', '--cluster-id'],
  list: ['flag', '-l', '--list'],
  partition: ['flag', '-p', '--partition'],
  quorum: ['flag', '-q', '--quorum'],
  nameFor: ['value', '-N', '--name-for-id'],
  quiet: ['flag', '-Q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
};

export function crmNode(call: AgentCall, context: CommandContext): CommandOutput {
  const read = readArguments(nodeOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crm_node: ${read.error}`);
  const { options } = read.value;
  const nodes = context.status().nodes;
  const members = nodes.filter(({ state }) => state === 'online').map(({ name }) => name);
  switch (lastOf(read.value, ['name', 'id', 'nameFor', 'quorum', 'partition', 'list'])) {
    case 'name':
      return success(context.self);
    case 'id':
      return success(numericId(context, context.self));
    case 'nameFor': {
      const id = options.get('nameFor');
      const node = nodes.find(({ name }) => numericId(context, name) === id);
      return node === undefined ? failure(exitCodes.noSuch, `no node has the id ${String(id)}`) : success(node.name);
    }
    case 'quorum':
      return success(context.isQuorate ? '1' : '0');
    case 'partition':
      return success(members.join(' '));
    case 'list':
      return success(
        ...nodes.map(
          ({ name, state }) => `${numericId(context, name)} ${name} ${state === 'online' ? 'member' : 'lost'}`,
        ),
      );
    default:
      return failure(exitCodes.usage, 'what is to be shown? use --name, --list, --partition or --quorum');
  }
}

export const adminOptions: OptionTable = {
  status: ['value', '-S', '--status'],
  dc: ['flag', '-D', '--dc_lookup'],
  nodes: ['maybe', '-N', '--nodes'],
  launcher: ['flag', '-P', '--pacemakerd'],
  asExports: ['flag', '-B', '--bash-export'],
  timeout: ['value', '-t', '--timeout'],
  version: ['flag', '-$', '--version'],
  quiet: ['flag', '-q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
};

/** Whether a node's daemon is at work: scripts wait for `ok`, or for the DC to be idle. */
export function crmadmin(call: AgentCall, context: CommandContext): CommandOutput {
  const read = readArguments(adminOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crmadmin: ${read.error}`);
  const { options } = read.value;
  const isQuiet = options.has('quiet');
  if (options.has('version')) return success(`Pacemaker ${likeVersion}`);
  const { nodes, dc, transition } = context.status();
  if (options.has('dc')) {
    if (dc === undefined) return failure(exitCodes.disconnected, 'no node leads');
    return success(isQuiet ? dc : `Designated Controller is: ${dc}`);
  }
  if (options.has('nodes')) {
    return success(
      ...nodes.map(({ name }) => {
        const id = numericId(context, name);
        if (options.has('asExports')) return `export ${name}=${id}`;
        return isQuiet ? name : `cluster node: ${name} (${id})`;
      }),
    );
  }
  if (options.has('launcher')) {
    const at = dateWithOffset(Math.floor(context.wall / 1000), context.timeZone);
    return success(isQuiet ? 'running' : `Status of pacemakerd: 'Pacemaker is running' (last updated ${at})`);
  }
  const asked = options.get('status');
  if (typeof asked !== 'string')
    return failure(exitCodes.usage, 'what is to be shown? use --status, --dc_lookup or --nodes');
  if (!nodes.some(({ name, state }) => name === asked && state === 'online')) {
    return failure(exitCodes.disconnected, `${asked} does not answer`);
  }
  const state = asked !== dc ? 'S_NOT_DC' : transition.state === 'idle' ? 'S_IDLE' : 'S_TRANSITION_ENGINE';
  return success(isQuiet ? state : `Controller on ${asked} in state ${state}: ok`);
}

const errorWords: Readonly<Record<number, string>> = {
  0: 'OK',
  1: 'Error occurred',
  2: 'Invalid parameter',
  3: 'Unimplemented',
  4: 'Insufficient privileges',
  5: 'Not installed',
  6: 'Not configured',
  7: 'Not running',
  64: 'Incorrect usage',
  102: 'Not connected',
  105: 'No such object',
  110: 'No quorum',
  124: 'Timeout occurred',
};

export function crmError(call: AgentCall): CommandOutput {
  const number = call.argv.map(Number).find((one) => Number.isSafeInteger(one));
  if (number === undefined) return failure(exitCodes.usage, 'which exit code?');
  return success(errorWords[Math.abs(number)] ?? `Unknown exit status ${number}`);
}
