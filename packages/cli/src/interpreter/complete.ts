/**
 * Completion for the interactive shell and for bash, zsh and fish, based on the command tree and the configuration.
 * `systole complete WORD …` prints the candidates. It runs on every Tab press, so modules are imported only when
 * needed.
 */
import { type Argument, type Command, findEntry, isLevel, type Level, type Position, topOf } from './command-tree.ts';
import type { Context } from '../shell/context.ts';
import { type CompletionNames, namesOf } from './completion-names.ts';
import { optionHelp } from '../options/global.ts';
import { takesValue } from '../shell/options.ts';

/** Returns the sorted candidates that begin with the last of `words`, which may be empty. */
export async function complete(
  from: Position,
  words: readonly string[],
  names: CompletionNames,
): Promise<readonly string[]> {
  const last = words.at(-1) ?? '';
  const candidates = await candidatesFor(from, words.slice(0, -1), last, names);
  return [...new Set(candidates.filter((candidate) => candidate.startsWith(last)))].toSorted();
}

/** Removes the options and their values from a command line. A negative score such as `-inf:` is not an option. */
function plainWords(before: readonly string[]): readonly string[] {
  const words: string[] = [];
  for (let at = 0; at < before.length; at += 1) {
    const word = before[at] ?? '';
    if (!word.startsWith('-') || word.endsWith(':')) words.push(word);
    else if (takesValue(word)) at += 1;
  }
  return words;
}

async function candidatesFor(
  from: Position,
  before: readonly string[],
  last: string,
  names: CompletionNames,
): Promise<readonly string[]> {
  const previous = before.at(-1) ?? '';
  if (previous === '--format') return ['text', 'json'];
  if (takesValue(previous)) return (await import('./complete-files.ts')).filesBeginning(last);
  const words = plainWords(before);
  const { root } = from;
  let { level } = from;
  for (const [index, word] of words.entries()) {
    const entry = findEntry(level, word) ?? (index === 0 ? findEntry(root, word) : undefined);
    if (entry === undefined || entry === 'ambiguous') {
      // The word may be a deprecated keyword that is not listed, such as ms or collocation.
      if (level.word !== 'configure') return [];
      return await statement(word.toLowerCase(), words.slice(index + 1), last, names);
    }
    if (isLevel(entry)) {
      level = entry;
      continue;
    }
    const args = words.slice(index + 1);
    if (entry.isStatement === true) return await statement(entry.word, args, last, names);
    return [...(last.startsWith('-') ? optionsOf(entry) : []), ...(await argumentCandidates(entry, args, last, names))];
  }
  if (last.startsWith('-')) return globalOptions;
  const own = level.children.filter(({ isHidden }) => isHidden !== true).map((entry) => entry.word);
  return level === root ? own : [...own, ...(from.level === root ? [] : ['up', 'quit', 'help'])];
}

const globalOptions: readonly string[] = optionHelp.flatMap(([text]) => text.match(/--[a-z-]+=?/g) ?? []);

/** The command's own options, followed by the global ones. */
const optionsOf = ({ options = [] }: Command): readonly string[] => [
  ...options.flatMap(([syntax]) => syntax.match(/--[a-z\d-]+/g) ?? []),
  ...globalOptions,
];

async function statement(
  word: string,
  args: readonly string[],
  last: string,
  names: CompletionNames,
): Promise<readonly string[]> {
  const [{ completeStatement }, { filesBeginning }] = await Promise.all([
    import('@systole/language/grammar/complete'),
    import('./complete-files.ts'),
  ]);
  return await completeStatement({
    ...names,
    words: [word, ...args],
    partial: last,
    files: () => filesBeginning(last),
  });
}

async function argumentCandidates(
  command: Command,
  args: readonly string[],
  last: string,
  names: CompletionNames,
): Promise<readonly string[]> {
  const argument = command.arguments[args.length] ?? command.arguments.findLast((each) => each.isRepeated === true);
  return argument === undefined ? [] : await ofKind(argument, args, last, names);
}

const resourceKinds: ReadonlySet<string> = new Set(['primitive', 'group', 'clone', 'bundle']);

async function ofKind(
  { kind }: Argument,
  args: readonly string[],
  last: string,
  names: CompletionNames,
): Promise<readonly string[]> {
  if (typeof kind !== 'string') return kind;
  switch (kind) {
    case 'text':
    case 'ticket':
      return [];
    case 'file':
      return (await import('./complete-files.ts')).filesBeginning(last);
    case 'shadow':
      return await names.shadows();
    case 'configuration':
      return await names.configurations();
    case 'agent':
      return await names.agents();
    case 'meta':
      return (await import('@systole/language/grammar/candidates')).commonMetaNames();
    case 'option':
      return (await import('@systole/language/grammar/candidates')).clusterOptionNames();
    case 'parameter':
      return await parametersOf(args[0] ?? '', names);
    default:
      break;
  }
  const items = await names.items();
  const ids = (wanted: (itemKind: string) => boolean): readonly string[] =>
    items.filter((item) => wanted(item.kind)).map((item) => item.id);
  switch (kind) {
    case 'node':
      return ids((each) => each === 'node');
    case 'resource':
      return ids((each) => resourceKinds.has(each));
    case 'resource|node':
      return ids((each) => resourceKinds.has(each) || each === 'node');
    case 'primitive':
    case 'group':
    case 'template':
      return ids((each) => each === kind);
    case 'id':
      return ids(() => true);
    case 'selection': {
      const { wordOf } = await import('@systole/language/model/items');
      return ['xml', 'json', 'changed', ...new Set(items.map((item) => `type:${wordOf(item)}`)), ...ids(() => true)];
    }
  }
}

/** Returns the parameter names of an existing resource, or of an agent in the form `NAME=`. */
async function parametersOf(subject: string, names: CompletionNames): Promise<readonly string[]> {
  const item = (await names.items()).find(({ id, kind }) => id === subject && kind === 'primitive');
  if (item?.kind !== 'primitive') return (await names.parameters(subject)).map((name) => `${name}=`);
  const { agent } = item.value;
  if (agent === undefined) return [];
  return await names.parameters(
    [agent.class, agent.provider, agent.type].filter((part) => part !== undefined).join(':'),
  );
}

/** Implements the hidden `complete` command that the completion scripts call. Prints one candidate per line. */
export async function answer(context: Context, root: Level, words: readonly string[]): Promise<void> {
  const found = await complete(topOf(root), words, namesOf(context));
  if (found.length > 0) context.out(found.join('\n'));
}
