/** `crm_resource`: selects the command, and checks the resource and the node that it names. */
import { topOf } from '@systole/pe';
import { type CommandContext, exitCodes, failure } from '../call/command-context.ts';
import { withCibFile } from '../call/offline-cib.ts';
import { listOptions } from '../call/option-descriptions.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { listAgents, runAgent, showMetadata } from './agents.ts';
import {
  type CallAbout,
  type CommandName,
  commandOptions,
  findForAgent,
  findInstance,
  type Output,
  type ResourceCall,
  resourceOptions,
} from './call.ts';
import { cleanUp, markFailed } from './clean-up.ts';
import { showConstraints } from './constraints.ts';
import { deleteResource, getProperty, setProperty, showXml } from './definition.ts';
import { showDigests } from './digests.ts';
import { listOperations } from './operations.ts';
import { ban, clear, move } from './placement.ts';
import { restart, wait } from './restart.ts';
import { listIds, listResources, locate, why } from './status.ts';
import { getValue, setValue } from './values.ts';

interface Command {
  readonly run: (call: ResourceCall) => Output;
  /** The command takes `NAME=VALUE` operands. */
  readonly hasOperands?: true;
  /** The command changes the placement of a clone as a whole. */
  readonly refusesInstances?: true;
}

const about =
  (run: (call: CallAbout) => Output): Command['run'] =>
  ({ resource, ...call }) =>
    resource === undefined
      ? failure(exitCodes.usage, 'specify the resource with --resource')
      : run({ ...call, resource });

const agentAction: Command = { run: runAgent, hasOperands: true };

const commands: Readonly<Record<CommandName, Command>> = {
  list: { run: listResources },
  listIds: { run: listIds },
  activeOperations: { run: listOperations },
  allOperations: { run: listOperations },
  standards: { run: listAgents },
  providers: { run: listAgents },
  agents: { run: listAgents },
  alternatives: { run: listAgents },
  listOptions: { run: ({ args }) => listOptions(args.value('listOptions'), ['primitive', 'fencing']) },
  metadata: { run: showMetadata },
  expandedXml: { run: about(showXml) },
  rawXml: { run: about(showXml) },
  get: { run: about(getValue) },
  set: { run: about(setValue) },
  unset: { run: about(setValue) },
  getProperty: { run: about(getProperty) },
  setProperty: { run: about(setProperty) },
  locate: { run: about(locate) },
  constraints: { run: about(showConstraints) },
  stack: { run: about(showConstraints) },
  why: { run: why },
  cleanup: { run: cleanUp },
  refresh: { run: cleanUp },
  move: { run: about(move), refusesInstances: true },
  ban: { run: about(ban), refusesInstances: true },
  clear: { run: clear, refusesInstances: true },
  delete: { run: about(deleteResource) },
  fail: { run: about(markFailed) },
  restart: { run: about(restart), refusesInstances: true },
  wait: { run: wait },
  digests: { run: about(showDigests), hasOperands: true },
  validate: agentAction,
  forceCheck: agentAction,
  forceStart: agentAction,
  forceStop: agentAction,
  forcePromote: agentAction,
  forceDemote: agentAction,
};

/** These also work on the history of a resource that is no longer configured. */
const historyCommands: ReadonlySet<CommandName> = new Set(['activeOperations', 'allOperations', 'cleanup', 'refresh']);

/** These work on the definition of a resource, which all instances of a clone share, or do not look the resource up. */
const definitionCommands: ReadonlySet<CommandName> = new Set([
  ...historyCommands,
  ...([
    'expandedXml',
    'rawXml',
    'get',
    'set',
    'unset',
    'getProperty',
    'setProperty',
    'delete',
    'list',
    'listIds',
  ] as const),
]);

function run(call: Call<keyof typeof resourceOptions>, live: CommandContext): Output {
  const { args } = call;
  const command = args.last(Object.keys(commandOptions) as CommandName[]) ?? 'list';
  const { hasOperands, refusesInstances } = commands[command];
  const usage = (message: string): Output => failure(exitCodes.usage, message);
  if (args.has('expired') && command !== 'clear') return usage('--expired requires --clear');
  const [stray] = hasOperands === true ? [] : args.operands().filter((word) => word !== '');
  if (stray !== undefined) return usage(`unexpected argument "${stray}"`);
  if (
    args.last(['class', 'provider', 'agent']) !== undefined &&
    (args.has('resource') || commands[command] !== agentAction)
  )
    return usage('--class, --provider and --agent require --validate or a --force-* command, and exclude --resource');

  const file = withCibFile(live, args.value('cibFile'));
  if (!file.ok) return failure(exitCodes.invalidConfiguration, file.error);
  const context = file.value;
  const state = context.clusterState();
  const isAgent = call.instance !== '';
  const name = args.value('resource') ?? '';
  const resource = (isAgent ? findForAgent : findInstance)(state, name);
  if (command === 'digests' && !args.has('node')) return usage('specify the node with --node');
  const isOptional = command === 'list' || command === 'listIds' || command === 'wait' || historyCommands.has(command);
  if (args.has('resource') && resource === undefined && !isOptional)
    return failure(exitCodes.noSuch, `resource ${name} does not exist`);
  if (refusesInstances === true && name.includes(':') && !isAgent)
    return failure(
      exitCodes.invalidArgument,
      `${name} is an instance of a clone; specify the clone, and the node with --node`,
    );
  const top = resource && topOf(resource, false);
  if (top?.kind === 'clone' && top.isUnique && name !== resource?.id && !isAgent && !definitionCommands.has(command))
    return failure(
      exitCodes.noSuch,
      `${name} has distinct instances; specify ${top.id}, or an instance such as ${name}:0`,
    );
  const nodeName = args.value('node');
  const node = state.nodes.find((one) => one.name.toLowerCase() === nodeName?.toLowerCase());
  if (nodeName !== undefined && node === undefined) return failure(exitCodes.noSuch, `node ${nodeName} does not exist`);
  // Scripts pass these to every command, and a command to which they do not apply is not changed by them.
  args.inOrder(['quiet', 'force']);
  return commands[command].run({ ...call, command, context, state, name, resource, node });
}

export const crmResource = defineProgram({
  options: resourceOptions,
  formats: ['xml'],
  unsupported: { listForTests: "its output is specific to Pacemaker's test suite; use --list --output-as=xml" },
  run,
});
