/** `systole service deploy`: runs the procedure, and explains the state in which a failed release has left the service. */
import type { StatusReport } from '@systole/api';
import { resourceIdOf, type ServiceParts } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { deploy as deploySteps, type DeployFailure, planDeploy } from '@systole/procedures/deploy';
import { call, type Steps } from '@systole/procedures/host';
import { serviceNamed } from '@systole/procedures/service-parts';
import { deployOptions } from '../../options/service.ts';
import { durationArgument } from '../../shell/arguments.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError, UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { serviceRow } from './list.ts';
import { announce, indented, logAfter } from './report.ts';

/** Longer than two monitor intervals of a hot standby. */
const minUptimeMs = 5000;

export async function deploy(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, deployOptions, { allowPositionals: true });
  const [name, extra] = positionals;
  if (name === undefined) throw new UsageError('service deploy: missing argument NAME');
  if (extra !== undefined) throw new UsageError(`service deploy: unexpected argument "${extra}"`);
  const uptime = values['min-uptime'];
  const request = {
    name,
    node: values.node,
    minUptimeMs: uptime === undefined ? minUptimeMs : durationArgument(uptime, '--min-uptime'),
  };
  const seen = await execute(context, call('observe'));
  const order = planDeploy(seen, request);
  const service = serviceNamed(seen.cib.configuration, name);
  await checkStandbys(context, service);
  if (!service.isCloned) context.remark(`${name} runs on one node at a time, so it is unavailable while it restarts`);
  if (context.options.isDryRun)
    return context.answer(
      { service: name, order },
      `${name} would be restarted on ${order.join(', then on ') || 'no node'}.`,
    );
  let restarted: readonly string[];
  try {
    restarted = await execute(context, announced(context, deploySteps(startRun(context), request)));
  } catch (error) {
    throw error instanceof SystoleError && 'restarted' in error.details
      ? await explained(context, service, error)
      : error;
  }
  const report = await context.client.status();
  const row = serviceRow(service, report);
  const skipped = report.nodes.filter((one) => (values.node ?? one.name) === one.name && !restarted.includes(one.name));
  if (service.isCloned && skipped.length > 0)
    context.remark(
      `${name} was not running on ${skipped.map((one) => one.name).join(', ')}; it will start there with the release that is installed then`,
    );
  context.answer(
    { ...row, restarted },
    restarted.length === 0 ? 'nothing to restart' : `${name} was restarted on ${restarted.toSorted().join(', ')}.`,
  );
}

/** Prints the steps even without a terminal, so that the log of a pipeline shows them. */
function* announced<Result>(context: Context, steps: Steps<Result>): Steps<Result> {
  for (let next = steps.next(); ;) {
    if (next.done === true) return next.value;
    let answer: unknown;
    try {
      if (next.value.name === 'progress') announce(context, `${String(next.value.args[0])} …`);
      else answer = yield next.value;
    } catch (error) {
      next = steps.throw(error);
      continue;
    }
    next = steps.next(answer);
  }
}

/** A standby that fails its check has the same release, so the restart would probably fail too. */
async function checkStandbys(context: Context, { name, servers }: ServiceParts): Promise<void> {
  const { standbyProblems = [], recentDifferences = [] } = await context.client.getResilience({ wait: true });
  const own = [...standbyProblems, ...recentDifferences].filter(({ primitives }) =>
    primitives.some((id) => servers.includes(id)),
  );
  const { failures } = await context.client.status();
  // A node on which an earlier release has failed is restarted first, which decides better than its check.
  const isBroken = (node: string): boolean =>
    failures.some((one) => one.node === node && servers.includes(resourceIdOf(one.resource)));
  const failed = own.filter(({ kind, node }) => kind === 'command' && !isBroken(node)).map(({ text }) => text);
  if (failed.length > 0 && !context.options.isForced)
    throw new SystoleError(
      'refused',
      `${name} was not restarted:${indented(failed)}\nFix the release, or use --force.`,
    );
  for (const { text } of own) context.remark(`warning: ${text}`);
}

function causeOn(
  node: string,
  { servers }: ServiceParts,
  { failures, degraded = [] }: StatusReport,
): string | undefined {
  const isOwn = (one: { readonly resource: string; readonly node: string }): boolean =>
    one.node === node && servers.includes(resourceIdOf(one.resource));
  const last = failures
    .filter(isOwn)
    .toSorted((a, b) => a.last - b.last)
    .at(-1);
  return degraded.find(isOwn)?.reason ?? (last?.result?.exitReason || last?.reason);
}

async function explained(context: Context, service: ServiceParts, error: SystoleError): Promise<SystoleError> {
  const report = await context.client.status().catch(ignoreRequestError);
  if (report === undefined) return error;
  const { name } = service;
  const { node: failedNode, restarted } = error.details as unknown as DeployFailure;
  const { nodes, activeNode, addresses } = serviceRow(service, report);
  const states = report.nodes.flatMap(({ name: node, state, standby }) => {
    const address = node === activeNode && addresses.length > 0 ? `, and has ${addresses.join(', ')}` : '';
    if (node === failedNode) return { node, state: 'failed', text: `failed with the new release${address}` };
    if (restarted.includes(node)) return { node, state: 'restarted', text: `runs the new release${address}` };
    if (!service.isCloned && !nodes.includes(node)) return [];
    if (nodes.includes(node))
      return { node, state: 'running', text: `is running${service.isCloned ? ', not restarted' : ''}${address}` };
    if (state !== 'online') return { node, state: 'stopped', text: 'is offline' };
    return { node, state: 'stopped', text: standby === true ? 'is in standby' : 'is stopped, or still starting' };
  });
  const cause = failedNode && causeOn(failedNode, service, report);
  const again = sh`systole service deploy ${name}`;
  const advice =
    failedNode === undefined
      ? `To ${error.code === 'refused' ? 'try again' : 'continue'}, run: ${again}`
      : `Install a fixed release, or the previous one, on all nodes, and run: ${again}\n` +
        (service.isCloned
          ? 'Do that soon: an instance that restarts for another reason would also load the failed release.'
          : 'Meanwhile, the cluster keeps trying to start it on all nodes.');
  return new SystoleError(
    error.code,
    `${error.message}${cause ? `: ${cause}` : ''}${await logAfter(context, name, error)}\n` +
      `State of ${name}:${indented(states.map(({ node, text }) => `${node} ${text}`))}\n${advice}`,
    { details: { ...error.details, nodes: states.map(({ node, state }) => ({ node, state })) } },
  );
}
