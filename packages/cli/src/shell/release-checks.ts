/**
 * Tests a release before and after a restart. A rolling restart tests each instance before it stops the next, which leaves out the
 * last instance, and the only one.
 */
import type { StatusReport } from '@systole/api';
import { type Cib, type ServiceParts, servicesOfConfiguration, verdictWaitMaxMs } from '@systole/cib';
import { affectedBy } from '@systole/diagnostics/decision/remaining-actions';
import { indented, sh, SystoleError } from '@systole/kernel';
import { rowsNamed } from '@systole/language/edits/find';
import { stateOf } from '@systole/procedures/services';
import { testRestarted } from '@systole/services/state/restarted-instances';
import { releaseProblems } from '@systole/services/steps/release-problems';
import { present } from '../host/time-zone.ts';
import type { Context } from './context.ts';
import { mayRestart } from './unfinished-rolls.ts';
import { until } from './until.ts';

/** With `node`, only its own result counts. @throws SystoleError `refused` if the release would not start, unless the command is forced. */
export async function checkStandbys(context: Context, service: ServiceParts, node?: string): Promise<void> {
  const { standbyProblems = [], recentDifferences = [] } = await context.client.getResilience({ wait: true });
  const { failures } = await context.client.status();
  const state = stateOf(await context.client.cib(), present());
  const problems = [...standbyProblems, ...recentDifferences].filter((one) => one.node === (node ?? one.node));
  const { all, blocking } = releaseProblems(service, problems, failures, state);
  if (blocking.length > 0 && !context.options.isForced)
    throw new SystoleError(
      'refused',
      `${service.name} was not restarted:${indented(blocking.map(({ text }) => text))}\nFix the release, or use --force.`,
    );
  for (const { text } of all) context.remark(`warning: ${text}`);
}

/** With the client probes turned off, only a deploy tests the sockets of each instance. */
export function noteIfNotProbed(context: Context, { name, addresses }: ServiceParts, report: StatusReport): void {
  const isProbed = report.reachability?.some(({ service }) => service === name) === true;
  if (addresses.length > 0 && !isProbed && report.hotStandbys?.includes(name) === true)
    context.remark(
      `note: ${name} is not probed, so this does not test whether clients can reach it; for a new release, use: ${sh`systole service deploy ${name}`}`,
    );
}

/** Runs the standby check of each hot standby among these resources that has only one instance. */
export async function checkBeforeRestart(
  context: Context,
  ids: readonly string[],
  report: StatusReport,
): Promise<void> {
  const { hotStandbys = [], resources } = report;
  for (const service of servicesOfConfiguration((await context.client.cib()).configuration)) {
    const { name, servers } = service;
    if (!hotStandbys.includes(name) || ![name, ...servers].some((id) => ids.includes(id))) continue;
    noteIfNotProbed(context, service, report);
    const [node, second] = new Set(rowsNamed(resources, name).flatMap(({ nodes }) => nodes));
    if (node !== undefined && second === undefined) await checkStandbys(context, service, node);
  }
}

/**
 * @param restarted The resources that the command has restarted. Without them, those count that it has changed.
 * @throws SystoleError `failed` if the client probes find an instance of them unreachable that was restarted since `before`.
 */
export async function needReachable(context: Context, before: Cib, restarted?: readonly string[]): Promise<void> {
  const wait = { what: 'the client probes', timeoutMs: verdictWaitMaxMs, terminal: context.terminal };
  const isAffected = restarted && affectedBy(before.configuration, restarted);
  const isOwn =
    isAffected === undefined
      ? mayRestart(before, await context.client.cib())
      : (resource: string): boolean => isAffected({ operation: 'restart', resource });
  await until(wait, async () => {
    const { isPending, problems } = testRestarted(before, await context.client.cib(), present(), isOwn);
    if (problems.length > 0) throw new SystoleError('failed', `the restart has finished, but ${problems.join('; ')}`);
    return !isPending;
  });
}
