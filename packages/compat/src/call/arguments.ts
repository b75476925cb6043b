/** Parses a command line by the rules of GNU getopt and GLib, which Pacemaker's tools use. */
import { durationExamples, fail, ok, readDuration, type Result } from '@systole/kernel';

/**
 * - `flag` takes no value, `value` requires one, and `maybe` takes the next word unless that is an option.
 * - `file` takes a file name, and `stdin` takes none. The program receives the content of the file or of standard input as the value.
 */
type OptionKind = 'flag' | 'value' | 'maybe' | 'file' | 'stdin';

/** Maps the internal name of each option to its kind and its spellings. */
export type OptionTable<Name extends string = string> = Readonly<
  Record<Name, readonly [kind: OptionKind, ...spellings: readonly string[]]>
>;

/** One occurrence of an option on the command line. */
export interface GivenOption<Name extends string = string> {
  readonly name: Name;
  /** As it was typed, for messages. */
  readonly spelling: string;
  readonly value: string | undefined;
}

/** A parsed command line. It records which options the program reads, so that none is dropped silently. */
export class Arguments<Name extends string = string> {
  readonly #given: readonly GivenOption<Name>[];
  readonly #operands: readonly string[];
  readonly #read = new Set<Name>();
  #areOperandsRead = false;

  constructor(given: readonly GivenOption<Name>[], operands: readonly string[]) {
    this.#given = given;
    this.#operands = operands;
  }

  has(name: Name): boolean {
    return this.inOrder([name]).length > 0;
  }

  /** The value of the last occurrence; undefined if the option is absent or has no value. */
  value(name: Name): string | undefined {
    return this.inOrder([name]).at(-1)?.value;
  }

  /** The values of an option that may be repeated. */
  values(name: Name): readonly string[] {
    return this.inOrder([name]).flatMap(({ value }) => value ?? []);
  }

  /** Of options that exclude each other, the one that comes last wins: `attrd_updater -Q … -U yes` (fence_compute) is an update. */
  last<Some extends Name>(names: readonly Some[]): Some | undefined {
    return this.inOrder(names).at(-1)?.name;
  }

  /** Every occurrence of these options, from left to right. */
  inOrder<Some extends Name>(names: readonly Some[]): readonly GivenOption<Some>[] {
    for (const name of names) this.#read.add(name);
    return this.#given.filter((option): option is GivenOption<Some> => names.includes(option.name as Some));
  }

  /** The arguments that are not options. */
  operands(): readonly string[] {
    this.#areOperandsRead = true;
    return this.#operands;
  }

  /** The options and operands that the program has not read. Empty operands come from unset shell variables and do not count. */
  unread(): readonly string[] {
    const options = this.#given.filter(({ name }) => !this.#read.has(name)).map(({ spelling }) => spelling);
    return [...new Set(options), ...(this.#areOperandsRead ? [] : this.#operands.filter((word) => word !== ''))];
  }
}

export interface CommandLine<Name extends string> {
  readonly given: readonly GivenOption<Name>[];
  readonly operands: readonly string[];
}

export function parseCommandLine<Name extends string>(
  table: OptionTable<Name>,
  argv: readonly string[],
): Result<CommandLine<Name>, string> {
  const bySpelling = new Map(
    (Object.keys(table) as Name[]).flatMap((name) => {
      const [kind, ...spellings] = table[name];
      return spellings.map((spelling) => [spelling, { name, kind }] as const);
    }),
  );
  const given: GivenOption<Name>[] = [];
  const operands: string[] = [];
  const remaining = [...argv];
  for (let word = remaining.shift(); word !== undefined; word = remaining.shift()) {
    if (word === '--') {
      operands.push(...remaining);
      break;
    }
    if (!word.startsWith('-') || word === '-') {
      operands.push(word);
      continue;
    }
    const isLong = word.startsWith('--');
    const [spelling, attached] = isLong ? splitLong(word) : [word.slice(0, 2), word.slice(2) || undefined];
    const option = bySpelling.get(spelling) ?? (isLong ? byPrefix(bySpelling, spelling) : undefined);
    if (option === undefined) return fail(`unknown option ${spelling}`);
    const { name, kind } = option;
    if (kind === 'flag' || kind === 'stdin') {
      if (isLong && attached !== undefined) return fail(`option ${spelling} does not take a value`);
      // Short flags can be combined, as in -QG.
      if (attached !== undefined) remaining.unshift(`-${attached}`);
      given.push({ name, spelling, value: undefined });
      continue;
    }
    const takesNext = kind !== 'maybe' || remaining[0]?.startsWith('-') === false;
    const value = attached ?? (takesNext ? remaining.shift() : undefined);
    if (value === undefined && kind !== 'maybe') return fail(`option ${spelling} requires a value`);
    given.push({ name, spelling, value });
  }
  return ok({ given, operands });
}

function splitLong(word: string): readonly [spelling: string, value: string | undefined] {
  const equals = word.indexOf('=');
  return equals === -1 ? [word, undefined] : [word.slice(0, equals), word.slice(equals + 1)];
}

/** A long option may be abbreviated as long as the prefix is unambiguous. */
function byPrefix<T extends { readonly name: string }>(
  bySpelling: ReadonlyMap<string, T>,
  prefix: string,
): T | undefined {
  const [first, ...others] = [...bySpelling].flatMap(([spelling, option]) =>
    spelling.startsWith(prefix) ? [option] : [],
  );
  return others.every(({ name }) => name === first?.name) ? first : undefined;
}

/** Parses a duration as Pacemaker's tools do, and returns milliseconds. */
export function durationArgument(text: string): Result<number, string> {
  const duration = readDuration(text);
  return duration === undefined ? fail(`"${text}" is not a duration; write ${durationExamples}`) : ok(duration.ms);
}
