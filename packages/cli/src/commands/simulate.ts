/**
 * `systole simulate`: runs the policy engine without changing anything, on a file, the live cluster or a series of
 * files (`--batch`), optionally with injected events.
 */
import process from 'node:process';
import { createInterface } from 'node:readline';
import { type Cib, exportCib, policyInput } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import {
  inject,
  type Injections,
  parseFailures,
  simulate as simulateCluster,
  simulateResult,
  type Simulation,
} from '@systole/pe';
import { writePrivateFile } from '../shell/private-file.ts';
import { graphAsDot } from '../render/graph.ts';
import { renderSimulation } from '../render/simulation.ts';
import { readPacked } from '../shell/compressed-file.ts';
import type { Context } from '../shell/context.ts';
import { optimizeLate } from '../shell/optimizing.ts';
import { type StoredDecision, readStoredDecision } from '../shell/stored-decision.ts';
import { clusterTimeZone } from '../host/time-zone.ts';
import { simulateOptions } from '../options/root.ts';
import { type OptionValues, readCommandOptions } from '../shell/command-options.ts';

/** Exit status: 0 success, 1 invalid input, 2 usage error. */
type ExitStatus = 0 | 1 | 2;

type Values = OptionValues<typeof simulateOptions>;

/** An error in the arguments or input. It is reported without a stack trace. */
class Wrong extends Error {
  readonly exitStatus: ExitStatus;
  constructor(message: string, exitStatus: ExitStatus) {
    super(message);
    this.exitStatus = exitStatus;
  }
}

export async function simulate(context: Context, args: readonly string[]): Promise<ExitStatus> {
  try {
    const values = readArguments(args);
    // The results go straight to the terminal: they can be large, and a batch must not wait for a pager.
    context.hasAnswered = true;
    if (values.batch === true) await runBatch(context);
    else await runOnce(context, values);
    return 0;
  } catch (error) {
    if (!(error instanceof Wrong)) throw error;
    context.terminal.error(`systole simulate: ${error.message}\n`);
    return error.exitStatus;
  }
}

function readArguments(args: readonly string[]): Values {
  try {
    return readCommandOptions(args, simulateOptions).values;
  } catch (error) {
    throw new Wrong(error instanceof Error ? error.message : String(error), 2);
  }
}

async function runOnce(context: Context, values: Values): Promise<void> {
  const format = values.format ?? context.options.format;
  if (format !== 'text' && format !== 'json') throw new Wrong(`--format must be text or json, not "${format}"`, 2);
  const { cib: given, at, timeZone, mayBeMasked } = await readInput(context, values);
  const now = values.at === undefined ? at : parseTime(values.at);
  const injections = injectionsOf(values);
  const injected = inject(given, injections, now);
  if (!injected.ok) throw new Wrong(injected.error.join('\n'), 1);
  const cib = policyInput(injected.value, 'recorded');
  const simulation = simulateCluster(cib, {
    now,
    timeZone,
    mayBeMasked,
    failures: failuresOf(values['op-fail'] ?? []),
  });
  const failures = values['op-fail']?.length ?? 0;
  const missed = failures - simulation.applied.failed.length;
  if (missed > 0)
    context.terminal.error(
      `${missed} of ${failures} --op-fail options had no effect: the transition has no matching action\n`,
    );
  saveFiles(values, cib, simulation);
  if (format === 'json') context.terminal.out(`${JSON.stringify(resultOf(simulation))}\n`);
  else
    context.terminal.out(
      renderSimulation(simulation, {
        showsScores: values.scores === true,
        showsUtilization: values.utilization === true,
      }),
    );
}

const resultOf = ({ decision, before, after }: Simulation) => simulateResult(decision, before, after);

async function readInput(context: Context, values: Values): Promise<StoredDecision> {
  const ways = [values.live === true, values.xml !== undefined, values.transition !== undefined];
  if (ways.filter(Boolean).length > 1) throw new Wrong('specify only one of --xml, --live and --transition', 2);
  if (values.live === true) {
    const { liveCib } = await import('../shell/change.ts');
    const cib = await liveCib(context);
    return { cib, at: Date.now(), timeZone: clusterTimeZone(), mayBeMasked: false };
  }
  if (values.transition !== undefined) {
    const { decidedFrom } = await import('./history/policy-inputs.ts');
    return await decidedFrom(context, values.transition);
  }
  if (values.xml === undefined)
    throw new Wrong('specify --xml FILE, --live, --transition or --batch; see systole simulate --help', 2);
  const text = readText(values.xml);
  // Only for XML: JSON input still has to load the schema validators.
  if (text.length > LARGE_CHARACTERS && text.startsWith('<')) optimizeLate();
  return await readCib(text, values.xml, (remark) => context.terminal.error(`${remark}\n`));
}

/** Inputs below this size call few functions often enough for V8 to optimize them. */
const LARGE_CHARACTERS = 100_000;

function readText(path: string): string {
  try {
    return readPacked(path);
  } catch (error) {
    if (error instanceof SystoleError) throw new Wrong(error.message, 1);
    throw new Wrong(`cannot read ${path}: ${error instanceof Error ? error.message : String(error)}`, 1);
  }
}

/** Parses Pacemaker XML, Systole JSON or a stored policy engine input. */
async function readCib(text: string, path: string, remark: (text: string) => void = () => {}): Promise<StoredDecision> {
  try {
    return await readStoredDecision(text, path, Date.now(), remark);
  } catch (error) {
    if (error instanceof SystoleError) throw new Wrong(error.message, 1);
    throw error;
  }
}

function parseTime(text: string): number {
  const time = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text);
  if (Number.isNaN(time)) throw new Wrong(`invalid time "${text}"; use ISO 8601, for example 2026-07-01T00:00:00Z`, 2);
  return time;
}

function yesOrNo(name: string, text: string | undefined): boolean | undefined {
  if (text === undefined) return undefined;
  if (/^(?:yes|true|on|1)$/i.test(text)) return true;
  if (/^(?:no|false|off|0)$/i.test(text)) return false;
  throw new Wrong(`--${name} must be yes or no, not "${text}"`, 2);
}

function injectionsOf(values: Values): Injections {
  const hasQuorum = yesOrNo('quorum', values.quorum);
  const hasWatchdog = yesOrNo('watchdog', values.watchdog);
  return {
    nodesUp: values['node-up'] ?? [],
    nodesDown: values['node-down'] ?? [],
    nodesFailed: values['node-fail'] ?? [],
    results: values['op-inject'] ?? [],
    ticketsGranted: values['ticket-grant'] ?? [],
    ticketsRevoked: values['ticket-revoke'] ?? [],
    ticketsStandby: values['ticket-standby'] ?? [],
    ticketsActive: values['ticket-activate'] ?? [],
    utilization: values['set-utilization'] ?? [],
    ...defined({ hasQuorum, hasWatchdog }),
  };
}

function failuresOf(specs: readonly string[]): ReadonlyMap<string, number> {
  const failures = parseFailures(specs);
  if (!failures.ok) throw new Wrong(failures.error, 2);
  return failures.value;
}

function saveFiles(values: Values, input: Cib, simulation: Simulation): void {
  const { transition } = simulation.decision;
  const graph = values['save-graph'];
  if (graph !== undefined) {
    const text = graph.endsWith('.dot') ? graphAsDot(transition) : `${JSON.stringify(transition, undefined, 2)}\n`;
    writePrivateFile(graph, text);
  }
  if (values['save-input'] !== undefined) writePrivateFile(values['save-input'], exportCib(input));
  if (values['save-output'] !== undefined) writePrivateFile(values['save-output'], exportCib(simulation.applied.cib));
}

/** Formats an internal error with its stack trace. Input errors are reported by message only. */
const stackOf = (error: unknown): string => (error instanceof Error ? (error.stack ?? error.message) : String(error));

/** Reads one case per line and prints its result before reading the next. A failing case does not end the run. */
async function runBatch(context: Context): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    if (line.trim() === '') continue;
    let name: unknown;
    try {
      const request = JSON.parse(line) as { readonly name?: unknown; readonly xml?: unknown; readonly at?: unknown };
      ({ name } = request);
      if (typeof request.xml !== 'string') throw new Wrong('the line has no "xml" field', 1);
      const { cib, at, timeZone, mayBeMasked } = await readCib(readText(request.xml), request.xml);
      const now = typeof request.at === 'string' ? parseTime(request.at) : at;
      const result = resultOf(simulateCluster(policyInput(cib, 'recorded'), { now, timeZone, mayBeMasked }));
      context.terminal.out(`${JSON.stringify({ name, result })}\n`);
    } catch (error) {
      const text = error instanceof Wrong ? error.message : stackOf(error);
      context.terminal.out(`${JSON.stringify({ name, error: text })}\n`);
    }
  }
}
