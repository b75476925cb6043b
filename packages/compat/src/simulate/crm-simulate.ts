/** `crm_simulate`: shows what the policy engine would do with the cluster or a CIB file, optionally after synthetic events. */
import { type Cib, exportCib, parseDateTime, policyInput, withQuorum } from '@systole/cib';
import { parseFailures, readClusterState, simulate, type Simulation, timeFor } from '@systole/pe';
import type { Arguments } from '../call/arguments.ts';
import { changeCib } from '../call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure } from '../call/command-context.ts';
import { dateWithOffset } from '../call/dates.ts';
import { cibFromText, inputText, isOffline } from '../call/input-cib.ts';
import { withNumericNodeIds } from '../call/numeric-id.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { eventOptions, eventSection, markSimulated, withEvents } from './events.ts';
import { executionSection } from './execution.ts';
import { graphDot, graphXml } from './graph.ts';
import { scoreSection } from './scores.ts';
import { flattened, type ReportSection } from './section.ts';
import { boothStatus, notices, statusSection } from './status.ts';
import { summarySection, summaryTitle } from './summary.ts';

const options = {
  ...eventOptions,
  live: ['flag', '-L', '--live-check'],
  xmlFile: ['value', '-x', '--xml-file'],
  xmlPipe: ['flag', '-p', '--xml-pipe'],
  cibText: ['value', '--cib-text'],
  run: ['flag', '-R', '--run'],
  simulate: ['flag', '-S', '--simulate'],
  inPlace: ['flag', '-X', '--in-place'],
  opFail: ['value', '-F', '--op-fail'],
  datetime: ['value', '-t', '--set-datetime'],
  attributes: ['flag', '-A', '--show-attrs'],
  failCounts: ['flag', '-c', '--show-failcounts'],
  scores: ['flag', '-s', '--show-scores'],
  utilization: ['flag', '-U', '--show-utilization'],
  saveInput: ['value', '-I', '--save-input'],
  saveOutput: ['value', '-O', '--save-output'],
  saveGraph: ['value', '-G', '--save-graph'],
  saveDot: ['value', '-D', '--save-dotfile'],
  quiet: ['flag', '-Q', '--quiet'],
  pending: ['flag', '-j', '--pending'],
  allActions: ['flag', '-a', '--all-actions'],
  profile: ['value', '-P', '--profile'],
  repeat: ['value', '-N', '--repeat'],
} as const;

type Options = Arguments<keyof typeof options>;

interface Input {
  readonly cib: Cib;
  /** Whether it is the running cluster's CIB. */
  readonly isLive: boolean;
  /** The file given with `--xml-file`. */
  readonly path?: string;
}

/** Everything that the report and the saved files are made from. */
interface Outcome {
  readonly input: Input;
  /** The input after the synthetic events. */
  readonly injected: Cib;
  /** Absent if only the current status was asked for. */
  readonly simulation: Simulation | undefined;
  /** Whether the transition is applied (`--simulate`) and not only planned (`--run`). */
  readonly isApplied: boolean;
  /** Milliseconds since the Unix epoch. */
  readonly now: number;
  readonly timeZone: string;
}

async function run({ args }: Call<keyof typeof options>, context: CommandContext): Promise<CommandOutput> {
  const input = readInput(args, context);
  if ('code' in input) return input;
  const { timeZone } = context;
  const datetime = args.value('datetime');
  const at = datetime === undefined ? undefined : parseDateTime(datetime, timeZone);
  if (datetime !== undefined && at === undefined)
    return failure(exitCodes.usage, `"${datetime}" is not an ISO 8601 date`);
  const now = timeFor(input.cib, at === undefined ? undefined : at * 1000, context.wall);
  const failures = parseFailures(args.values('opFail'));
  if (!failures.ok) return failure(exitCodes.usage, failures.error);
  const changed = withEvents(input.cib, args, now);
  if (!changed.ok) return failure(exitCodes.error, ...changed.error);
  const injected = markSimulated(input.cib, changed.value, 'Simulated action result');

  const isApplied = args.inOrder(['simulate', 'inPlace', 'opFail']).length > 0;
  const isPlanned = args.inOrder(['run', 'scores', 'utilization', 'saveGraph', 'saveDot']).length > 0 || isApplied;
  const settings = { now, timeZone, failures: failures.value, mayBeMasked: !input.isLive };
  const simulation = isPlanned ? simulate(policyInput(injected, 'recorded'), settings) : undefined;
  const outcome = { input, injected, simulation, isApplied, now, timeZone };
  const output = { ...report(args, outcome), writes: savedFiles(args, outcome) };
  if (!args.has('inPlace') || input.path !== undefined) return output;
  if (input.isLive || args.has('xmlPipe')) {
    return { ...output, errors: ['warning: --in-place only updates a file; the cluster was not changed'] };
  }
  const stored = await changeCib(context, { command: 'crm_simulate' }, () => resultingCib(outcome));
  return stored.code === exitCodes.ok ? output : stored;
}

function readInput(args: Options, context: CommandContext): Input | CommandOutput {
  const source = args.last(['live', 'xmlFile', 'xmlPipe']);
  const path = source === 'xmlFile' ? args.value('xmlFile') : source === 'xmlPipe' ? '-' : undefined;
  const text = path === undefined ? args.value('cibText') : inputText(path, context);
  if (typeof text === 'object') return text;
  const cib = cibFromText(text, context, exitCodes.unreadable);
  if ('code' in cib) return cib;
  if (text !== undefined || isOffline(context)) {
    return { cib, isLive: false, ...(path === undefined || path === '-' ? {} : { path }) };
  }
  // A remote node is shown masked secrets, which would look like changed parameters. It must not save the unmasked CIB.
  const savesCib = args.has('saveInput') || args.has('saveOutput');
  const planned = savesCib ? cib : (context.planningCib?.() ?? cib);
  return { cib: withNumericNodeIds(withQuorum(planned, context.isQuorate)), isLive: true };
}

function report(args: Options, outcome: Outcome): CommandOutput {
  const { input, injected, simulation, isApplied, now, timeZone } = outcome;
  const [hasScores, hasUtilization, isQuiet] = [args.has('scores'), args.has('utilization'), args.has('quiet')];
  const sections = [
    ...(args.has('attributes') ? (['attributes'] as const) : []),
    ...(args.has('failCounts') ? (['failcounts', 'failures'] as const) : []),
  ];
  const style = { sections, timeZone, isLive: input.isLive };
  const scores = simulation !== undefined && (hasScores || hasUtilization);
  const parts: (ReportSection | undefined)[] = [];
  if (!isQuiet) {
    const before = readClusterState(policyInput(input.cib, 'recorded'), { now, timeZone });
    parts.push(...notices(before), statusSection('cluster_status', before, style));
    parts.push(eventSection(injected, args, now));
  }
  if (scores) parts.push(scoreSection(simulation.decision, { hasScores, hasUtilization }));
  if (simulation !== undefined && !isQuiet) parts.push(summarySection(simulation.decision));
  if (simulation !== undefined && isApplied && !isQuiet) {
    const after = readClusterState(policyInput(resultingCib(outcome), 'recorded'), { now, timeZone });
    parts.push(executionSection(simulation), statusSection('revised_cluster_status', after, style));
    if (input.isLive && args.has('saveOutput') && args.has('grant')) parts.push(boothStatus(after));
  }
  const shown = parts.filter((part) => part !== undefined);
  const lines = shown.flatMap((part, index) => (index === 0 ? part.lines : ['', ...part.lines]));
  // Azure's agents search the output of `crm_simulate -Ls` for the title of the summary.
  const text = scores ? flattened(lines, hasScores ? `${summaryTitle}:` : undefined) : lines;
  const out = [...(isQuiet ? [] : dateNotice(args, input.cib)), ...text];
  return { code: exitCodes.ok, out, errors: [], xml: shown.flatMap(({ xml }) => xml) };
}

function dateNotice(args: Options, { header: { executionDate } }: Cib): readonly string[] {
  const datetime = args.value('datetime');
  if (datetime !== undefined) return [`Setting effective cluster time: ${datetime}`];
  return executionDate === undefined
    ? []
    : [`Using the original execution date of: ${dateWithOffset(executionDate, 'UTC')}`];
}

function resultingCib({ injected, simulation, isApplied }: Outcome): Cib {
  if (!isApplied || simulation === undefined) return injected;
  return markSimulated(injected, { ...injected, status: simulation.applied.cib.status }, 'User-injected result');
}

function savedFiles(args: Options, outcome: Outcome): ReadonlyMap<string, string> {
  const { input, injected, simulation } = outcome;
  const files = new Map<string, string>();
  const save = (path: string | undefined, content: () => string): void => {
    if (path !== undefined) files.set(path, content());
  };
  save(args.value('saveInput'), () => exportCib(injected));
  save(args.value('saveOutput'), () => exportCib(resultingCib(outcome)));
  if (args.has('inPlace')) save(input.path, () => exportCib(resultingCib(outcome)));
  if (simulation !== undefined) {
    save(args.value('saveGraph'), () => graphXml(simulation.decision));
    save(args.value('saveDot'), () => graphDot(simulation.decision));
  }
  return files;
}

export const crmSimulate = defineProgram({
  options,
  formats: ['xml'],
  ignored: { pending: 'pending operations are always shown' },
  unsupported: {
    allActions: 'the graph has only the actions that run; "systole explain RESOURCE" shows why another one does not',
    profile: 'time "systole simulate" instead',
    repeat: 'time "systole simulate" instead',
  },
  run,
});
