/** `systole history configurations`, `show`, `diff`, `restore`, and `configure undo`: earlier configurations, and the way back to them. */
import { existsSync } from 'node:fs';
import type { ConfigurationRow } from '@systole/api';
import { type Configuration, diff, emptyCib, withoutFacts } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/items';
import { printConfiguration } from '@systole/language/session';
import { diffItems } from '@systole/diagnostics/decision/diff';
import { table } from '../../render/table.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import type { Context } from '../../shell/context.ts';
import { printWarnings } from '../../shell/admission.ts';
import { UsageError } from '../../shell/failure.ts';
import { waitIfAsked } from '../../shell/wait.ts';

export async function configurations(context: Context): Promise<void> {
  const rows = await context.client.configurations();
  context.answer(
    rows,
    table(
      rows.map(({ version, at, user, command }) => [String(version.epoch), formatTime(at * 1000), user, command ?? '']),
    ),
  );
}

/** The configuration of a number, of a transition's id or of a file; without any, the present. */
async function configurationOf(context: Context, text: string | undefined): Promise<Configuration> {
  if (text === undefined || text === 'live') return (await context.withoutShadow().client.cib()).configuration;
  if (text.startsWith('tr_') || (/[./]/.test(text) && existsSync(text))) {
    const { decidedFrom } = await import('./policy-inputs.ts');
    return withoutFacts((await decidedFrom(context, text)).cib.configuration);
  }
  return await context.client.configurationAt(epochOf(text));
}

function epochOf(text: string): number {
  const epoch = Number(text);
  if (Number.isInteger(epoch) && epoch >= 0) return epoch;
  throw new UsageError(`"${text}" is not the number of a configuration; systole history configurations lists them`);
}

export async function showConfiguration(context: Context, args: readonly string[]): Promise<void> {
  const configuration = await configurationOf(context, args[0]);
  context.answerExactly(configuration, () => printConfiguration(configuration));
}

/** What changed from one number to another, or to the present. */
export async function compare(context: Context, args: readonly string[]): Promise<void> {
  const [from, to] = args;
  const [before, after] = await Promise.all([configurationOf(context, from), configurationOf(context, to)]);
  const { edits } = diff({ ...emptyCib, configuration: before }, { ...emptyCib, configuration: after });
  const text = diffItems(fromConfiguration(before), fromConfiguration(after));
  context.answer(edits, text === '' ? 'no difference' : text);
}

/** An earlier configuration may break a rule that it predates; `--force` restores it like an imported one. */
async function goBack(context: Context, epoch: number): ReturnType<Context['client']['undo']> {
  const answer = await context.client.undo(epoch, context.options.isForced ? 'import' : undefined);
  printWarnings(context, answer.warnings);
  return answer;
}

export async function restore(context: Context, args: readonly string[]): Promise<void> {
  const epoch = epochOf(args[0] ?? '');
  const { text } = await goBack(context, epoch);
  await waitIfAsked(context);
  context.answer({ version: text, restored: epoch }, `configuration ${epoch} is in force again, as ${text}`);
}

/** Back to the configuration before the last change that is in force; again: before the one before. */
export async function undo(context: Context): Promise<void> {
  const rows = await context.client.configurations();
  const last = inForce(rows, rows.length - 1);
  const row = rows[last];
  const before = rows[last - 1];
  if (before === undefined || row === undefined)
    throw new SystoleError('notFound', 'there is no earlier configuration');
  const what = `${row.command ?? 'a change'} (${formatTime(row.at * 1000)}, ${row.user})`;
  if (context.terminal.isInteractive && !(await context.confirm(`Take back: ${what}?`))) return;
  const { text } = await goBack(context, before.version.epoch);
  await waitIfAsked(context);
  context.answer({ version: text, undone: row }, `taken back: ${what}`);
}

/** Which change made what is in force: an undo goes back to an earlier one. */
function inForce(rows: readonly ConfigurationRow[], index: number): number {
  const epoch = /^undo to (\d+)$/.exec(rows[index]?.command ?? '')?.[1];
  if (epoch === undefined) return index;
  const target = rows.findIndex(({ version }) => String(version.epoch) === epoch);
  return target === -1 || target >= index ? index : inForce(rows, target);
}
