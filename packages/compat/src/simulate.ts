/** `crm_simulate`: what the policy engine would do with the cluster, or with a CIB in a file. */
import { exportCib, withClusterFacts, withQuorum, writeXml, type XmlOutput } from '@systole/cib';
import {
  type Change,
  inject,
  type Injections,
  readClusterState,
  resourceRows,
  simulate,
  summarize,
  type Transition,
  type TransitionAction,
} from '@systole/pe';
import { type Call, defineProgram } from './call/program.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { withCibFile } from './call/offline-cib.ts';

const simulateOptions = {
  live: ['flag', '-L', '--live-check'],
  simulate: ['flag', '-S', '--simulate', '-R', '--run'],
  scores: ['flag', '-s', '--show-scores'],
  grant: ['value', '-g', '--ticket-grant'],
  revoke: ['value', '-r', '--ticket-revoke'],
  standby: ['value', '-b', '--ticket-standby'],
  activate: ['value', '-e', '--ticket-activate'],
  output: ['value', '-O', '--save-output'],
  graph: ['value', '-G', '--save-graph'],
  cibText: ['value', '--cib-text'],
  quiet: ['flag', '-Q', '--quiet'],
} as const;

/**
 * What the cluster has still to do; agents wait for a node to come to rest by it. With tickets: what it would do with them,
 * and what would run then. booth's `service-runnable` asks so whether a site can run what it gets a ticket for.
 */
function runCrmSimulate(call: Call<keyof typeof simulateOptions>, live: CommandContext): CommandOutput {
  const { args } = call;
  if (!args.has('live') && !args.has('cibText'))
    return failure(exitCodes.usage, 'which CIB? use --live-check, --xml-file or --xml-pipe');
  const given = withCibFile(live, args.value('cibText'));
  if (!given.ok) return failure(exitCodes.unreadable, given.error);
  const context = given.value;
  const hasFiles = (['cibText', 'output', 'graph'] as const).some((name) => args.has(name));
  const injections: Injections = {
    ticketsGranted: args.values('grant'),
    ticketsRevoked: args.values('revoke'),
    ticketsStandby: args.values('standby'),
    ticketsActive: args.values('activate'),
  };
  if (!hasFiles && Object.values(injections).every((ids: readonly string[]) => ids.length === 0)) {
    return success(...summary(context.changes()));
  }
  const { wall: now, timeZone, isQuorate } = context;
  const injected = inject(withClusterFacts(withQuorum(context.cib, isQuorate)), injections, now);
  if (!injected.ok) return failure(exitCodes.error, ...injected.error);
  const { decision, applied } = simulate(injected.value, { now, timeZone });
  const after = resourceRows(readClusterState(applied.cib, now, { timeZone }));
  const files = {
    // The facts were for the policy engine alone.
    ...(args.has('output') ? { cib: exportCib({ ...applied.cib, configuration: context.cib.configuration }) } : {}),
    ...(args.has('graph') ? { graph: graphXml(decision.transition) } : {}),
  };
  return { ...success(...summary(summarize(decision)), '', 'Revised cluster status:', ...after.map(placeOf)), files };
}

/** In the form that `service-runnable` searches: a blank, the name, the agent in parentheses, the role, one node. */
const placeOf = ({ id, agent = '', role, nodes }: ReturnType<typeof resourceRows>[number]): string =>
  ` ${id}\t(${agent}):\t${[role, ...nodes].join(' ')}`;

function summary(changes: readonly Change[]): readonly string[] {
  return [
    'Transition Summary:',
    ...changes.map(({ change, rsc, node, from, to, reason }) => {
      const where = from === undefined || to === undefined || from === to ? (to ?? from ?? '') : `${from} -> ${to}`;
      const what = `${change.charAt(0).toUpperCase()}${change.slice(1)} ${node ?? rsc ?? ''}`;
      return `  * ${what}${where === '' ? '' : ` ( ${where} )`}${reason === undefined ? '' : `  due to ${reason}`}`;
    }),
  ];
}

const actionElements: Readonly<Record<TransitionAction['kind'], string>> = {
  rsc: 'rsc_op',
  fence: 'crm_event',
  cluster: 'crm_event',
  pseudo: 'pseudo_event',
};

const element = (name: string, children: readonly XmlOutput[], attributes = {}): XmlOutput => ({
  name,
  attributes,
  children,
});

/** Actions and their order in Pacemaker's XML, without parameters. `pcs` reads there which resources a change would touch. */
function graphXml({ actions, orderings }: Transition): string {
  const heads = actions.map(({ kind, operation, key, node }, id) =>
    element(actionElements[kind], [], { id: String(id), operation, operation_key: key, on_node: node }),
  );
  const inputs = Map.groupBy(orderings, ([, then]) => then);
  const synapses = heads.map((head, id) => {
    const action = actions[id];
    const children =
      action?.kind === 'rsc' ? [element('primitive', [], { id: action.resource, 'long-id': action.instance })] : [];
    const triggers = (inputs.get(id) ?? []).map(([first]) => element('trigger', heads.slice(first, first + 1)));
    return element('synapse', [element('action_set', [{ ...head, children }]), element('inputs', triggers)], {
      id: String(id),
    });
  });
  return writeXml(element('transition_graph', synapses));
}

export const crmSimulate = defineProgram({
  options: simulateOptions,
  ignored: {
    simulate: 'the transition is always simulated',
    scores: 'not implemented yet',
    quiet: 'not implemented yet',
  },
  run: runCrmSimulate,
});
