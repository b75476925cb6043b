/**
 * The level `configure`. A one-shot command edits and commits at once; in a script or the interactive shell edits are
 * collected until `commit`.
 */
import { SystoleError } from '@systole/kernel';
import { commitSession } from '../../editing/commit.ts';
import { asStatement, isCollecting, openSession } from '../../editing/editing-session.ts';
import { executeStatement } from '../../editing/execute-statement.ts';
import type { Level } from '../../interpreter/command-tree.ts';
import type { Item } from '@systole/language/items';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { toXml } from './files.ts';

/** A statement of the language as a command. */
export async function statement(context: Context, words: readonly string[]): Promise<void> {
  if (words.includes('--to-xml')) return toXml(context, words);
  await executeStatement(context, asStatement(words));
  if (!isCollecting(context)) await commitSession(context, `configure ${words.join(' ')}`);
}

/** `systole configure` alone: the interactive shell in that level, or a script from standard input or from `--file`. */
export async function configure(context: Context, args: readonly string[], root: Level): Promise<number | void> {
  if (args.includes('--to-xml')) return toXml(context, args);
  if (args.length > 0)
    throw new UsageError(`configure has no option "${args[0] ?? ''}"`, '  options: --base FILE --file FILE --to-xml');
  const { file } = context.options;
  if (file === undefined && context.terminal.isInteractive && context.interact !== undefined)
    return await context.interact('configure');
  const { runConfigureScript } = await import('../../interpreter/configure-script.ts');
  return await runConfigureScript(context, root, file);
}

/** Timeouts of operations as the agents advise them; an operation of which an agent says nothing is left alone. */
export async function defaultTimeouts(context: Context, ids: readonly string[]): Promise<void> {
  const session = await openSession(context);
  const { describeAgent } = await import('../../shell/installed-agents.ts');
  for (const id of ids) {
    const item = session.draft.need(id);
    if (item.kind !== 'primitive' && item.kind !== 'template')
      throw new SystoleError('refused', `${id} is a ${item.kind}; only primitives have operations`);
    const template =
      item.kind === 'primitive' && item.value.template !== undefined
        ? session.draft.find(item.value.template)
        : undefined;
    const agent = item.value.agent ?? (template?.kind === 'template' ? template.value.agent : undefined);
    if (agent === undefined) throw new SystoleError('notFound', `${id} has no agent`);
    const { actions } = describeAgent(agent);
    const { operations } = item.value;
    const list = operations.list.map((operation) => {
      const advised =
        actions.find(({ name, role }) => name === operation.name && role === operation.role) ??
        actions.find(({ name }) => name === operation.name);
      return advised?.timeoutMs === undefined ? operation : { ...operation, timeout: `${advised.timeoutMs / 1000}s` };
    });
    session.draft.update({ ...item, value: { ...item.value, operations: { ...operations, list } } } as Item);
  }
  if (!isCollecting(context)) await commitSession(context, `configure default-timeouts ${ids.join(' ')}`);
}
