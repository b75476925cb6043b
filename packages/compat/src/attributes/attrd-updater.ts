/**
 * `attrd_updater`: transient node attributes.
 *
 * Pacemaker keeps private attributes (`--private`) out of its CIB. We store them with the others, because other nodes read them, but a
 * change does not abort the current transition: agents write them during a promotion, which would otherwise never finish.
 */
import { durationArgument } from '../call/arguments.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { element } from '../call/result-xml.ts';
import { latestValue, resolveNode, writeTransient } from './store.ts';

const options = {
  name: ['value', '-n', '--name'],
  update: ['value', '-v', '-U', '--update'],
  updateBoth: ['value', '-B', '--update-both'],
  updateDelay: ['flag', '-Y', '--update-delay'],
  delete: ['flag', '-D', '--delete'],
  query: ['flag', '-Q', '--query'],
  refresh: ['flag', '-R', '--refresh'],
  node: ['value', '-N', '--node'],
  all: ['flag', '-A', '--all'],
  private: ['flag', '-p', '--private'],
  delay: ['value', '-d', '--delay'],
  set: ['value', '-s', '-S', '--set', '--section'],
  lifetime: ['value', '-l', '--lifetime'],
  wait: ['value', '-W', '--wait'],
  quiet: ['flag', '-q', '--quiet'],
} as const;

async function run(call: Call<keyof typeof options>, context: CommandContext): Promise<CommandOutput> {
  const { args } = call;
  const action = args.last(['update', 'updateBoth', 'updateDelay', 'delete', 'query', 'refresh']) ?? 'query';
  if (action === 'refresh') return publishPending(context);
  const name = args.value('name');
  if (name === undefined) return failure(exitCodes.usage, 'specify the attribute with --name');
  if (action === 'updateDelay')
    return { ...success(), errors: ['warning: a delay is not stored; pass --delay with every update that needs it'] };
  const node = resolveNode(call, context, args.value('node'));
  const isPrivate = args.has('private');
  if (node === undefined) return failure(exitCodes.noSuch, `node ${args.value('node') ?? ''} does not exist`);
  if (action === 'query') return query(context, name, args.has('all') ? undefined : node, args.has('node'));
  const value = action === 'delete' ? undefined : args.value(action);
  if (isPrivate) return writeTransient(context, node, [name], value, { isPrivate });
  const delay = durationArgument(args.value('delay') ?? '0');
  const output = await writeTransient(
    context,
    node,
    [name],
    value,
    delay.ok && delay.value > 0 ? { dampenMs: delay.value } : {},
  );
  // Agents pass one of their parameters as the delay, and a failure here would fail their monitor.
  return delay.ok ? output : { ...output, errors: [...output.errors, `warning: --delay is ignored: ${delay.error}`] };
}

/** Ends the delay of this member's dampened updates. */
async function publishPending(context: CommandContext): Promise<CommandOutput> {
  for (const { id, name: node = id } of context.cib.status.nodes) {
    for (const [name, value] of context.pendingAttributes?.(node) ?? []) {
      const output = await writeTransient(context, node, [name], value ?? undefined);
      if (output.errors.length > 0) return output;
    }
  }
  return success();
}

function query(context: CommandContext, name: string, node: string | undefined, isNamed: boolean): CommandOutput {
  const all = context.cib.status.nodes.flatMap((state) => {
    const value = latestValue(context, state.name ?? state.id, name);
    return value === undefined ? [] : [{ host: state.name ?? state.id, value }];
  });
  const found = all.filter(({ host }) => node === undefined || host === node);
  // Pacemaker answers with an empty value if only other nodes have the attribute.
  const rows = found.length === 0 && isNamed && all.length > 0 ? [{ host: node ?? '', value: '' }] : found;
  if (rows.length === 0) return failure(exitCodes.noSuch, `attribute ${name} does not exist`);
  return {
    ...success(...rows.map(({ host, value }) => `name="${name}" host="${host}" value="${value}"`)),
    xml: rows.map(({ host, value }) => element('attribute', { name, value, host })),
  };
}

export const attrdUpdater = defineProgram({
  options,
  formats: ['xml'],
  ignored: {
    set: 'each node has one set of transient attributes',
    lifetime: 'Pacemaker ignores it too: the lifetime is always until the node leaves',
    wait: 'an update without a delay returns only after it has been replicated',
    quiet: 'Pacemaker ignores it too',
  },
  run,
});
