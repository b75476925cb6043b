/** `crm_resource`: parameters, meta attributes and utilization of resources, where they run, bans, what counts as failed. */
import { allPrimitives } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { executionStatusWord } from '@systole/kernel';
import { durationArgument, lastOf, type OptionTable, readArguments, textOf } from './call/old-arguments.ts';
import { withoutInstance } from './attributes.ts';
import {
  type AgentCall,
  failure,
  type CommandContext,
  exitCodes,
  type CommandOutput,
  outputOf,
  resultXml,
  success,
} from './call/command-context.ts';
import { agentOf } from './monitor/facts.ts';
import { digests } from './resource-digests.ts';
import { clear, move } from './resource-moves.ts';
import { attributeList, configurationOf, constraintsOf, listResources, locateXml, why } from './resource-queries.ts';
import { lineOf, nodesOf, put, valueFor } from './resource-settings.ts';
import { readTimeout, restart, waitUntilIdle } from './resource-restart.ts';

export const resourceOptions: OptionTable = {
  resource: ['value', '-r', '--resource'],
  get: ['value', '-g', '--get-parameter'],
  put: ['value', '-p', '--set-parameter', '--parameter'],
  drop: ['value', '-d', '--delete-parameter'],
  value: ['value', '-v', '--parameter-value', '--property-value'],
  meta: ['flag', '-m', '--meta'],
  utilization: ['flag', '-z', '--utilization'],
  locate: ['flag', '-W', '--locate'],
  ban: ['flag', '-B', '--ban'],
  move: ['flag', '-M', '--move'],
  clear: ['flag', '-U', '--clear', '--un-move'],
  expired: ['flag', '-e', '--expired'],
  cleanup: ['flag', '-C', '--cleanup'],
  refresh: ['flag', '-R', '--refresh'],
  fail: ['flag', '-F', '--fail'],
  operations: ['flag', '-O', '--list-operations', '-o', '--list-all-operations'],
  list: ['flag', '-l', '--list-raw'],
  status: ['flag', '-L', '--list'],
  xml: ['flag', '-q', '--query-xml', '-w', '--query-xml-raw'],
  constraints: ['flag', '-a', '--constraints', '-A', '--stack'],
  why: ['flag', '-Y', '--why'],
  wait: ['flag', '--wait'],
  restart: ['flag', '--restart'],
  digests: ['flag', '--digests'],
  operation: ['value', '-n', '--operation'],
  interval: ['value', '-I', '--interval'],
  output: ['value', '--output-as'],
  recursive: ['flag', '--recursive'],
  node: ['value', '-N', '--node', '-H', '--host-uname'],
  lifetime: ['value', '-u', '--lifetime'],
  quiet: ['flag', '-Q', '--quiet'],
  force: ['flag', '-f', '--force'],
  promoted: ['flag', '--promoted', '--master'],
  timeout: ['value', '-T', '--timeout'],
  verbose: ['flag', '-V', '--verbose'],
};

export async function crmResource(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const read = readArguments(resourceOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crm_resource: ${read.error}`);
  const { options } = read.value;
  const text = (name: string): string | undefined => textOf(options, name);
  if (options.has('list')) return success(...allPrimitives(context.cib.configuration.resources).map(({ id }) => id));
  const isXml = text('output') === 'xml';
  if (options.has('status')) return listResources(call, context, isXml);
  const resource = text('resource');
  const node = text('node');
  const timeout = readTimeout(text('timeout'));
  if (timeout === undefined) return failure(exitCodes.usage, 'crm_resource: --timeout is a number of seconds');
  if (options.has('wait')) return waitUntilIdle(context, timeout);
  if (options.has('why')) return why(context, resource, node);
  if (options.has('operations')) return success(...operations(context, resource, node));
  if (options.has('cleanup') || options.has('refresh')) {
    if (resource !== undefined && !isKnown(context, withoutInstance(resource)))
      return failure(exitCodes.noSuch, `there is no resource ${resource}`);
    const operation = text('operation');
    const interval = durationArgument(text('interval') ?? '0');
    if (!interval.ok) return failure(exitCodes.usage, `crm_resource: --interval: ${interval.error}`);
    const selected = {
      ...(resource === undefined ? {} : { resource }),
      ...(node === undefined ? {} : { node }),
      ...(operation === undefined ? {} : { operation, intervalMs: interval.value }),
    };
    return outputOf(await context.request({ type: 'cleanUp', isWhole: options.has('refresh'), ...selected }));
  }
  if (options.has('clear') && options.has('expired')) return clear(context, { resource, node, isExpiredOnly: true });
  if (resource === undefined) return failure(exitCodes.usage, 'which resource? use --resource');
  if (options.has('fail')) return markFailed(context, resource, node ?? context.self);
  if (options.has('locate')) {
    return isXml ? locateXml(call, context, resource) : locate(context, resource, options.has('quiet'));
  }
  if (options.has('xml')) return configurationOf(context, resource);
  if (options.has('constraints')) return constraintsOf(context, resource);
  if (options.has('digests')) return digests(call, context, resource, node, read.value.rest, isXml);
  if (options.has('restart')) return restart(context, withoutInstance(resource), timeout);
  const constrained = lastOf(read.value, ['ban', 'move']);
  if (constrained !== undefined) {
    return move(context, resource, node, constrained === 'ban' ? 'ban' : 'move', {
      isPromoted: options.has('promoted'),
      lifetime: text('lifetime'),
    });
  }
  if (options.has('clear')) return clear(context, { resource, node, isExpiredOnly: false });

  const kind = options.has('utilization') ? 'utilization' : options.has('meta') ? 'meta' : 'parameters';
  const wanted = text('get');
  if (wanted !== undefined) {
    const { configuration } = context.cib;
    const line = lineOf(configuration.resources, withoutInstance(resource));
    if (line.length === 0) return failure(exitCodes.noSuch, `there is no resource ${resource}`);
    const value = valueFor(configuration, line, kind, wanted);
    if (value === undefined) return failure(exitCodes.noSuch, `${resource} has no ${wanted}`);
    return isXml ? resultXml(call, attributeList(wanted, value)) : success(value);
  }
  const name = text('put') ?? text('drop');
  if (name === undefined) return failure(exitCodes.usage, 'what is to be done with it?');
  const value = options.has('put') ? (text('value') ?? '') : null;
  return put(context, { resource, kind, name, value });
}

/** Configured, or removed and still remembered somewhere. */
const isKnown = ({ cib }: CommandContext, resource: string): boolean =>
  lineOf(cib.configuration.resources, resource).length > 0 ||
  cib.status.nodes.some(({ history }) => history.some(({ id }) => withoutInstance(id) === resource));

/** Agents that find out on their own that something is wrong say so, and the cluster recovers it. */
async function markFailed(context: CommandContext, asked: string, node: string): Promise<CommandOutput> {
  const histories = nodeState(context.cib, node)?.history ?? [];
  const known = [asked, withoutInstance(asked)].find((name) => histories.some(({ id }) => id === name));
  const runs = context
    .status()
    .resources.some(({ rsc, nodes }) => withoutInstance(rsc) === withoutInstance(asked) && nodes.includes(node));
  if (known === undefined || !runs) return failure(exitCodes.noSuch, `${asked} does not run on ${node}`);
  return outputOf(await context.request({ type: 'markFailed', resource: known, node }));
}

function locate(context: CommandContext, asked: string, isQuiet: boolean): CommandOutput {
  const nodes = nodesOf(context, asked);
  if (nodes.length === 0 && lineOf(context.cib.configuration.resources, withoutInstance(asked)).length === 0) {
    return failure(exitCodes.noSuch, `there is no resource ${asked}`);
  }
  if (nodes.length === 0) return isQuiet ? success() : success(`resource ${asked} is NOT running`);
  return success(
    ...nodes.map(({ node, isPromoted }) =>
      isQuiet ? node : `resource ${asked} is running on: ${node}${isPromoted ? ' Promoted' : ''}`,
    ),
  );
}

/** A line each; agents look at its last word: `pending` or `complete`. */
function operations(
  context: CommandContext,
  resource: string | undefined,
  node: string | undefined,
): readonly string[] {
  const { resources } = context.status();
  const roleOf = (id: string): string => resources.find(({ rsc }) => withoutInstance(rsc) === id)?.role ?? 'Stopped';
  return context.cib.status.nodes
    .filter((state) => node === undefined || (state.name ?? state.id) === node)
    .flatMap((state) =>
      state.history
        .filter(({ id }) => resource === undefined || id === resource)
        .flatMap(({ id, agent, operations: records }) =>
          records.map(
            ({ key, id: recordId, callId, exitCode, status }) =>
              `${id}\t(${agentOf({ agent })}):\t ${roleOf(withoutInstance(id))}: ${key ?? recordId} ` +
              `(node=${state.name ?? state.id}, call=${callId}, rc=${exitCode}): ` +
              executionStatusWord(status),
          ),
        ),
    );
}
