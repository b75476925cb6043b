/**
 * Types and lookup functions for a command tree: levels, commands and arguments. The interpreter takes the tree as a
 * parameter; the shell's tree is in `tree/root.ts`.
 */
import type { Context } from '../shell/context.ts';
import type { Option } from '../shell/command-options.ts';

/** The type of value that an argument takes, for completion. An array lists the allowed keywords. */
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
  /** The argument may be repeated. Only valid for the last argument. */
  readonly isRepeated?: true;
}

/** What a command can do to a cluster when it runs at the worst moment. */
export type Safety =
  /** Only reads, and at most writes its result to a file. */
  | 'read-only'
  /** Changes only the shell's session, settings or shadow copies. */
  | 'shell-only'
  /** Changes something, such as credentials or alerts, that affects neither membership nor placement now. */
  | 'harmless'
  /**
   * Affects membership or placement. Law S41 checks the simulated command that runs the same procedure or sends the same
   * kind of request (`simulator/src/plan/careless-operator.ts`). `import` stands for any change of the configuration.
   */
  | { readonly simulatedAs: string }
  // The remaining classes can do harm, but the simulator cannot check them.
  /** Overrides a safety rule, because the operator vouches for something that the cluster cannot check. */
  | 'override'
  /** Acts on this machine's files, disks or agents without going through the daemon. */
  | 'bypasses-daemon'
  /** Coordinates several clusters. */
  | 'multi-site'
  /** Needs a running Pacemaker or keepalived. */
  | 'takeover';

export interface Command {
  readonly word: string;
  readonly aliases?: readonly string[];
  /** One line, without a full stop. */
  readonly summary: string;
  readonly safety: Safety;
  /** Argument synopses, one per form of the command. Defaults to a synopsis generated from `arguments`. */
  readonly usage?: readonly string[];
  /** Full sentences. Paragraphs are separated by a blank line; indented lines are preformatted. */
  readonly details?: string;
  /** The command's own options: the table in `options/` that its implementation parses. Global options are in `shell/options.ts`. */
  readonly options?: readonly Option[];
  readonly examples?: readonly string[];
  readonly arguments: readonly Argument[];
  /** The command is a configuration statement, whose arguments are parsed by the language package. */
  readonly isStatement?: true;
  /** The command is accepted but omitted from help and completion. */
  readonly isHidden?: true;
  /** The command validates its own arguments and options. */
  readonly isRaw?: true;
  /**
   * The command runs even if `--help` is given. `complete` needs this: the line that it completes may contain `--help`.
   */
  readonly ignoresHelpOption?: true;
  /**
   * The command acts on the real cluster or machine even if the client is redirected, so it is refused while a copy is
   * in use.
   */
  readonly needsCluster?: true;
  /** The command changes this machine directly and has no preview, so it is not run with `--dry-run`. */
  readonly changesMachine?: true;
  /** Exit status 1 is a result, as with diff(1), and does not abort a script. */
  readonly answers?: true;
  /**
   * @param root The tree that contains the command, for commands such as `help`.
   * @returns the exit status, or nothing for 0.
   */
  readonly run: (context: Context, args: readonly string[], root: Level) => Promise<number | void> | number | void;
}

export interface Level {
  readonly word: string;
  readonly aliases?: readonly string[];
  readonly summary: string;
  readonly isHidden?: true;
  /** Options of `alone`. */
  readonly options?: readonly Option[];
  readonly children: readonly (Command | Level)[];
  /** The default action when a one-shot command names only this level. If absent, help is shown. */
  readonly alone?: Command['run'];
}

/** The current position in a command tree: a level and its path from the root. */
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

/** Builds a command that sets, shows or deletes a named value. */
export const valueCommand = (
  word: string,
  summary: string,
  safety: Safety,
  subject: Argument,
  run: Command['run'],
  { aliases = [], names = 'text' }: { readonly aliases?: readonly string[]; readonly names?: Kind } = {},
): Command => ({
  word,
  aliases,
  summary,
  safety,
  arguments: [subject, one('set|show|delete', setShowDelete), optional('NAME', names), optional('VALUE', 'text')],
  run,
});

export const isOffered = ({ isHidden }: Command | Level): boolean => isHidden !== true;

/** The name shown by `ls`; levels end with a slash. */
export const nameOf = (entry: Command | Level): string => `${entry.word}${isLevel(entry) ? '/' : ''}`;

/** An entry's name followed by its aliases. */
export const wordsOf = (entry: Command | Level): readonly string[] => [entry.word, ...(entry.aliases ?? [])];

/** Finds an entry by exact name or alias, or else by a prefix that is unique among the visible entries. */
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
