/**
 * `systole cluster health`: the status findings, followed by every check of the set-up. It fails if the status or the configuration has
 * an error, or if the cluster would not survive the loss of a node.
 */
import type { Finding, Resilience, StatusReport } from '@systole/api';
import { describeUnhealthy } from '@systole/api/service-rows';
import { allPrimitives, type Configuration, fenceDevicesIn, isAddressAgent } from '@systole/cib';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { formatStatusFinding } from '@systole/diagnostics/findings/format';
import { isInformational } from '@systole/diagnostics/findings/unit-hazards';
import { isUntestedNote } from '@systole/diagnostics/findings/unreachable-services';
import { formatDiagnostic, listed, printable, sh, SystoleError } from '@systole/kernel';
import { preparedDatabases } from '@systole/services/preparation';
import { configurationFindings } from '../../editing/verify-findings.ts';
import { clusterHazards } from '../../host/unit-hazards.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { addressProbes } from './address-probes.ts';
import { bootConflicts } from './boot-conflicts.ts';
import { preflight } from './preflight.ts';
import { nodeProfiles } from './rename-and-compare.ts';

export async function health(context: Context): Promise<number> {
  const report = await context.client.status();
  const troubles = statusFindings(report, Date.now());
  const cib = await context.client.cib();
  const hazards = await clusterHazards(cib, report);
  const findings = without(await configurationFindings(context, cib.configuration), hazards);
  const units = hazards.filter((hazard) => !isInformational(hazard)).map(({ text, advice }) => `${text}; ${advice}`);
  const machine = [...(await bootConflicts(report.resources)), ...preflight()];
  const setup = await setupChecks(context, cib.configuration);
  const { notes = [], problems = [] } = Object.groupBy(troubles, (one) => (isUntestedNote(one) ? 'notes' : 'problems'));
  const unhealthy = problems.length === 0 ? describeUnhealthy(report.services) : undefined;
  const lines = [
    ...problems.map(formatStatusFinding),
    ...(unhealthy === undefined ? [] : [`note: ${printable(uncapitalized(unhealthy))}`]),
    ...without(findings, troubles).map(formatDiagnostic),
    ...units.map((text) => `warning: ${text}`),
    ...without(Object.values(setup).flat(), [...troubles, ...findings, ...hazards]).map(formatDiagnostic),
  ];
  const unsaved = withoutBackups(report, cib.configuration);
  if (unsaved.length > 0)
    context.remark(
      `note: the cluster takes no backups of the data of ${listed(unsaved)}; to turn them on: systole service set NAME --backup LOCATION`,
    );
  const output = [...notes.map(formatStatusFinding), healthReport(lines, machine)].join('\n');
  context.answer(
    {
      troubles,
      findings,
      machine: [...units, ...machine],
      ...setup,
      ...(unsaved.length > 0 && { withoutBackups: unsaved }),
    },
    output,
  );
  return [...troubles, ...findings, ...setup.weakPoints].some(({ level }) => level === 'error')
    ? exitStatus.failed
    : exitStatus.done;
}

function withoutBackups(
  { services = [], backups = [] }: StatusReport,
  configuration: Configuration,
): readonly string[] {
  const databases = preparedDatabases(configuration).map(({ service }) => service);
  return services
    .filter(
      ({ name, data }) => databases.includes(name) || ['replicated', 'local', 'shared'].includes(data?.storage ?? ''),
    )
    .flatMap(({ name }) => (backups.some(({ service }) => service === name) ? [] : name));
}

/** Scripts search for "Cluster is healthy", so it appears only if there is no problem to report. */
export function healthReport(clusterLines: readonly string[], machineProblems: readonly string[]): string {
  const machineLines = machineProblems.map((text) => `this machine: ${text}`);
  if (clusterLines.length > 0) return [...clusterLines, ...machineLines].join('\n');
  return machineLines.length === 0
    ? 'Cluster is healthy'
    : [...machineLines, 'No other problems were found'].join('\n');
}

/** Several checks report the same problem. An error is always kept, because it explains the exit status. */
const without = (findings: readonly Finding[], others: readonly { readonly text: string }[]): readonly Finding[] =>
  findings.filter(({ level, text }) => level === 'error' || !others.some((other) => other.text === text));

const warning = (text: string, advice: string): Finding => ({ level: 'warning', text, advice });

type SetupChecks = Readonly<
  Record<'weakPoints' | 'fenceDevices' | 'nodeDifferences' | 'addressProbes', readonly Finding[]>
>;

/** The checks of `resilience`, `stonith verify` and `cluster diff`. One that is refused, or fails, is named in a note. */
export async function setupChecks(context: Context, configuration: Configuration): Promise<SetupChecks> {
  const run = async (what: string, check: () => Promise<readonly Finding[]>): Promise<readonly Finding[]> => {
    context.terminal.progress(`checking ${what}`);
    try {
      return await check().finally(() => context.terminal.progress());
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      context.remark(`note: could not check ${what}: ${error.message}`);
      return [];
    }
  };
  const hasAddresses = allPrimitives(configuration.resources).some(({ agent }) => isAddressAgent(agent));
  return {
    weakPoints: await run('which failures the cluster would survive', () => weakPoints(context)),
    fenceDevices: await run('the fence devices', () => failingDevices(context, configuration)),
    nodeDifferences: await run('whether the nodes differ', () => nodeDifferences(context)),
    addressProbes: hasAddresses ? await run('whether ARP probes pass', () => addressProbes(context)) : [],
  };
}

/** These include the nodes that cannot be fenced, and the failed standby checks. */
async function weakPoints(context: Context): Promise<readonly Finding[]> {
  const resilience = await context.client.getResilience({ wait: true });
  for (const note of resilienceNotes(resilience)) context.remark(`note: ${note}`);
  const { summary, risk, fix, otherWeakPoints = [], standbyProblems = [] } = resilience;
  const weakest = risk ?? (fix === undefined ? undefined : { text: uncapitalized(summary), fix });
  const points = [...(weakest === undefined ? [] : [weakest]), ...otherWeakPoints, ...standbyProblems];
  const found = [...new Map(points.map((point) => [point.text, warning(point.text, point.fix)])).values()];
  if (resilience.state !== 'degraded') return found;
  const text = uncapitalized(summary);
  return [
    { level: 'error', text, advice: fix ?? 'see systole resilience' },
    ...found.filter((one) => one.text !== text),
  ];
}

function resilienceNotes({
  state,
  summary,
  fencing,
  recentDifferences = [],
  assumption,
  suggestion,
}: Resilience): readonly string[] {
  const untested = (fencing?.nodes ?? []).flatMap(({ node, provenAt, testCommand }) =>
    provenAt === undefined && testCommand !== undefined ? [node] : [],
  );
  return [
    ...(state === 'unknown' ? [uncapitalized(summary)] : []),
    ...(assumption === undefined ? [] : [`the resilience analysis assumes that ${assumption.text}; ${assumption.fix}`]),
    ...recentDifferences.map(({ text }) => `${text}; tolerated for now, because a deployment may be in progress`),
    ...(untested.length === 0
      ? []
      : [`the fencing of ${listed(untested)} has never been tested; for the commands, run: systole resilience`]),
    ...[...(fencing?.limitations ?? []), ...(suggestion === undefined ? [] : [suggestion])].map(
      ({ text, fix }) => `${text}; ${fix}`,
    ),
  ];
}

const uncapitalized = (sentence: string): string => sentence.charAt(0).toLowerCase() + sentence.slice(1);

/**
 * Runs only the monitor action. Not every agent has a status action, and its failure would make the cluster prefer other
 * nodes for fencing. The resilience analysis has the results of the daemons' own status queries.
 */
async function failingDevices(context: Context, configuration: Configuration): Promise<readonly Finding[]> {
  const answers = await Promise.all(
    fenceDevicesIn(configuration.resources).map(({ id }) =>
      context.client.queryDevice({ device: id, action: 'monitor' }).catch((error: unknown) => {
        if (!(error instanceof SystoleError)) throw error;
        context.remark(`note: could not check the fence device ${id}: ${error.message}`);
        return [];
      }),
    ),
  );
  return answers
    .flat()
    .filter(({ isOk }) => !isOk)
    .map(({ device, reason }) =>
      warning(
        `fence device ${device} does not work from this node${reason === '' ? '' : `: ${reason}`}`,
        `check its address and login: ${sh`systole configure show ${device}`}`,
      ),
    );
}

async function nodeDifferences(context: Context): Promise<readonly Finding[]> {
  const { differing, missing } = await nodeProfiles(context);
  if (missing.length > 0)
    context.remark(`note: could not compare ${listed(missing)} with the other nodes: no response`);
  if (differing.length === 0) return [];
  const names = listed(differing.map(({ name }) => name));
  return [warning(`the nodes differ in ${names}`, 'to compare them, run: systole cluster diff')];
}
