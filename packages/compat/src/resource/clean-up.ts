/** `crm_resource --cleanup`, `--refresh` and `--fail`; also `crm_failcount --delete`. */
import { resourceIdOf } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { rowsNamed } from '@systole/diagnostics/findings/names';
import { cleanUpTargets } from '@systole/language/edits/clean-up';
import { topOf } from '@systole/pe';
import { durationArgument } from '../call/arguments.ts';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  outputOf,
  success,
} from '../call/command-context.ts';
import { activeNodesOf, type CallAbout, type Output, type ResourceCall } from './call.ts';

export interface CleanUp {
  /** All resources if undefined. */
  readonly resource: string | undefined;
  /** All nodes if undefined. */
  readonly node: string | undefined;
  readonly operation: string | undefined;
  readonly interval: string | undefined;
  /** Clears the whole history, and not only failures. */
  readonly isWhole: boolean;
}

export async function requestCleanUp(
  context: CommandContext,
  { resource, node, operation, interval = '0', isWhole }: CleanUp,
): Promise<CommandOutput> {
  const intervalMs = durationArgument(interval);
  if (!intervalMs.ok) return failure(exitCodes.usage, `--interval: ${intervalMs.error}`);
  const resources = resource === undefined ? [] : context.status().resources;
  const hasHistory = context.cib.status.nodes.some(({ history }) =>
    history.some(({ id }) => [id, resourceIdOf(id)].includes(resource ?? '')),
  );
  if (resource !== undefined && rowsNamed(resources, resource).length === 0 && !hasHistory)
    return failure(exitCodes.noSuch, `resource ${resource} does not exist`);
  const filter = operation === undefined ? {} : { operation, intervalMs: intervalMs.value };
  const lines = new Set<string>();
  for (const target of cleanUpTargets(resources, { resource, node }, 'resource')) {
    const answer = await context.request({ type: 'cleanUp', isWhole, ...target, ...filter });
    if (!answer.ok) return outputOf(answer);
    lines.add(`Cleaned up ${target.resource ?? 'all resources'} on ${target.node ?? 'all nodes'}`);
  }
  return success(...lines);
}

/** A member stands for its whole group, clone or bundle, unless `--force` is given. */
export async function cleanUp({ args, command, context, name, resource, node }: ResourceCall): Promise<CommandOutput> {
  const isWhole = command === 'refresh';
  const named = name === '' ? undefined : name;
  const output = await requestCleanUp(context, {
    resource: resource === undefined || args.has('force') ? named : topOf(resource, true).id,
    node: node?.name,
    operation: isWhole ? undefined : args.value('operation'),
    interval: isWhole ? undefined : args.value('interval'),
    isWhole,
  });
  return args.has('quiet') ? { ...output, out: [] } : output;
}

/** Agents report a failure that they detect outside a monitor, and the cluster recovers from it. */
export function markFailed({ context, state, name, resource, node }: CallAbout): Output {
  if (resource.kind !== 'primitive')
    return failure(exitCodes.invalidArgument, `${name} is a ${resource.kind}; only a primitive can fail`);
  const where = node?.name ?? context.self;
  const histories = nodeState(context.cib, where)?.history ?? [];
  const recorded = [name, resource.configId].find((one) => histories.some(({ id }) => id === one));
  const nodes = (state.instancesByConfigId.get(resource.configId) ?? []).flatMap(activeNodesOf);
  if (recorded === undefined || !nodes.some((one) => one.name === where))
    return failure(exitCodes.noSuch, `${name} is not running on ${where}`);
  return context.request({ type: 'markFailed', resource: recorded, node: where }).then((answer) => outputOf(answer));
}
