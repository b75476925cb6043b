/** `crmadmin`: the DC, the state of a node's controller, and the list of nodes. Scripts use it to wait until the cluster is idle. */
import { nodesOutside, type XmlOutput } from '@systole/cib';
import type { Arguments } from './call/arguments.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { dateWithOffset } from './call/dates.ts';
import { isOffline } from './call/input-cib.ts';
import { numericIdOf } from './call/numeric-id.ts';
import { type Call, defineProgram } from './call/program.ts';
import { element } from './call/result-xml.ts';

const options = {
  status: ['value', '-S', '--status'],
  dc: ['flag', '-D', '--dc_lookup'],
  nodes: ['maybe', '-N', '--nodes'],
  daemon: ['flag', '-P', '--pacemakerd'],
  asExports: ['flag', '-B', '--bash-export'],
  timeout: ['value', '-t', '--timeout'],
  ipcName: ['value', '-i', '--ipc-name'],
  quiet: ['flag', '-q', '--quiet'],
} as const;

const nodeTypes = ['cluster', 'guest', 'remote'];

function run({ args }: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const command = args.last(['status', 'dc', 'nodes', 'daemon']);
  if (command === undefined) return failure(exitCodes.usage, 'no command given; use --status, --dc_lookup or --nodes');
  if (command === 'nodes') return listNodes(args, context);
  if (isOffline(context))
    return failure(exitCodes.disconnected, 'this command needs a running cluster; unset CIB_file');
  const answer = (value: string, sentence: string, xml: XmlOutput): CommandOutput => ({
    ...success(args.has('quiet') ? value : sentence),
    xml: [xml],
  });
  if (command === 'daemon') {
    const at = dateWithOffset(Math.floor(context.wall / 1000), context.timeZone);
    const xml = element('pacemakerd', { sys_from: 'pacemakerd', state: 'running', last_updated: at });
    return answer('running', `Status of pacemakerd: 'Pacemaker is running' (last updated ${at})`, xml);
  }
  const { nodes, dc, transition } = context.status();
  if (command === 'dc') {
    if (dc === undefined) return failure(exitCodes.disconnected, 'no DC has been elected');
    return answer(dc, `Designated Controller is: ${dc}`, element('dc', { node_name: dc }));
  }
  const node = args.value('status');
  if (!nodes.some(({ name, state }) => name === node && state === 'online')) {
    return failure(exitCodes.disconnected, `${node} is not online`);
  }
  const state = node !== dc ? 'S_NOT_DC' : transition.state === 'idle' ? 'S_IDLE' : 'S_TRANSITION_ENGINE';
  const xml = element('crmd', { node_name: node, state, result: 'ok' });
  return answer(state, `Controller on ${node} in state ${state}: ok`, xml);
}

/** Lists the configured nodes. The replicas of bundles are not configured as nodes, and are left out. */
function listNodes(args: Arguments<keyof typeof options>, context: CommandContext): CommandOutput {
  const { configuration } = context.cib;
  const [isQuiet, isExport] = [args.has('quiet'), args.has('asExports')];
  const asked = (args.value('nodes') || 'all').split(',');
  const unknown = asked.find((type) => type !== 'all' && !nodeTypes.includes(type));
  if (unknown !== undefined) {
    return failure(exitCodes.usage, `unknown node type "${unknown}"; use all, ${nodeTypes.join(', ')}`);
  }
  const members = configuration.nodes.filter(({ type = 'member' }) => type === 'member');
  const all = [
    ...members.map((node) => ({
      type: 'cluster',
      name: node.name,
      id: isOffline(context) ? node.id : numericIdOf(node),
    })),
    ...nodesOutside(configuration).map(({ kind, name }) => ({ type: kind, name, id: name })),
  ];
  const nodes = nodeTypes
    .filter((type) => asked.includes('all') || asked.includes(type))
    .flatMap((type) => all.filter((node) => node.type === type));
  const lines = nodes.map(({ type, name, id }) =>
    isExport ? `export ${name}=${id}` : isQuiet ? name : `${type} node: ${name} (${id})`,
  );
  const elements = nodes.map((node) => element('node', node));
  return {
    ...success(...(nodes.length > 0 || isQuiet ? lines : ['No nodes configured'])),
    xml: [element('nodes', {}, elements)],
  };
}

export const crmadmin = defineProgram({
  options,
  formats: ['xml'],
  ignored: {
    timeout: 'the local daemon answers without asking other nodes',
    ipcName: 'clients of the daemon have no names',
  },
  run,
});
