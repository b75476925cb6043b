/** `systole service reload`: reloads a service's units gracefully, one node at a time. It changes nothing in the CIB. */
import { randomUUID } from 'node:crypto';
import type { ReloadResult, ServiceReloadRequest } from '@systole/api';
import type { ServiceParts } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { noNode } from '@systole/language/edits/operation';
import { isKnownToRun } from '@systole/pe/services';
import { markLog } from '@systole/services/execution/logs';
import { serviceNamed } from '@systole/services/parts';
import { admitReload, judgeReload } from '@systole/services/steps/reload';
import { reloadOrder } from '@systole/services/steps/restart-order';
import { reloadOptions } from '../../options/service-reload.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute } from '../../shell/procedure.ts';
import { noteIfNotProbed, runStandbyChecks } from '../../shell/release-checks.ts';
import { until } from '../../shell/until.ts';

/** The members enforce shorter timeouts. This only catches one that hangs. */
const stepTimeoutMs = 600_000;

export async function reload(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, reloadOptions, { allowPositionals: true });
  const [name, extra] = positionals;
  if (name === undefined) throw new UsageError('service reload: missing argument NAME');
  if (extra !== undefined) throw new UsageError(`service reload: unexpected argument "${extra}"`);
  const [{ configuration }, report] = await Promise.all([context.client.cib(), context.client.status()]);
  const { nodes, reachability: verdicts = [] } = report;
  const service = serviceNamed(configuration, name);
  const names = nodes.map((one) => one.name);
  if (values.node !== undefined && !names.includes(values.node)) throw noNode(values.node, names);
  const isWanted = (node: string): boolean => (values.node ?? node) === node;
  const currentOrder = async (): Promise<readonly string[]> => {
    const status = await context.client.status();
    return reloadOrder(service, status.resources.filter(isKnownToRun), status.reachability).filter(isWanted);
  };

  if (service.servers.length === 0) throw new SystoleError('refused', `${name} has no server to reload`);
  const order = await currentOrder();
  if (order.length === 0) {
    const where = values.node === undefined ? '' : ` on ${values.node}`;
    return context.answer(
      { service: name, reloaded: [] },
      `${name} is not running${where}, so there is nothing to reload.`,
    );
  }
  const online = nodes.filter((one) => one.state === 'online' && isWanted(one.name)).map((one) => one.name);
  const plan = { name, order, verdicts, isForced: context.options.isForced };
  const checks = await runStep(context, { name, step: 'check', nodes: [...new Set([...online, ...order])] });
  for (const text of admitReload(plan, checks)) context.remark(text);
  await warnOfDifferences(context, service);
  noteIfNotProbed(context, service, report);
  if (context.options.isDryRun)
    return context.answer({ service: name, order }, `${name} would be reloaded on ${order.join(', then on ')}.`);

  const reloaded: string[] = [];
  const unconfirmed = new Set<string>();
  for (;;) {
    // The order is decided again before each node, because the address may have moved.
    const [node, ...left] = (await currentOrder()).filter((one) => order.includes(one) && !reloaded.includes(one));
    if (node === undefined) break;
    const readLog = await execute(context, markLog(name, node, Date.now()));
    const result = (await runStep(context, { name, step: 'reload', nodes: [node] })).get(node);
    const { problems, warning } = judgeReload(plan, node, result);
    if (warning !== undefined) context.remark(`warning: ${warning}`);
    if (problems.length > 0) throw failure(name, problems, await execute(context, readLog()), { node, reloaded, left });
    reloaded.push(node);
    for (const unit of result?.units ?? []) if (result?.confirmed?.includes(unit) !== true) unconfirmed.add(unit);
  }
  for (const node of order.filter((one) => !reloaded.includes(one)))
    context.remark(`warning: ${name} has stopped on ${node}, and was not reloaded there`);
  const doubt = `\nUnconfirmed: Systole cannot tell whether ${[...unconfirmed].join(', ')} accepted the configuration; see: ${sh`systole service logs ${name}`}`;
  context.answer(
    { service: name, reloaded, unconfirmed: [...unconfirmed] },
    `${name} was reloaded on ${reloaded.join(', then on ') || 'no node'}.${unconfirmed.size === 0 ? '' : doubt}`,
  );
}

/** Returns the results of the nodes that responded. */
async function runStep(
  context: Context,
  step: Omit<ServiceReloadRequest, 'id'>,
): Promise<ReadonlyMap<string, ReloadResult>> {
  const id = randomUUID();
  const results = new Map<string, ReloadResult>();
  let { nodes } = step;
  const what = `the ${step.step === 'check' ? 'configuration check' : 'reload'} of ${step.name} on ${nodes.join(', ')}`;
  context.terminal.progress(`waiting for ${what}`);
  await until({ what, timeoutMs: stepTimeoutMs, terminal: context.terminal }, async () => {
    const { parts } = await context.client.reloadService({ ...step, id, nodes });
    for (const part of parts) if (part.reload !== undefined) results.set(part.node, part.reload);
    nodes = nodes.filter((node) => !results.has(node) && parts.some((part) => part.node === node));
    return nodes.length === 0;
  });
  return results;
}

/** A certificate that was renewed on one node is still reloaded there, because the old one may be about to expire. */
async function warnOfDifferences(context: Context, { servers }: ServiceParts): Promise<void> {
  for (const { kind, primitives, text } of await runStandbyChecks(context))
    if (kind === 'files' && primitives.some((id) => servers.includes(id)))
      context.remark(`warning: ${text}; to have Systole copy files, list them in --files`);
}

function failure(
  name: string,
  problems: readonly string[],
  log: string,
  details: { readonly node: string; readonly reloaded: readonly string[]; readonly left: readonly string[] },
): SystoleError {
  const { node, reloaded, left } = details;
  const lines = [
    `the reload of ${name} failed on ${node}: ${problems.join('; ')}${log}`,
    ...(reloaded.length > 0 ? [`Reloaded: ${reloaded.join(', ')}`] : []),
    ...(left.length > 0 ? [`Still running with the previous configuration: ${left.join(', ')}`] : []),
    `Fix or restore the files on all nodes, and run: ${sh`systole service reload ${name}`}`,
  ];
  return new SystoleError('failed', lines.join('\n'), { details });
}
