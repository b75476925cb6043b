/** Checks, before a restart, that the service could start again. */
import type { StandbyProblem, StatusReport } from '@systole/api';
import { type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { checkNeededServices } from '@systole/diagnostics/questions/blocked-restart';
import { sh } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { rowsNamed, untagged } from '@systole/language/edits/find';
import { startBlockers } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { checkStandbys } from '@systole/services/planning/deploy';
import { awaitNeededServices } from '@systole/services/steps/needed-services';
import { present } from '../host/time-zone.ts';
import type { Context } from './context.ts';
import { execute, startRun } from './procedure.ts';

/** Returns the problems on all nodes, including differences of files that are still tolerated. */
export async function runStandbyChecks({ client }: Context): Promise<readonly StandbyProblem[]> {
  const { standbyProblems = [], recentDifferences = [] } = await client.getResilience({ wait: true, analyze: false });
  return [...standbyProblems, ...recentDifferences];
}

/** With the client probes turned off, only a deploy tests the sockets of each instance. */
export function noteIfNotProbed(context: Context, { name, addresses }: ServiceParts, report: StatusReport): void {
  const isProbed = report.reachability?.some(({ service }) => service === name) === true;
  if (addresses.length > 0 && !isProbed && report.hotStandbys?.includes(name) === true)
    context.remark(
      `note: ${name} is not probed, so this does not test whether clients can reach it; for a new release, use: ${sh`systole service deploy ${name}`}`,
    );
}

/** Waits for the failover of a needed service, and runs the standby check of a hot standby's only instance. Returns the current status. */
export async function checkBeforeRestart(context: Context, given: readonly string[]): Promise<StatusReport> {
  const observe = () => Promise.all([context.client.cib(), context.client.status()]);
  let [cib, report] = await observe();
  if (report.isPartial === true) return report;
  const ids = untagged(new Draft(cib.configuration), given);
  const state = stateOf(cib, present());
  if (ids.some((id) => startBlockers(state, id).length > 0)) {
    await execute(context, awaitNeededServices(startRun(context), ids));
    [cib, report] = await observe();
    for (const text of checkNeededServices(stateOf(cib, present()), ids, context.options.isForced))
      context.remark(text);
  }
  const { hotStandbys = [], resources } = report;
  const { isForced } = context.options;
  const checker = { cib, present: present(), isForced, remark: (text: string) => context.remark(text) };
  for (const service of servicesOfConfiguration(cib.configuration)) {
    const { name, servers } = service;
    if (!hotStandbys.includes(name) || ![name, ...servers].some((id) => ids.includes(id))) continue;
    noteIfNotProbed(context, service, report);
    const [node, second] = new Set(rowsNamed(resources, name).flatMap(({ nodes }) => nodes));
    if (node !== undefined && second === undefined) await execute(context, checkStandbys(checker, service, node));
  }
  return report;
}
