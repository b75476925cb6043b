/** The checks that `service add` and `service set` run before they change anything. */
import { slowStop, stopLimit, stopLimitNote } from '@systole/admission/lint/stop-limit';
import { type Cib, clusterOption, type Configuration, soleCopyOf } from '@systole/cib';
import { formatDiagnostic, indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { comparisonWarnings } from '@systole/services/definition/comparison-warnings';
import { preflight, type Surveys } from '@systole/services/definition/preflight';
import { allowingReplicatedFiles } from '@systole/services/definition/replicated-files';
import type { ServiceRequest } from '@systole/services/definition/request';
import { serviceNamed } from '@systole/services/parts';
import { admitLocally, overrideOf, printWarnings } from '../../shell/admission.ts';
import type { Context } from '../../shell/context.ts';
import { warnOfRiskyChange } from '../../shell/resilience.ts';
import { warnOfLocalData } from './local-data.ts';

/** A service that is being changed. */
interface Existing {
  readonly activeNodes: readonly string[];
}

/** @throws SystoleError `refused` with all problems, unless the command is forced. */
export async function checkService(
  context: Context,
  request: ServiceRequest,
  surveys: Surveys,
  [before, after]: readonly [Cib, Cib],
  existing?: Existing,
): Promise<void> {
  const { name, settings, named } = request;
  const { configuration } = before;
  if (clusterOption(configuration, 'maintenance-mode'))
    throw refused('the cluster is in maintenance mode, and starts nothing; run: systole maintenance off');
  const { volume } = serviceNamed(after.configuration, name);
  // A new volume is recorded as being on the node that has the data.
  const source = request.storage && volume && soleCopyOf(after.configuration, volume);
  const holders = source === undefined ? (existing?.activeNodes ?? []) : [source];
  const expected = allowingReplicatedFiles(surveys, volume?.directories ?? [], holders);
  const found = preflight(settings, expected, existing?.activeNodes);
  const warnings = [...found.warnings];
  const problems = [...surveys.unchecked, ...found.problems];
  const nodes = (surveys.programs[0]?.nodes ?? []).map(({ node }) => node);
  // A change does not make a service depend on fencing any more than it did.
  if (existing === undefined && !settings.isStateless && nodes.length + surveys.unchecked.length > 1) {
    if (clusterOption(configuration, 'fencing-enabled'))
      problems.push(...(await fencingProblems(context, request, nodes)));
    else warnings.push(`fencing is disabled, so ${name} can run twice if a node hangs or is cut off`);
  }
  const programs = named.has('programs') ? surveys.programs : [];
  if (!named.has('standbyFiles')) warnings.push(...programs.flatMap((one) => comparisonWarnings(name, one)));
  if (problems.length > 0 && !context.options.isForced)
    throw refused(`cannot ${existing ? 'change' : 'add'} ${name}; nothing was changed:${indented(problems)}`, {
      problems,
    });
  for (const text of [...problems, ...warnings]) context.remark(`warning: ${text}`);
  for (const one of programs) warnOfLocalData(context, request, one.nodes, volume?.directories);
  if (existing === undefined || named.has('stopTimeoutMs'))
    await remarkOnStopLimit(context, request, after.configuration);
  // The daemon would refuse the same, but only after the running copies have been stopped.
  printWarnings(context, await admitLocally(before, after, overrideOf(context)));
  // The preview would judge a hot standby in the middle of its roll, when only some instances have the new programs.
  // It would also judge a new volume before its first synchronization.
  if (request.storage === undefined && (existing === undefined || !settings.isStateless || !named.has('programs')))
    await warnOfRiskyChange(context, before, after);
}

/** An explicit `--stop-timeout` is evidence that the service needs that long. A unit's timeout is usually systemd's default. */
async function remarkOnStopLimit(
  context: Context,
  { name, settings: { isStateless, stopTimeoutMs = 0 } }: ServiceRequest,
  configuration: Configuration,
): Promise<void> {
  const limit = isStateless ? undefined : stopLimit(configuration, await context.client.status());
  if (limit === undefined) return;
  const slow = slowStop(name, stopTimeoutMs, 'may take', limit);
  const note = stopLimitNote(configuration, limit, (id) => id === name);
  if (slow !== undefined) context.remark(formatDiagnostic(slow));
  else if (note !== undefined) context.remark(`note: ${note}`);
}

/** Why the first of these nodes that cannot be fenced cannot. */
export async function fencingProblem({ client }: Context, nodes: readonly string[]) {
  for (const node of nodes) {
    const { problem } = await client.listDevices({ target: node });
    if (problem !== undefined) return problem;
  }
  return undefined;
}

async function fencingProblems(
  context: Context,
  { settings }: ServiceRequest,
  nodes: readonly string[],
): Promise<readonly string[]> {
  const problem = await fencingProblem(context, nodes);
  if (problem === undefined) return [];
  const stateless =
    settings.addresses.length === 0 ? '' : 'If a second copy of the service does no harm, add --stateless.\n    → ';
  return [
    `a service that runs on one node at a time needs fencing, but ${problem.text}.\n    → ${stateless}${problem.fix}`,
  ];
}
