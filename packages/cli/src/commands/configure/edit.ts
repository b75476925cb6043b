/**
 * The `configure` level. A one-shot command commits immediately; scripts and the interactive shell collect edits until
 * `commit`.
 */
import { maskedCommand, optionValue, resourceMeta } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Item } from '@systole/language/model/items';
import { readValue } from '@systole/language/model/values';
import { commitSession } from '../../editing/commit.ts';
import { asStatement, isCollecting, openSession } from '../../editing/editing-session.ts';
import { executeStatement } from '../../editing/execute-statement.ts';
import type { Level } from '../../interpreter/command-tree.ts';
import type { Context } from '../../shell/context.ts';
import { unknownOption } from '../../shell/unknown-option.ts';
import { configureOptions } from '../../options/configure.ts';
import { toXml } from './files.ts';

/** Runs a configuration statement as a command. */
export async function statement(context: Context, words: readonly string[]): Promise<void> {
  if (words.includes('--to-xml')) return toXml(context, words);
  await executeStatement(context, asStatement(words));
  if (!isCollecting(context)) await commitSession(context, maskedCommand(['configure', ...words]));
}

/**
 * `systole configure` without a subcommand: opens the interactive shell at that level, or runs a script from standard
 * input or `--file`.
 */
export async function configure(context: Context, args: readonly string[], root: Level): Promise<number | void> {
  if (args.includes('--to-xml')) return toXml(context, args);
  if (args[0] !== undefined) throw unknownOption(args[0], configureOptions);
  const { file } = context.options;
  if (file === undefined && context.terminal.isInteractive && context.interact !== undefined)
    return await context.interact('configure');
  const { runConfigureScript } = await import('../../interpreter/configure-script.ts');
  return await runConfigureScript(context, root, file);
}

/** Sets operation timeouts to the agent's recommendations, including those of start and stop if they are not configured. */
export async function defaultTimeouts(context: Context, ids: readonly string[]): Promise<void> {
  const session = await openSession(context);
  const { describeAgent } = await import('../../host/installed-agents.ts');
  const { withRecommendedTimeouts } = await import('@systole/admission/lint/timeouts');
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
    const container = session.draft.containerOf(id);
    const parent = container?.kind === 'group' ? session.draft.containerOf(container.id) : container;
    const migrates = optionValue(resourceMeta['allow-migrate'], readValue(item, 'meta', 'allow-migrate'));
    const implied = [
      ...(parent?.kind === 'clone' && optionValue(resourceMeta.promotable, readValue(parent, 'meta', 'promotable'))
        ? ['promote', 'demote']
        : []),
      ...(migrates ? ['migrate_to', 'migrate_from'] : []),
    ];
    const { operations } = item.value;
    const list = withRecommendedTimeouts(item.value, describeAgent(agent), implied);
    session.draft.update({ ...item, value: { ...item.value, operations: { ...operations, list } } } as Item);
  }
  if (!isCollecting(context)) await commitSession(context, `configure default-timeouts ${ids.join(' ')}`);
}
