/** `systole service deploy --run`: installs one release of one or more services, node by node. */
import type { Release } from '@systole/api';
import { defined, listed, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { parseOptions } from '@systole/services/definition/validation';
import { planRollout } from '@systole/services/keeper/plan-rollout';
import { serviceNamed } from '@systole/services/parts';
import { awaitNeededServices } from '@systole/services/steps/needed-services';
import { onceRefusal } from '@systole/services/steps/once-guard';
import { plannedNodes, together } from '@systole/services/steps/rollout-plan';
import { present } from '../../host/time-zone.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { restartSteps } from './interruptions.ts';
import { serviceRow } from './list.ts';
import { inTurn } from './procedure.ts';
import { needFulfilled } from './report.ts';
import { runRollout } from './versions.ts';

/** @throws UsageError */
export function releaseIn(options: Partial<Record<keyof Release | 'node', string | undefined>>): Release | undefined {
  const { run, undo, test, once, node } = options;
  if ((run ?? undo ?? test ?? once) === undefined) return undefined;
  if (!run) throw new UsageError('service deploy: --once, --test and --undo require --run with a command');
  if (!undo)
    throw new UsageError(
      'service deploy: --run requires --undo, the command that returns a node to the previous release',
    );
  if (once === '') throw new UsageError('service deploy: --once requires a command');
  if (node !== undefined)
    throw new UsageError('service deploy: --run installs the release on all nodes, so --node does not apply');
  const [problem] = parseOptions(defined({ check: test })).problems;
  if (problem !== undefined) throw new UsageError(`service deploy: --test: ${problem.cause}`);
  return { run, undo, ...defined({ test, once }) };
}

export async function deployRelease(
  context: Context,
  names: readonly [string, ...string[]],
  release: Release,
  { minUptimeMs, isOnceChecked }: { readonly minUptimeMs: number | undefined; readonly isOnceChecked: boolean },
): Promise<void> {
  const [{ isDryRun }, [name, ...others]] = [context.options, names];
  await inTurn(context, 'service-release', name, async () => {
    await execute(context, awaitNeededServices(startRun(context), names));
    const [cib, status] = [await liveCib(context), await context.client.status()];
    if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service deploy" requires quorum');
    const services = names.map((one) => serviceNamed(cib.configuration, one));
    const request = { name, release, isDryRun, ...(others.length > 0 && { others }) };
    const { version, warnings } = await context.client.createVersion(request);
    const plan = {
      ...together(services.map((one) => planRollout(cib, present(), one, { kind: 'release', version, minUptimeMs }))),
      ...(release.once !== undefined && { hasOnce: true as const }),
      ...(isOnceChecked && { isOnceChecked }),
    };
    const refusal = onceRefusal(cib, plan);
    if (refusal !== undefined) throw refused(refusal.cause);
    for (const text of warnings) context.remark(text);
    for (const one of services.filter(({ isCloned }) => !isCloned))
      context.remark(`${one.name} runs on one node at a time, so it is unavailable while it restarts`);
    if (isDryRun) {
      context.steps.push(...services.flatMap((one) => restartSteps(cib, status, one)));
      const once = release.once === undefined ? '' : ' --once would run on the first of them that has an instance.';
      return context.answer(
        { service: name, ...(others.length > 0 && { others }), nodes: plannedNodes(plan) },
        `The release would be installed on ${plannedNodes(plan).join(', ')}, one node at a time.${once}`,
      );
    }
    const nodes = await runRollout(context, plan, status);
    await needFulfilled(context, { ids: services.flatMap(({ ids }) => ids) }, { cib, status });
    const report = await context.client.status();
    const [row, ...rows] = services.map((one) => serviceRow(one, report));
    context.answer(
      { ...row, ...(rows.length > 0 && { others: rows }), version, deployed: nodes },
      `${listed(names)} ${rows.length > 0 ? 'were' : 'was'} deployed on ${nodes.join(', then on ')} (version ${version}).`,
    );
  });
}
