/** `systole configure show`, `save`, `edit`, `get-property` and `describe`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, matchesGlob } from 'node:path';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import {
  clusterOptions,
  type Configuration,
  emptyCib,
  exportCib,
  exportConfiguration,
  findOption,
  hidden,
  maskSecrets,
  offeredNames,
  parseBoolean,
  pendingOperations,
  withoutOperations,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration, type Item, membersOf, toConfiguration } from '@systole/language/model/items';
import { mapSets } from '@systole/language/model/walk';
import { printItems } from '@systole/language/print/print';
import { selectItems } from '@systole/language/draft/select';
import { Session } from '@systole/language/session';
import { writePrivateFile } from '../../shell/private-file.ts';
import type { Context } from '../../shell/context.ts';
import { describeFailure, UsageError } from '../../shell/failure.ts';
import { readSettings } from '../../shell/settings.ts';
import { commitSession } from '../../editing/commit.ts';
import { readCibFile } from './files.ts';
import { host, isCollecting, openSession } from '../../editing/editing-session.ts';
import { getPropertyOptions, saveOptions, showOptions } from '../../options/configure.ts';
import { extractOptions, readCommandOptions } from '../../shell/command-options.ts';
import { Draft } from '@systole/language/draft/draft';
import { runFileSync } from '@systole/machine/system/run-file';

/**
 * When invoked as `crm`, prints a complete CIB like crmsh does, because Puppet looks for the configuration inside it.
 */
const shownXml = (configuration: Configuration): string =>
  basename(process.argv[1] ?? '') === 'crm'
    ? exportCib({ ...emptyCib, configuration })
    : exportConfiguration(configuration);

export async function show(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals: words } = extractOptions(args, showOptions);
  const [format] = words;
  const isXml = format === 'xml';
  const isJson = format === 'json' || context.isJson;
  const selection = (isXml || format === 'json' ? words.slice(1) : words).filter((word) => word !== '');
  const file = values['from-xml'];
  const session =
    file === undefined ? await openSession(context) : new Session(readCibFile(file).configuration, host(context));
  const selectors = selection.filter((word) => !word.startsWith('obscure:'));
  const items = selectItems(session.draft, selectors, session.baseItems);
  const all = session.draft.items;
  if (isJson) context.out(JSON.stringify(toConfiguration(withMembers(items, all), emptyCib.configuration)));
  else if (isXml) context.out(shownXml(toConfiguration(withMembers(items, all), emptyCib.configuration)));
  else {
    // Redirected output can be loaded again.
    const isMasked = context.terminal.isTerminal && file === undefined;
    context.out(printItems(isMasked ? items.map((item) => obscured(maskSecrets(item), selection)) : items, all));
  }
}

/** Adds the members of groups, clones and bundles, which cannot be serialized without them. */
function withMembers(items: readonly Item[], all: readonly Item[]): readonly Item[] {
  const wanted = new Set(items);
  const byId = new Map(all.map((item) => [item.id, item]));
  // The iteration also visits the items that it adds, such as a group in a clone.
  for (const item of wanted)
    for (const member of membersOf(item).flatMap((id) => byId.get(id) ?? [])) wanted.add(member);
  return all.filter((item) => wanted.has(item));
}

/** Masks the values that `obscure:PATTERN` names. */
function obscured(item: Item, selection: readonly string[]): Item {
  const patterns = selection.flatMap((word) => /^obscure:(.*)/.exec(word.toLowerCase())?.[1] ?? []);
  const isNamed = (name = ''): boolean => patterns.some((pattern) => matchesGlob(name.toLowerCase(), pattern));
  return mapSets(item, (set) => ({
    ...set,
    pairs: set.pairs.map((pair) =>
      pair.value !== undefined && isNamed(pair.name) ? { ...pair, value: hidden } : pair,
    ),
  }));
}

export async function save(context: Context, given: readonly string[]): Promise<void> {
  const { values, positionals: args } = extractOptions(given, saveOptions);
  const isXml = args[0] === 'xml';
  const words = isXml ? args.slice(1) : args;
  const path = words.at(-1);
  if (path === undefined) throw new UsageError('save: missing argument FILE');
  const session = await openSession(context);
  const draft = values.definitions === true ? await definitionsIn(session.draft) : session.draft;
  const items = selectItems(draft, words.slice(0, -1), session.baseItems);
  const all = draft.items;
  const text = isXml
    ? exportConfiguration(toConfiguration(withMembers(items, all), emptyCib.configuration))
    : printItems(items, all, { showsChosenIds: true });
  if (path === '-') context.out(text);
  else writePrivateFile(path, text);
}

async function definitionsIn(whole: Draft): Promise<Draft> {
  const { definitionsOf } = await import('@systole/language/edits/declared-state');
  const configuration = whole.finish();
  const items = fromConfiguration(withoutOperations(configuration, pendingOperations(configuration)));
  return new Draft(toConfiguration(definitionsOf(items), configuration));
}

export async function edit(context: Context, args: readonly string[]): Promise<void> {
  const session = await openSession(context);
  const items = selectItems(session.draft, args, session.baseItems);
  const before = printItems(items, session.draft.items, { showsChosenIds: true });
  const directory = mkdtempSync(join(tmpdir(), 'systole-'));
  const file = join(directory, 'configuration.crm');
  try {
    writeFileSync(file, before, { mode: 0o600 });
    for (;;) {
      context.terminal.suspend(() => runEditor(file));
      const text = readFileSync(file, 'utf8');
      if (text === before) {
        context.remark('no changes were made');
        return;
      }
      const snapshot = session.draft.snapshot();
      try {
        session.edit(items, text, file);
        session.draft.finish();
        break;
      } catch (error) {
        session.draft.restore(snapshot);
        if (!(await editAgain(context, error))) return;
      }
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  if (!isCollecting(context)) await commitSession(context, `configure edit ${args.join(' ')}`.trim());
}

async function editAgain(context: Context, error: unknown): Promise<boolean> {
  const failure = describeFailure(error);
  if (failure === undefined || !context.terminal.isInteractive) throw error;
  context.terminal.error(`${failure.text}\n`);
  return (await context.terminal.ask('Edit again?', ['yes', 'no'])) === 'yes';
}

function runEditor(file: string): void {
  const chosen = readSettings().editor;
  const editor = chosen !== '' ? chosen : (process.env['VISUAL'] ?? process.env['EDITOR'] ?? 'vi');
  const { status, error } = runFileSync('/bin/sh', ['-c', `${editor} "$0"`, file], { stdio: 'inherit' });
  if (error !== undefined || status !== 0)
    throw new SystoleError('failed', `the editor ${editor} failed; nothing was changed`);
}

export async function getProperty(context: Context, args: readonly string[]): Promise<void> {
  const { values: given, positionals: names } = readCommandOptions(args, getPropertyOptions, {
    allowPositionals: true,
  });
  const isTrue = given.true === true;
  const session = await openSession(context);
  const options = clusterOptionsOf(session.draft.items);
  const values = names.map((name) => options.written(name) ?? findOption(clusterOptions, name)?.default);
  for (const [index, value] of values.entries()) {
    if (value === undefined && !isTrue)
      throw new SystoleError('notFound', `the property ${names[index] ?? ''} is not set and has no default`);
  }
  const shown = values.map((value) => (isTrue ? String(parseBoolean(value ?? '') === true) : (value ?? '')));
  context.answerExactly(Object.fromEntries(names.map((name, index) => [name, shown[index]])), shown.join('\n'));
}

export async function describeOptions(context: Context, args: readonly string[]): Promise<void> {
  const session = await openSession(context);
  const options = clusterOptionsOf(session.draft.items);
  const names = offeredNames(clusterOptions);
  const known = (args.length === 0 ? names : args).flatMap((name) => findOption(clusterOptions, name) ?? []);
  if (known.length === 0) {
    const { didYouMean } = await import('@systole/language/text/suggest');
    throw new SystoleError(
      'notFound',
      `unknown cluster property "${args[0] ?? ''}"${didYouMean(args[0] ?? '', names)}`,
    );
  }
  const rows = known.map(({ name, formerNames: [former] = [], default: fallback = '', help, unsupported }) => ({
    name,
    ...(former === undefined ? {} : { former }),
    fallback,
    meaning: unsupported === undefined ? help : `Not supported: ${unsupported}`,
    value: options.written(name) ?? fallback,
  }));
  const { table } = await import('../../render/table.ts');
  context.answer(rows, () =>
    table(
      rows.map(({ name, value, fallback, meaning }) => [
        name,
        value,
        value === fallback || fallback === '' ? '' : `default ${fallback}`,
        meaning,
      ]),
    ),
  );
}
