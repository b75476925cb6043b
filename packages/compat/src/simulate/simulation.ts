/** The part of `crm_simulate` that runs the policy engine, and reports its decision. */
import { type Cib, exportCib, parseDateTime, policyInput } from '@systole/cib';
import { parseFailures, readClusterState, simulate, type Simulation, timeFor } from '@systole/pe';
import { Arguments, type GivenOption } from '../call/arguments.ts';
import { type CommandOutput, exitCodes, failure, type SimulationResult } from '../call/command-context.ts';
import { dateWithOffset } from '../call/dates.ts';
import type { SimulationInput, SimulationJob } from '../call/planning.ts';
import { eventSection, markSimulated, withEvents } from './events.ts';
import { executionSection } from './execution.ts';
import { graphDot, graphXml } from './graph.ts';
import type { SimulationOption } from './options.ts';
import { scoreSection } from './scores.ts';
import { flattened, type ReportSection } from './section.ts';
import { boothStatus, notices, statusSection } from './status.ts';
import { summarySection, summaryTitle } from './summary.ts';

type Options = Arguments<SimulationOption>;

/** Everything that the report and the saved files are made from. */
interface Outcome {
  readonly input: SimulationInput;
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

export function runSimulation(job: SimulationJob): SimulationResult {
  const { input, timeZone } = job;
  const args = new Arguments(job.given as readonly GivenOption<SimulationOption>[], []);
  const datetime = args.value('datetime');
  const at = datetime === undefined ? undefined : parseDateTime(datetime, timeZone);
  if (datetime !== undefined && at === undefined)
    return { output: failure(exitCodes.usage, `"${datetime}" is not an ISO 8601 date`) };
  const now = timeFor(input.cib, at === undefined ? undefined : at * 1000, job.now);
  const failures = parseFailures(args.values('opFail'));
  if (!failures.ok) return { output: failure(exitCodes.usage, failures.error) };
  const changed = withEvents(input.cib, args, now);
  if (!changed.ok) return { output: failure(exitCodes.error, ...changed.error) };
  const injected = markSimulated(input.cib, changed.value, 'Simulated action result');

  const isApplied = args.inOrder(['simulate', 'inPlace', 'opFail']).length > 0;
  const isPlanned = args.inOrder(['run', 'scores', 'utilization', 'saveGraph', 'saveDot']).length > 0 || isApplied;
  const settings = { now, timeZone, failures: failures.value, mayBeMasked: !input.isLive };
  const simulation = isPlanned ? simulate(policyInput(injected, 'recorded'), settings) : undefined;
  const outcome = { input, injected, simulation, isApplied, now, timeZone };
  const output = { ...report(args, outcome), writes: savedFiles(args, outcome) };
  return args.has('inPlace') ? { output, result: resultingCib(outcome) } : { output };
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
