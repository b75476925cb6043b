/** `crm_node`, `crmadmin`, `crm_error`: what the cluster looks like, in the forms that agents search through. */
import { type Call, defineProgram } from './call/program.ts';
import {
  type AgentCall,
  failure,
  type CommandContext,
  exitCodes,
  type CommandOutput,
  success,
} from './call/command-context.ts';
import { describeExitCode } from './call/result-xml.ts';
import { dateWithOffset } from './call/dates.ts';
import { numericId } from './call/numeric-id.ts';

const nodeOptions = {
  name: ['flag', '-n', '--name'],
  id: ['flag', '-i', '--cluster-id'],
  list: ['flag', '-l', '--list'],
  partition: ['flag', '-p', '--partition'],
  quorum: ['flag', '-q', '--quorum'],
  nameFor: ['value', '-N', '--name-for-id'],
  quiet: ['flag', '-Q', '--quiet'],
} as const;

function runCrmNode(call: Call<keyof typeof nodeOptions>, context: CommandContext): CommandOutput {
  const { args } = call;
  const nodes = context.status().nodes;
  const members = nodes.filter(({ state }) => state === 'online').map(({ name }) => name);
  switch (args.last(['name', 'id', 'nameFor', 'quorum', 'partition', 'list'])) {
    case 'name':
      return success(context.self);
    case 'id':
      return success(numericId(context, context.self));
    case 'nameFor': {
      const id = args.value('nameFor');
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

const adminOptions = {
  status: ['value', '-S', '--status'],
  dc: ['flag', '-D', '--dc_lookup'],
  nodes: ['maybe', '-N', '--nodes'],
  launcher: ['flag', '-P', '--pacemakerd'],
  asExports: ['flag', '-B', '--bash-export'],
  timeout: ['value', '-t', '--timeout'],
  quiet: ['flag', '-q', '--quiet'],
} as const;

/** Whether a node's daemon is at work: scripts wait for `ok`, or for the DC to be idle. */
function runCrmadmin(call: Call<keyof typeof adminOptions>, context: CommandContext): CommandOutput {
  const { args } = call;
  const isQuiet = args.has('quiet');
  const { nodes, dc, transition } = context.status();
  if (args.has('dc')) {
    if (dc === undefined) return failure(exitCodes.disconnected, 'no node leads');
    return success(isQuiet ? dc : `Designated Controller is: ${dc}`);
  }
  if (args.has('nodes')) {
    return success(
      ...nodes.map(({ name }) => {
        const id = numericId(context, name);
        if (args.has('asExports')) return `export ${name}=${id}`;
        return isQuiet ? name : `cluster node: ${name} (${id})`;
      }),
    );
  }
  if (args.has('launcher')) {
    const at = dateWithOffset(Math.floor(context.wall / 1000), context.timeZone);
    return success(isQuiet ? 'running' : `Status of pacemakerd: 'Pacemaker is running' (last updated ${at})`);
  }
  const asked = args.value('status');
  if (typeof asked !== 'string')
    return failure(exitCodes.usage, 'what is to be shown? use --status, --dc_lookup or --nodes');
  if (!nodes.some(({ name, state }) => name === asked && state === 'online')) {
    return failure(exitCodes.disconnected, `${asked} does not answer`);
  }
  const state = asked !== dc ? 'S_NOT_DC' : transition.state === 'idle' ? 'S_IDLE' : 'S_TRANSITION_ENGINE';
  return success(isQuiet ? state : `Controller on ${asked} in state ${state}: ok`);
}

export function crmError(call: AgentCall): CommandOutput {
  const number = call.argv.map(Number).find((one) => Number.isSafeInteger(one));
  if (number === undefined) return failure(exitCodes.usage, 'which exit code?');
  return success(describeExitCode(Math.abs(number)) ?? `Unknown exit status ${number}`);
}

export const crmNode = defineProgram({
  options: nodeOptions,
  ignored: { quiet: 'the output has only the requested value anyway' },
  run: runCrmNode,
});

export const crmadmin = defineProgram({
  options: adminOptions,
  ignored: { timeout: 'the local daemon answers without asking other nodes' },
  run: runCrmadmin,
});
