/** Resolves a command line to an entry of the command tree. */
import { didYouMean } from '@systole/language/text/suggest';
import { UsageError } from '../shell/failure.ts';
import { unknownOption } from '../shell/unknown-option.ts';
import { type Command, findEntry, isLevel, type Level, type Position, wordsOf } from './command-tree.ts';
import { translateOtherTool } from './other-tools.ts';

export interface Found {
  readonly entry: Command | Level;
  /** The levels that lead to the entry, including the entry itself if it is a level. */
  readonly path: readonly string[];
  readonly rest: readonly string[];
}

/** Consumes words as long as they name levels or a command. @throws UsageError */
export function find(from: Position, words: readonly string[]): Found {
  const { root } = from;
  let { level, path } = from;
  for (const [index, word] of words.entries()) {
    // Options of the level itself: `configure --to-xml`.
    if (word.startsWith('--') && level !== root) return { entry: level, path, rest: words.slice(index) };
    const entry = findEntry(level, word);
    if (entry === undefined || entry === 'ambiguous') {
      // crmsh also offers the top-level levels inside `configure`.
      const outer = entry === undefined && level.word === 'configure' ? findLevel(root, word) : undefined;
      if (outer !== undefined) return find({ root, level: outer, path: [outer.word] }, words.slice(index + 1));
      const other = index === 0 ? translateOtherTool(words) : undefined;
      if (other !== undefined) throw new UsageError(other.message, other.hint);
      if (/^-./.test(word)) throw unknownOption(word, level.options);
      throw unknownWord(level === root ? '' : ` in ${level.word}`, level, word, entry === 'ambiguous');
    }
    if (!isLevel(entry)) return { entry, path, rest: words.slice(index + 1) };
    level = entry;
    path = [...path, entry.word];
  }
  return { entry: level, path, rest: [] };
}

function findLevel(root: Level, word: string): Level | undefined {
  const found = root.children.find((entry) => wordsOf(entry).includes(word));
  return found !== undefined && isLevel(found) ? found : undefined;
}

function unknownWord(where: string, level: Level, word: string, isAmbiguous: boolean): UsageError {
  const words = level.children.flatMap((entry) => wordsOf(entry));
  if (isAmbiguous) {
    const starting = level.children
      .filter((entry) => wordsOf(entry).some((each) => each.startsWith(word)))
      .map((entry) => entry.word);
    return new UsageError(`"${word}" is ambiguous${where}: ${starting.join(', ')}`);
  }
  const message = `unknown command "${word}"${where}`;
  // `restart www` is more likely to lack its level than to be a misspelling.
  const nested = level.children
    .filter((entry) => isLevel(entry) && entry.isHidden !== true && entry.children.some((child) => child.word === word))
    .map((entry) => `"${entry.word} ${word}"`);
  const near = nested.length > 0 ? `; did you mean ${nested.join(' or ')}?` : didYouMean(word, words);
  // A close match is more helpful on its own than with the full list.
  if (near !== '') return new UsageError(`${message}${near}`);
  const list = level.children.flatMap((entry) => (entry.isHidden === true ? [] : [entry.word])).join(', ');
  return new UsageError(message, `  commands${where}: ${list}`);
}

export const isHelp = (word: string | undefined): boolean => word === 'help' || word === '?';

/**
 * Recognizes `configure help`, `configure help property` and `configure property help`. @returns the path of the help
 * topic.
 */
export function helpAsked(from: Position, words: readonly string[]): readonly string[] | undefined {
  let { level } = from;
  const here = [...from.path];
  for (const [index, word] of words.entries()) {
    const rest = words.slice(index + 1);
    if (isHelp(word)) return level === from.root ? undefined : [...here, ...rest];
    const entry = findEntry(level, word);
    if (entry === undefined || entry === 'ambiguous') return undefined;
    here.push(entry.word);
    if (!isLevel(entry)) return rest.length === 1 && isHelp(rest[0]) && entry.isHidden !== true ? here : undefined;
    level = entry;
  }
  return undefined;
}

/**
 * Splits a command that arrived as one quoted argument, such as `systole "resource stop web"` from `ssh` or a script.
 */
export async function unquoted(root: Level, words: readonly string[]): Promise<readonly string[]> {
  let level = root;
  for (const [index, word] of words.entries()) {
    const entry = findEntry(level, word);
    if (entry !== undefined && entry !== 'ambiguous') {
      if (!isLevel(entry)) return words;
      level = entry;
      continue;
    }
    if (!/\s/.test(word)) return words;
    const { readText } = await import('@systole/language/text/words');
    const [statement, ...more] = readText(word).statements;
    if (more.length > 0)
      throw new UsageError(
        'one argument contains several commands',
        '  pass them on standard input instead: systole <FILE',
      );
    const inner = statement?.words.map(({ text }) => text) ?? [];
    return [...words.slice(0, index), ...inner, ...words.slice(index + 1)];
  }
  return words;
}
