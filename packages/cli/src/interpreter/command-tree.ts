/**
 * What a tree of commands is made of: levels, commands and their arguments, and how an entry is found by its word. The
 * interpreter is given the tree that it works with; that of the shell is in `tree/root.ts`.
 */
import type { Context } from '../shell/context.ts';

/** What an argument names, for completion. */
export type Kind =
  | 'node'
  | 'resource'
  | 'primitive'
  | 'group'
  | 'template'
  | 'id'
  | 'selection'
  | 'agent'
  | 'option'
  | 'parameter'
  | 'meta'
  | 'file'
  | 'shadow'
  | 'configuration'
  | 'resource|node'
  | 'ticket'
  | 'text'
  | readonly string[];

export interface Argument {
  readonly name: string;
  readonly kind: Kind;
  readonly isOptional?: true;
  /** May be given several times; only the last. */
  readonly isRepeated?: true;
}

/** An option's syntax, such as `--port N`, and its description. */
export type OptionHelp = readonly [syntax: string, description: string];

export interface Command {
  readonly word: string;
  readonly aliases?: readonly string[];
  /** One line, without a full stop. */
  readonly summary: string;
  /** Argument synopses, one per form of the command. Defaults to a synopsis generated from `arguments`. */
  readonly usage?: readonly string[];
  /** Full sentences. Paragraphs are separated by a blank line; indented lines are preformatted. */
  readonly details?: string;
  /** The command's own options, for help and completion. Global options are in `shell/options.ts`. */
  readonly options?: readonly OptionHelp[];
  readonly examples?: readonly string[];
  readonly arguments: readonly Argument[];
  /** A statement of the configuration language, which knows its own words. */
  readonly isStatement?: true;
  /** Understood, but not offered. */
  readonly isHidden?: true;
  /** Reads its arguments itself, options included. */
  readonly isRaw?: true;
  /** The command runs even if `--help` is given. `complete` needs this: the line that it completes may contain `--help`. */
  readonly ignoresHelpOption?: true;
  /** Acts on the cluster or the machine by other ways than the daemon's client: refused while a copy is worked on. */
  readonly needsCluster?: true;
  /** Its status 1 is the answer to a question: a script goes on. */
  readonly answers?: true;
  /** `root` is the tree that the command is in, for those that look up words. @returns the exit status if it is not 0. */
  readonly run: (context: Context, args: readonly string[], root: Level) => Promise<number | void> | number | void;
}

export interface Level {
  readonly word: string;
  readonly aliases?: readonly string[];
  readonly summary: string;
  readonly isHidden?: true;
  /** Options of `alone`. */
  readonly options?: readonly OptionHelp[];
  readonly children: readonly (Command | Level)[];
  /** What the level's word alone does in a one-shot command; without it, help is shown. */
  readonly alone?: Command['run'];
}

/** Where the words of a line are looked up: a level of a tree, and the words that lead there from its root. */
export interface Position {
  readonly root: Level;
  readonly level: Level;
  readonly path: readonly string[];
}

export const topOf = (root: Level): Position => ({ root, level: root, path: [] });

export const isLevel = (entry: Command | Level): entry is Level => 'children' in entry;

export const one = (name: string, kind: Kind): Argument => ({ name, kind });
export const optional = (name: string, kind: Kind): Argument => ({ name, kind, isOptional: true });
export const many = (name: string, kind: Kind): Argument => ({ name, kind, isRepeated: true });
export const any = (name: string, kind: Kind): Argument => ({ name, kind, isOptional: true, isRepeated: true });

const setShowDelete = ['set', 'show', 'delete'];

/** Set, show or delete a value of something. */
export const valueCommand = (
  word: string,
  summary: string,
  subject: Argument,
  run: Command['run'],
  { aliases = [], names = 'text' }: { readonly aliases?: readonly string[]; readonly names?: Kind } = {},
): Command => ({
  word,
  aliases,
  summary,
  arguments: [subject, one('set|show|delete', setShowDelete), optional('NAME', names), optional('VALUE', 'text')],
  run,
});

export const isOffered = ({ isHidden }: Command | Level): boolean => isHidden !== true;

/** How `ls` shows an entry: levels with a slash. */
export const nameOf = (entry: Command | Level): string => `${entry.word}${isLevel(entry) ? '/' : ''}`;

/** All words of an entry. */
export const wordsOf = (entry: Command | Level): readonly string[] => [entry.word, ...(entry.aliases ?? [])];

/** The entry meant by a word: itself, or the only one that begins so and is offered. */
export function findEntry(level: Level, word: string): Command | Level | 'ambiguous' | undefined {
  const wanted = word.toLowerCase();
  const exact = level.children.find((entry) => wordsOf(entry).includes(wanted));
  if (exact !== undefined) return exact;
  const starting = level.children.filter(
    (entry) => isOffered(entry) && wordsOf(entry).some((each) => each.startsWith(wanted)),
  );
  return starting.length > 1 ? 'ambiguous' : starting[0];
}

/** The usage lines of a command, such as `node fence NODE [reboot|off|on]`. */
export function usageOf(path: readonly string[], command: Command): readonly string[] {
  const args = command.arguments.map(({ name, isOptional, isRepeated }) => {
    const repeated = isRepeated === true ? `${name} …` : name;
    return isOptional === true ? `[${repeated}]` : repeated;
  });
  return (command.usage ?? [args.join(' ')]).map((synopsis) => [...path, command.word, synopsis].join(' ').trimEnd());
}

/** The usage lines as they appear in help and below an error message. */
export const usageText = (path: readonly string[], command: Command): string =>
  usageOf(path, command)
    .map((line, index) => `  ${index === 0 ? 'usage:' : '   or:'} systole ${line}`)
    .join('\n');
