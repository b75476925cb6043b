/**
 * `systole history configurations`, `show`, `diff` and `restore`, and `configure undo`: inspects and restores previous
 * configurations.
 */
import { existsSync } from 'node:fs';
import type { ConfigurationRow } from '@systole/api';
import { type Configuration, diff, emptyCib, withoutFacts } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/model/items';
import { printConfiguration } from '@systole/language/session';
import { diffItems } from '@systole/diagnostics/decision/diff';
import { table } from '../../render/table.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import type { Context } from '../../shell/context.ts';
import { printWarnings } from '../../shell/admission.ts';
import { UsageError } from '../../shell/failure.ts';
import { waitIfAsked } from '../../shell/wait.ts';
import { mayWriteAgentState, rolledBack } from '@systole/language/draft/agent-state';

export async function configurations(context: Context): Promise<void> {
  const { configurations: rows } = await context.client.listConfigurations();
  context.answer(
    rows,
    table(
      rows.map(({ version, at, user, command }) => [String(version.epoch), formatTime(at * 1000), user, command ?? '']),
    ),
  );
}

/** Loads a configuration by number, transition ID or file name. Defaults to the live configuration. */
async function configurationOf(context: Context, text: string | undefined): Promise<Configuration> {
  if (text === undefined || text === 'live') return (await context.withoutShadow().client.cib()).configuration;
  if (text.startsWith('tr_') || (/[./]/.test(text) && existsSync(text))) {
    const { decidedFrom } = await import('./policy-inputs.ts');
    return withoutFacts((await decidedFrom(context, text)).cib.configuration);
  }
  return (await context.client.getConfiguration({ epoch: epochOf(text) })).configuration;
}

function epochOf(text: string): number {
  const epoch = Number(text);
  if (Number.isInteger(epoch) && epoch >= 0) return epoch;
  throw new UsageError(`"${text}" is not a configuration number; list them with systole history configurations`);
}

export async function showConfiguration(context: Context, args: readonly string[]): Promise<void> {
  const configuration = await configurationOf(context, args[0]);
  context.answerExactly(configuration, () => printConfiguration(configuration));
}

/** Shows the differences between two configurations, or between one and the live configuration. */
export async function compare(context: Context, args: readonly string[]): Promise<void> {
  const [from, to] = args;
  const [before, after] = await Promise.all([configurationOf(context, from), configurationOf(context, to)]);
  const { edits } = diff({ ...emptyCib, configuration: before }, { ...emptyCib, configuration: after });
  const text = diffItems(fromConfiguration(before), fromConfiguration(after));
  context.answer(edits, text === '' ? 'no differences' : text);
}

/**
 * An old configuration may violate a rule that was introduced later. `--force` restores it with the relaxed checks of
 * an import.
 */
async function goBack(context: Context, epoch: number): ReturnType<Context['client']['restoreConfiguration']> {
  const answer = await context.client.restoreConfiguration({
    epoch,
    override: context.options.isForced ? 'import' : undefined,
  });
  printWarnings(context, answer.warnings);
  return answer;
}

export async function restore(context: Context, args: readonly string[]): Promise<void> {
  const epoch = epochOf(args[0] ?? '');
  const before = context.options.waitMs === undefined ? undefined : await context.client.cib();
  const { text } = await goBack(context, epoch);
  await waitIfAsked(context, undefined, before);
  context.answer({ version: text, restored: epoch }, `restored configuration ${epoch} as version ${text}`);
}

/** Whether a change may come from an agent, a hook, the cluster itself or its ticket manager. */
const isAutomatic = ({ user, command }: ConfigurationRow): boolean =>
  user === 'systole' || user === 'sites' || mayWriteAgentState(command);

/** Reverts the last change by an operator, and never an older one. Repeating the command reverts the change before that. */
export async function undo(context: Context): Promise<void> {
  const { configurations: rows } = await context.client.listConfigurations();
  const live = await context.client.cib();
  let last = inForce(rows, rows.length - 1);
  for (; last > 0; last = inForce(rows, last - 1)) {
    const { configuration: earlier } = await context.client.getConfiguration({
      epoch: rows[last - 1]?.version.epoch ?? 0,
    });
    const commands = rows.slice(last).map(({ command }) => command);
    if (diff(live, { ...live, configuration: rolledBack(live.configuration, earlier, commands) }).edits.length > 0)
      break;
    const skipped = rows[last];
    if (skipped !== undefined && !isAutomatic(skipped))
      throw new SystoleError(
        'refused',
        `the last change, "${skipped.command ?? 'unnamed'}", has left nothing to undo; to revert an earlier one, find it with systole history configurations, and use systole history restore`,
      );
  }
  const row = rows[last];
  const before = rows[last - 1];
  if (before === undefined || row === undefined)
    throw new SystoleError('notFound', 'there is no earlier configuration');
  const what = `${row.command ?? 'a change'} (${formatTime(row.at * 1000)}, ${row.user})`;
  if (context.terminal.isInteractive && !(await context.confirm(`Undo ${what}?`))) return;
  const { text } = await goBack(context, before.version.epoch);
  await waitIfAsked(context, undefined, live);
  context.answer({ version: text, undone: row }, `undone: ${what}`);
}

/**
 * Returns the index of the change that produced the configuration at `index`, following undo entries back to their
 * targets.
 */
function inForce(rows: readonly ConfigurationRow[], index: number): number {
  const epoch = /^undo to (\d+)$/.exec(rows[index]?.command ?? '')?.[1];
  if (epoch === undefined) return index;
  const target = rows.findIndex(({ version }) => String(version.epoch) === epoch);
  return target === -1 || target >= index ? index : inForce(rows, target);
}
