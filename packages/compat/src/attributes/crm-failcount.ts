/** `crm_failcount`: shows or clears the fail count of a resource on a node. */
import { formatScore, INFINITY, parseScore, resourceIdOf } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { topOf } from '@systole/pe';
import { durationArgument } from '../call/arguments.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { findForAgent } from '../resource/call.ts';
import { requestCleanUp } from '../resource/clean-up.ts';
import { resolveNode } from './store.ts';

const options = {
  resource: ['value', '-r', '--resource', '--resource-id'],
  node: ['value', '-N', '--node', '-U', '--uname'],
  operation: ['value', '-n', '--operation'],
  interval: ['value', '-I', '--interval'],
  query: ['flag', '-G', '--query', '--get-value'],
  delete: ['flag', '-D', '--delete', '--delete-attr'],
  value: ['value', '-v', '--attr-value'],
  quiet: ['flag', '-q', '-Q', '--quiet'],
  obsolete: ['value', '-i', '--attr-id', '-l', '--lifetime'],
} as const;

async function run(call: Call<keyof typeof options>, context: CommandContext): Promise<CommandOutput> {
  const { args } = call;
  // Older scripts clear a count by setting it to 0.
  const action = args
    .inOrder(['query', 'delete', 'value'])
    .findLast(({ name, value }) => name !== 'value' || value === '0');
  if (action === undefined) return failure(exitCodes.usage, 'specify --query or --delete');
  const given = args.value('resource') ?? call.instance;
  if (given === '') return failure(exitCodes.usage, 'specify the resource with --resource');
  const node = resolveNode(call, context, args.value('node'));
  if (node === undefined) return failure(exitCodes.noSuch, `node ${args.value('node') ?? context.self} does not exist`);
  const [operation, interval] = [args.value('operation'), args.value('interval')];
  const isQuiet = args.has('quiet');
  if (action.name !== 'query') {
    const instance = findForAgent(context.clusterState(), given);
    const resource = instance === undefined ? given : topOf(instance, true).id;
    const output = await requestCleanUp(context, { resource, node, operation, interval, isWhole: false });
    return isQuiet ? { ...output, out: [] } : output;
  }

  const intervalMs = durationArgument(interval ?? '0');
  if (!intervalMs.ok) return failure(exitCodes.usage, `--interval: ${intervalMs.error}`);
  const attributes = [...transientAttributes(nodeState(context.cib, node))];
  // Only the instances of a unique clone have their own counts.
  const hasOwn = attributes.some(([name]) => name.startsWith(`fail-count-${given}#`));
  const total = `fail-count-${hasOwn ? given : resourceIdOf(given)}`;
  const detailed = operation === undefined ? total : `${total}#${operation}_${intervalMs.value}`;
  const sumOf = (matches: (name: string) => boolean): number =>
    Math.min(
      INFINITY,
      attributes.reduce((sum, [name, value]) => sum + (matches(name) ? (parseScore(value) ?? 0) : 0), 0),
    );
  const count = sumOf((name) => (operation === undefined ? name.startsWith(`${total}#`) : name === detailed));
  // Before Pacemaker 1.1.17 there was one count for all operations.
  const legacyCount = count === 0 ? sumOf((name) => name === total) : 0;
  const value = formatScore(count + legacyCount);
  return success(isQuiet ? value : `scope=status  name=${legacyCount > 0 ? total : detailed} value=${value}`);
}

export const crmFailcount = defineProgram({ options, ignored: { obsolete: 'Pacemaker ignores them too' }, run });
