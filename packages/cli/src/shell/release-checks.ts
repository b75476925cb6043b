/**
 * Tests a release before and after a restart. A rolling restart does that in the policy engine, but the only instance of a hot
 * standby restarts in place.
 */
import type { StatusReport } from '@systole/api';
import { type Cib, reachabilityIn, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { indented, sh, SystoleError } from '@systole/kernel';
import { rowsNamed } from '@systole/language/edits/find';
import { describeStall, isHotStandby, testReachability } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { releaseProblems } from '@systole/services/steps/release-problems';
import { present } from '../host/time-zone.ts';
import { liveCib } from './change.ts';
import type { Context } from './context.ts';
import { until } from './until.ts';

/** Longer than the policy engine waits for a verdict. */
const verdictTimeoutMs = 60_000;

interface SoleInstance {
  readonly service: ServiceParts;
  readonly node: string;
}

/** With `node`, only its own result counts. @throws SystoleError `refused` if the release would not start, unless the command is forced. */
export async function checkStandbys(context: Context, service: ServiceParts, node?: string): Promise<void> {
  const { standbyProblems = [], recentDifferences = [] } = await context.client.getResilience({ wait: true });
  const { failures } = await context.client.status();
  const state = stateOf(await liveCib(context), present());
  const problems = [...standbyProblems, ...recentDifferences].filter((one) => one.node === (node ?? one.node));
  const { all, blocking } = releaseProblems(service, problems, failures, state);
  if (blocking.length > 0 && !context.options.isForced)
    throw new SystoleError(
      'refused',
      `${service.name} was not restarted:${indented(blocking.map(({ text }) => text))}\nFix the release, or use --force.`,
    );
  for (const { text } of all) context.remark(`warning: ${text}`);
}

/** Checks the hot standbys among these resources that have only one instance, and returns them. */
export async function checkBeforeRestart(
  context: Context,
  ids: readonly string[],
  { hotStandbys = [], resources, isPartial }: StatusReport,
): Promise<readonly SoleInstance[]> {
  if (isPartial === true) return [];
  const cib = await liveCib(context);
  const services = servicesOfConfiguration(cib.configuration).filter(
    ({ name, servers }) => hotStandbys.includes(name) && [name, ...servers].some((id) => ids.includes(id)),
  );
  for (const { name, addresses } of services)
    if (addresses.length > 0 && !reachabilityIn(cib).some(({ service }) => service === name))
      context.remark(
        `note: ${name} is not probed, so this restart does not test whether clients can reach it; for a new release, use: ${sh`systole service deploy ${name}`}`,
      );
  const sole = services.flatMap((service) => {
    const [node, second] = new Set(rowsNamed(resources, service.name).flatMap(({ nodes }) => nodes));
    return node !== undefined && second === undefined ? { service, node } : [];
  });
  for (const { service, node } of sole) await checkStandbys(context, service, node);
  return sole;
}

function testInstance(cib: Cib, { service, node }: SoleInstance): ReturnType<typeof testReachability> {
  const state = stateOf(cib, present());
  const [clone, seat] = [state.instancesByConfigId.get(service.name)?.find(isHotStandby), state.nodeByName.get(node)];
  return clone && seat && testReachability(state, clone, seat);
}

/** @throws SystoleError `failed` if the client probes find the restarted instance unreachable. */
export async function needReachable(context: Context, instance: SoleInstance): Promise<void> {
  const { name } = instance.service;
  const wait = { what: `the client probes of ${name}`, timeoutMs: verdictTimeoutMs, terminal: context.terminal };
  await until(wait, async () => {
    const result = testInstance(await liveCib(context), instance);
    if (result !== undefined && 'reason' in result)
      throw new SystoleError('failed', `the restart has finished, but ${describeStall(name, result)}`);
    return result === undefined;
  });
}
