/**
 * Collects the findings of `verify`: configuration errors, common pitfalls, and mismatches with the metadata of local
 * agents.
 */
import { missingGrace } from '@systole/admission/lint/grace';
import { lint } from '@systole/admission/lint/lint';
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { QuorumFacts } from '@systole/admission/lint/split';
import { slowStops, stopLimit, stopLimitNote } from '@systole/admission/lint/stop-limit';
import { lintDrbd } from '@systole/admission/lint/storage';
import type { Finding, StatusReport } from '@systole/api';
import { allPrimitives, type Configuration, emptyCib, emptyConfiguration } from '@systole/cib';
import { formatDiagnostic } from '@systole/kernel';
import { type AgentDescription, type AgentName, formatAgentName } from '@systole/ra';
import { drbdSettings } from '../host/drbd-settings.ts';
import { detectPlatform } from '../host/platform.ts';
import { programProblem } from '../host/program-problem.ts';
import { clusterTimeZone } from '../host/time-zone.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus } from '../shell/failure.ts';
import { liveQuorumFacts } from '../shell/quorum-facts.ts';
import { statusNow } from '../shell/wait.ts';

export const verifyFindings = (configuration: Configuration, facts: QuorumFacts): readonly Finding[] =>
  lint(configuration, Date.now(), { ...facts, timeZone: clusterTimeZone() });

/** @param facts Quorum facts of the cluster that the configuration is meant for. Defaults to the local cluster. */
export async function configurationFindings(
  context: Context,
  configuration: Configuration,
  facts?: QuorumFacts,
): Promise<readonly Finding[]> {
  return [
    ...verifyFindings(configuration, facts ?? (await liveQuorumFacts(context))),
    ...(facts === undefined ? missingGrace(configuration, detectPlatform()) : []),
    ...(facts === undefined ? await liveFindings(context, configuration) : []),
    ...(await agentFindings(configuration)),
  ];
}

/** Prints the findings. @returns 1 if one is an error. */
export async function verifyConfiguration(
  context: Context,
  configuration: Configuration,
  facts?: QuorumFacts,
): Promise<number> {
  const findings = await configurationFindings(context, configuration, facts);
  const text = findings.map(formatDiagnostic).join('\n');
  context.answer(findings, text === '' ? 'no problems found' : text);
  return findings.some(({ level }) => level === 'error') ? exitStatus.failed : exitStatus.done;
}

/** Only the daemon knows the limit and the size of the status section, and the units on other nodes. */
async function liveFindings(context: Context, configuration: Configuration): Promise<readonly Finding[]> {
  const report = await statusNow(context);
  if (report === undefined) return [];
  const { clusterHazards } = await import('../host/unit-hazards.ts');
  const { logicalSlotWarnings, postgresqlFindings } = await import('@systole/diagnostics/findings/postgresql');
  const hasPairs = postgresqlPairs(configuration).length > 0;
  const live = { ...(hasPairs ? await context.client.cib() : emptyCib), configuration };
  const ids = new Set(allPrimitives(configuration.resources).map(({ id }) => id));
  const hazards = await clusterHazards({ ...emptyCib, configuration }, report);
  return [
    ...(await stopFindings(context, configuration, report)),
    ...(report.troubles ?? [])
      .filter(({ code }) => code === 'configuration.size')
      .map(({ text, advice = '' }) => ({ level: 'warning', text, advice }) as const),
    ...[...postgresqlFindings(live), ...logicalSlotWarnings(live)].map(({ text, cause, advice = '' }): Finding => ({
      level: 'warning',
      text: cause === undefined ? text : `${text}: ${cause}`,
      advice,
    })),
    ...hazards
      .filter(({ resource }) => ids.has(resource))
      .map(({ resource, text, advice }) => ({ level: 'warning', id: resource, text, advice }) as const),
  ];
}

/** Warns about stops that were too slow for the watchdog. Without such evidence, only notes the limit. */
async function stopFindings(
  context: Context,
  configuration: Configuration,
  report: StatusReport,
): Promise<readonly Finding[]> {
  const limit = stopLimit(configuration, report);
  if (limit === undefined) return [];
  const slow = slowStops({ ...(await context.client.cib()), configuration }, limit);
  const note = slow.length === 0 ? stopLimitNote(configuration, limit, () => true) : undefined;
  if (note !== undefined) context.remark(`note: ${note}`);
  return slow;
}

/**
 * Checks the configuration against the metadata of local agents. Agents that are missing or have no metadata are
 * skipped.
 */
async function agentFindings(configuration: Configuration): Promise<readonly Finding[]> {
  const [
    { lintAlerts },
    { lintParameters },
    { lintTimeouts },
    { describeIfInstalled, agentFileProblem, localValidator },
    own,
  ] = await Promise.all([
    import('@systole/admission/lint/alerts'),
    import('@systole/admission/lint/parameters'),
    import('@systole/admission/lint/timeouts'),
    import('../host/installed-agents.ts'),
    import('@systole/admission/lint/own-agents'),
  ]);
  const known = new Map<string, AgentDescription | undefined>();
  const describe = (agent: AgentName): AgentDescription | undefined => {
    const name = formatAgentName(agent);
    if (!known.has(name)) known.set(name, describeIfInstalled(agent));
    return known.get(name);
  };
  const byMetadata = lintParameters(configuration, describe);
  const incomplete = new Set(byMetadata.flatMap(({ level, id }) => (level === 'error' ? [id] : [])));
  const complete = own.parameterChanges(emptyConfiguration, configuration).filter(({ id }) => !incomplete.has(id));
  return [
    ...allPrimitives(configuration.resources).flatMap(({ id, agent }): readonly Finding[] => {
      const problem = agent && agentFileProblem(agent);
      return problem === undefined
        ? []
        : [{ level: 'warning', id, text: `${id}: ${problem.text}`, advice: problem.advice }];
    }),
    ...byMetadata,
    ...own.rejectedParameters(complete, localValidator()),
    ...lintTimeouts(configuration, describe),
    ...lintDrbd(allPrimitives(configuration.resources), drbdSettings),
    ...lintAlerts(configuration, programProblem),
  ];
}
