/** `systole cib`: XML export and shadow copies. Import is in `import.ts`. */
import { existsSync } from 'node:fs';
import { applyChange, type Cib, diff, emptyCib, exportCib, importCib, maskEdits } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/model/items';
import { Session } from '@systole/language/session';
import { didYouMean } from '@systole/language/text/suggest';
import { diffItems } from '@systole/diagnostics/decision/diff';
import { readTextFile } from '../../shell/compressed-file.ts';
import { writePrivateFile } from '../../shell/private-file.ts';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { createShadow, deleteShadow, readShadow, readShadowBase, shadowNames } from '../../shell/shadow-copies.ts';

export async function exportXml(context: Context, args: readonly string[]): Promise<void> {
  const [file] = args;
  const cib = await liveCib(context);
  if (context.isJson) context.out(JSON.stringify(cib));
  else if (file === undefined || file === '-') context.out(exportCib(cib));
  else writePrivateFile(file, exportCib(cib));
}

// --- shadow copies ---------------------------------------------------------------------------------------------

/**
 * `withstatus` is accepted for crmsh compatibility. It has no effect, because a copy always uses the cluster's status.
 */
const newWords = ['empty', 'force', 'withstatus'];

/** Prevents switching to another CIB while there are uncommitted edits. @throws SystoleError `refused` */
function keepsEdits(context: Context): void {
  if (context.isShell && context.session?.session.isChanged === true)
    throw new SystoleError(
      'refused',
      'there are uncommitted edits; apply them with configure commit, or discard them with configure refresh',
    );
}

export async function create(context: Context, args: readonly string[]): Promise<void> {
  const [name = '', ...words] = args;
  const unknown = words.find((word) => !newWords.includes(word));
  if (unknown !== undefined)
    throw new UsageError(
      `cib new: expected ${newWords.join(' or ')}, found "${unknown}"${didYouMean(unknown, newWords)}`,
    );
  keepsEdits(context);
  const live = words.includes('empty') ? emptyCib : await liveCib(context.withoutShadow());
  createShadow(name, live, live, context.options.isForced || words.includes('force'));
  use(context, [name]);
}

export function use(context: Context, args: readonly string[]): void {
  const [name] = args;
  if (name !== undefined && name !== 'live') readShadow(name);
  keepsEdits(context);
  context.session = undefined;
  context.shadow = name === 'live' ? undefined : name;
  const hint = context.terminal.isInteractive
    ? ''
    : `; in scripts and one-shot commands, set SYSTOLE_SHADOW=${name ?? ''}`;
  context.remark(
    context.shadow === undefined
      ? 'working on the live configuration'
      : `working on the shadow copy ${context.shadow}${hint}`,
  );
}

export function list(context: Context): void {
  const names = shadowNames();
  context.answer(names, names.map((name) => (name === context.shadow ? `${name} (in use)` : name)).join('\n'));
}

export async function reset(context: Context, args: readonly string[]): Promise<void> {
  const [name = ''] = args;
  readShadow(name);
  const live = await liveCib(context.withoutShadow());
  createShadow(name, live, live, true);
  context.session = undefined;
}

export function remove(context: Context, args: readonly string[]): void {
  const [name = ''] = args;
  deleteShadow(name);
  if (context.shadow === name) use(context, []);
}

/**
 * Applies the changes made in the shadow copy. Concurrent changes to the live configuration are kept unless they
 * conflict.
 */
export async function commitShadow(context: Context, args: readonly string[]): Promise<void> {
  const name = args[0] ?? context.shadow;
  if (name === undefined) throw new UsageError('cib commit: missing argument NAME');
  const cluster = context.withoutShadow();
  const [base, edited, live] = [readShadowBase(name), readShadow(name), await liveCib(cluster)];
  const change = diff(base, { ...base, configuration: edited.configuration });
  const merged = applyChange(live, change);
  if (!merged.ok) {
    const [first] = merged.error;
    throw new SystoleError(
      'conflict',
      `the shadow copy conflicts with a change to the live configuration at ${first?.path ?? ''}`,
      {
        details: { conflicts: merged.error },
      },
    );
  }
  await commit(cluster, `cib commit ${name}`, live, { ...merged.value, version: live.version });
  context.committed = cluster.committed;
}

/** Loads a CIB by shadow copy name or file name. `live` or undefined selects the live CIB. */
async function anyCib(context: Context, name: string | undefined): Promise<Cib> {
  if (name === undefined || name === 'live') return await liveCib(context.withoutShadow());
  if (shadowNames().includes(name)) return readShadow(name);
  if (!existsSync(name)) throw new SystoleError('notFound', `there is no shadow copy or file named "${name}"`);
  const text = readTextFile(name);
  if (/^\s*</.test(text)) {
    const result = importCib(text);
    if (!result.ok) throw new SystoleError('invalid', `${name}: ${result.error.message}`);
    return result.value.cib;
  }
  const session = new Session(emptyCib.configuration, { readFile: readTextFile });
  session.load(text, name, 'update');
  return { ...emptyCib, configuration: session.draft.finish() };
}

export async function compare(context: Context, args: readonly string[]): Promise<number> {
  const [first, second] = args.length > 1 ? args : [undefined, args[0] ?? context.shadow];
  const [before, after] = [await anyCib(context, first), await anyCib(context, second)];
  const { edits } = diff(before, { ...before, configuration: after.configuration });
  const text = diffItems(fromConfiguration(before.configuration), fromConfiguration(after.configuration));
  context.answer(maskEdits(edits, before, after), text === '' ? 'no differences' : text);
  return edits.length === 0 ? exitStatus.done : exitStatus.failed;
}
