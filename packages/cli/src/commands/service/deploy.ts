/** `systole service deploy`: runs the procedure, and explains the state in which a failed release has left the service. */
import { reachabilityIn, type ServiceParts, versionsOf } from '@systole/cib';
import { defined, indented, sh, SystoleError } from '@systole/kernel';
import type { Failure } from '@systole/procedures/driven-record';
import { stateOf } from '@systole/procedures/services';
import { serviceNamed } from '@systole/services/parts';
import { deployClaim, planRoll } from '@systole/services/steps/begin-deploy';
import { startedSince } from '@systole/services/steps/copies';
import { awaitNeededServices } from '@systole/services/steps/needed-services';
import { lastInstanceWarning } from '@systole/services/steps/restart-order';
import { present } from '../../host/time-zone.ts';
import { deployOptions } from '../../options/service.ts';
import { durationArgument } from '../../shell/arguments.ts';
import { liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { checkStandbys } from '../../shell/release-checks.ts';
import { deployRelease, releaseIn } from './deploy-release.ts';
import { restartSteps } from './interruptions.ts';
import { serviceRow } from './list.ts';
import { inTurn, runService } from './procedure.ts';
import { announce, logOf, needFulfilled } from './report.ts';

export async function deploy(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, deployOptions, { allowPositionals: true });
  const [name, ...others] = new Set(positionals);
  if (name === undefined) throw new UsageError('service deploy: missing argument NAME');
  const uptime = values['min-uptime'];
  const minUptimeMs = uptime === undefined ? undefined : durationArgument(uptime, '--min-uptime');
  const release = releaseIn(values);
  const isOnceChecked = values['once-checked'] === true;
  if (release !== undefined)
    return await deployRelease(context, [name, ...others], release, { minUptimeMs, isOnceChecked });
  if (isOnceChecked) throw new UsageError('service deploy: --once-checked requires --run');
  if (others.length > 0)
    throw new UsageError('service deploy: several services require --run; otherwise, deploy one after another');
  await inTurn(context, 'deploy', name, async () => {
    await execute(context, awaitNeededServices(startRun(context), [name]));
    const cib = await liveCib(context);
    const plan = planRoll(cib, present(), { name, node: values.node, minUptimeMs });
    const service = serviceNamed(cib.configuration, name);
    await checkStandbys(context, cib, service);
    if (!service.isCloned) context.remark(`${name} runs on one node at a time, so it is unavailable while it restarts`);
    const selection = { name, order: plan.nodes, verdicts: reachabilityIn(cib) };
    for (const text of lastInstanceWarning(selection, 'this restart')) context.remark(text);
    const before = await context.client.status();
    if (context.options.isDryRun) {
      context.steps.push(...restartSteps(cib, before, service));
      return context.answer(
        { service: name, order: plan.nodes },
        `${name} would be restarted on ${plan.nodes.join(', then on ') || 'no node'}.`,
      );
    }
    if (versionsOf(cib.configuration).get(name)?.release !== undefined)
      context.remark(`the stored --run of ${name} is retired, so install the release on new nodes yourself`);
    const claim = deployClaim(plan, before.node);
    // Prints the steps even without a terminal, so that the log of a pipeline shows them.
    const progress = (step: string, hasFailed: boolean): void =>
      hasFailed ? undefined : announce(context, `${step} …`);
    const result = await runService(context, claim, { progress });
    const restarted = Object.keys(result.memory?.roll?.restarted ?? {});
    for (const text of result.warnings ?? []) context.remark(`warning: ${text}`);
    if (result.rollback !== undefined)
      throw await explained(
        context,
        service,
        result.rollback,
        logOf(result),
        restarted,
        result.memory?.roll?.request?.starts,
      );
    await needFulfilled(context, service, { cib, status: before });
    const report = await context.client.status();
    const skipped = report.nodes.filter(
      (one) => (values.node ?? one.name) === one.name && !restarted.includes(one.name),
    );
    if (service.isCloned && skipped.length > 0)
      context.remark(
        `${name} was not running on ${skipped.map((one) => one.name).join(', ')}; it will start there with the release that is installed then`,
      );
    context.answer(
      { ...serviceRow(service, report), restarted },
      restarted.length === 0 ? 'nothing to restart' : `${name} was restarted on ${restarted.toSorted().join(', ')}.`,
    );
  });
}

async function explained(
  context: Context,
  service: ServiceParts,
  { cause, code = 'failed', node: failedNode }: Failure,
  log: string,
  restarted: readonly string[],
  earlierStarts: readonly string[] | undefined,
): Promise<SystoleError> {
  const report = await context.client.status();
  const { name } = service;
  const { nodes, activeNode, addresses } = serviceRow(service, report);
  // The policy engine may have restarted instances that the procedure has not verified yet.
  const started =
    earlierStarts === undefined ? [] : startedSince(stateOf(await liveCib(context), present()), service, earlierStarts);
  const states = report.nodes.flatMap(({ name: node, state, standby }) => {
    const address = node === activeNode && addresses.length > 0 ? `, and has ${addresses.join(', ')}` : '';
    if (node === failedNode) return { node, state: 'failed', text: `failed with the new release${address}` };
    if (restarted.includes(node)) return { node, state: 'restarted', text: `runs the new release${address}` };
    if (started.includes(node) && nodes.includes(node))
      return { node, state: 'running', text: `runs the new release, not verified${address}` };
    if (!service.isCloned && !nodes.includes(node)) return [];
    if (nodes.includes(node))
      return { node, state: 'running', text: `is running${service.isCloned ? ', not restarted' : ''}${address}` };
    if (state !== 'online') return { node, state: 'stopped', text: 'is offline' };
    return { node, state: 'stopped', text: standby === true ? 'is in standby' : 'is stopped, or still starting' };
  });
  const again = sh`systole service deploy ${name}`;
  const meanwhile =
    nodes.length > 0
      ? `It is currently running on ${nodes.join(', ')} with the failed release.`
      : 'Meanwhile, the cluster keeps trying to start it.';
  const advice =
    failedNode === undefined
      ? `To ${code === 'refused' ? 'try again' : 'continue'}, run: ${again}`
      : `Install a fixed release, or the previous one, on all nodes, and run: ${again}\n` +
        (service.isCloned
          ? 'Do that soon: an instance that restarts for another reason would also load the failed release.'
          : meanwhile);
  return new SystoleError(
    code,
    `${cause}${log}\nState of ${name}:${indented(states.map(({ node, text }) => `${node} ${text}`))}\n${advice}`,
    {
      details: {
        ...defined({ node: failedNode }),
        restarted,
        nodes: states.map(({ node, state }) => ({ node, state })),
      },
    },
  );
}
