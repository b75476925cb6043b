/**
 * `systole history configurations`, `show`, `diff`, `revert` and `restore`, and `configure undo`: inspects and restores previous
 * configurations.
 */
import { existsSync } from 'node:fs';
import type { ConfigurationRow, UndoRequest } from '@systole/api';
import {
  type Configuration,
  diff,
  emptyCib,
  hasEnded,
  maskEdits,
  maskSecrets,
  originOf,
  proceduresIn,
  withoutFacts,
} from '@systole/cib';
import { diffItems } from '@systole/diagnostics/decision/diff';
import { keptVersions, whyIrreversible } from '@systole/diagnostics/history/kept-versions';
import { epochsToRevert, hasSameStatements, withoutCommand } from '@systole/diagnostics/history/revert';
import { commandSpan, undoCandidates } from '@systole/diagnostics/history/undo-candidates';
import { formatTime } from '@systole/diagnostics/text/time';
import { SystoleError } from '@systole/kernel';
import { rolledBack } from '@systole/language/draft/agent-state';
import { keptText } from '@systole/language/draft/protections';
import { protectedRestore } from '@systole/language/draft/restored';
import { fromConfiguration } from '@systole/language/model/items';
import { printConfiguration } from '@systole/language/session';
import { isDriven } from '@systole/procedures/driven-record';
import { table } from '../../render/table.ts';
import { printWarnings } from '../../shell/admission.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { commit, plan } from '../../shell/change.ts';
import { waitIfAsked } from '../../shell/wait.ts';
import { enableUnitsAgain } from './enable-units.ts';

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
  const configuration = maskSecrets(await configurationOf(context, args[0]));
  context.answerExactly(configuration, () => printConfiguration(configuration));
}

/** Shows the differences between two configurations, or between one and the live configuration. */
export async function compare(context: Context, args: readonly string[]): Promise<void> {
  const [from, to] = args;
  const [before, after] = await Promise.all([configurationOf(context, from), configurationOf(context, to)]);
  const { edits } = diff({ ...emptyCib, configuration: before }, { ...emptyCib, configuration: after });
  const text = diffItems(fromConfiguration(before), fromConfiguration(after));
  context.answer(
    maskEdits(edits, { configuration: before }, { configuration: after }),
    text === '' ? 'no differences' : text,
  );
}

/**
 * An old configuration may violate a rule that was introduced later. `--force` restores it with the relaxed checks of
 * an import.
 */
async function goBack(
  context: Context,
  request: UndoRequest,
  expected: Configuration,
  rows: readonly ConfigurationRow[],
): Promise<string> {
  const command = `${request.isUndo === true ? 'undo to' : 'history restore'} ${request.epoch}`;
  const before = await context.client.cib();
  const planned = await plan(context, command, before, { ...before, configuration: expected });
  const answer = await context.client.restoreConfiguration({
    ...request,
    override: context.options.isForced ? 'import' : undefined,
    stops: 'accept',
  });
  printWarnings(context, answer.warnings);
  const reverted = rows.filter(({ version }) => version.epoch > request.epoch);
  await enableUnitsAgain(context, reverted, before, expected);
  await waitIfAsked(context, undefined, planned);
  return answer.text;
}

export async function restore(context: Context, args: readonly string[]): Promise<void> {
  const epoch = epochOf(args[0] ?? '');
  const [{ configuration: earlier }, { configurations: rows }, live] = await Promise.all([
    context.client.getConfiguration({ epoch }),
    context.client.listConfigurations(),
    context.client.cib(),
  ]);
  const origins = rows.filter(({ version }) => version.epoch > epoch).map(originOf);
  const { configuration, kept } = protectedRestore(live.configuration, earlier, epoch);
  if (kept.length > 0) context.remark(keptText(kept, `configuration ${epoch}`));
  for (const warning of keptVersions(live.configuration, earlier)) context.remark(`warning: ${warning}`);
  const text = await goBack(context, { epoch }, rolledBack(live.configuration, configuration, origins), rows);
  context.answer({ version: text, restored: epoch }, `restored configuration ${epoch} as version ${text}`);
}

export async function revert(context: Context, args: readonly string[]): Promise<void> {
  const epoch = epochOf(args[0] ?? '');
  const { client } = context;
  const [{ configurations: rows }, live] = await Promise.all([client.listConfigurations(), client.cib()]);
  const span = commandSpan(rows, epoch);
  if (proceduresIn(live.status).some((one) => isDriven(one) && !hasEnded(one)))
    throw new SystoleError(
      'refused',
      'a procedure is still making changes; to roll it back, run: systole cluster cancel',
    );
  const known = new Map<number, Configuration>();
  for (const one of epochsToRevert(span)) known.set(one, (await client.getConfiguration({ epoch: one })).configuration);
  const configuration = withoutCommand(live.configuration, span, (one) => known.get(one) as Configuration);
  const done = await commit(context, `history revert ${epoch}`, live, { ...live, configuration });
  if (done === undefined) return;
  const reverted = rows.filter(({ version }) => version.epoch > span.before && version.epoch <= span.after);
  await enableUnitsAgain(context, reverted, live, configuration);
  context.answer({ version: done.version, reverted: epoch }, `reverted: ${span.command}`);
}

const restoreAdvice = 'find the version with systole history configurations, and use systole history restore';

const nothingToUndo = (command: string, advice: string): SystoleError =>
  new SystoleError('refused', `the last change, "${command}", has left nothing to undo; ${advice}`);

/** Reverts an operator's last command as a whole, and never an older one. Repeating it reverts the command before that. */
export async function undo(context: Context): Promise<void> {
  const { configurations: rows } = await context.client.listConfigurations();
  const live = await context.client.cib();
  const running = proceduresIn(live.status).filter((one) => isDriven(one) && !hasEnded(one));
  /** The last command, if it has left nothing to undo. */
  let ineffective: string | undefined;
  for (const { row, command, epochBefore, originsSince, isAutomatic, isInterleaved } of undoCandidates(rows)) {
    const refusal = (reason: string): SystoleError =>
      new SystoleError('refused', `the last change, "${command ?? 'unnamed'}", ${reason}`);
    if (ineffective !== undefined && isInterleaved) break;
    if (running.some(({ runId }) => row.procedure?.runId === runId))
      throw refusal('is still in progress; to roll it back, run: systole cluster cancel');
    if (isInterleaved) throw refusal(`overlapped with another change; to revert both, ${restoreAdvice}`);
    const irreversible = isAutomatic || ineffective !== undefined ? undefined : whyIrreversible(originOf(row));
    if (irreversible !== undefined) throw refusal(`was not undone: ${irreversible}`);
    const { configuration: earlier } = await context.client.getConfiguration({ epoch: epochBefore });
    const configuration = rolledBack(live.configuration, earlier, originsSince);
    if (hasSameStatements(live.configuration, configuration)) {
      if (!isAutomatic) ineffective ??= command ?? 'unnamed';
      continue;
    }
    if (ineffective !== undefined)
      throw nothingToUndo(
        ineffective,
        `to revert "${command ?? 'the change before it'}", run: systole history restore ${epochBefore}`,
      );
    const what = `${command ?? 'a change'} (${formatTime(row.at * 1000)}, ${row.user})`;
    if (context.terminal.isInteractive && !(await context.confirm(`Undo ${what}?`))) return;
    const text = await goBack(context, { epoch: epochBefore, isUndo: true }, configuration, rows);
    return context.answer({ version: text, undone: row }, `undone: ${what}`);
  }
  if (ineffective !== undefined) throw nothingToUndo(ineffective, `to revert an earlier one, ${restoreAdvice}`);
  throw new SystoleError('notFound', 'there is no earlier configuration');
}
