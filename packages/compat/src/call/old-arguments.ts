/** Reads a command line as GNU getopt does, since that is what the programs that agents call have always understood. */
import { durationExamples, fail, ok, readDuration, type Result } from '@systole/kernel';

/** What follows an option: nothing, a value, or (long options only, after `=`) perhaps one. */
type OptionKind = 'flag' | 'value' | 'maybe';

/** An option's own name → its kind and the words that mean it. */
export type OptionTable = Readonly<Record<string, readonly [kind: OptionKind, ...words: readonly string[]]>>;

export interface Arguments {
  /** The last value of each option, in the order in which they were last said; `true` for flags, and for `maybe` without one. */
  readonly options: ReadonlyMap<string, string | true>;
  /** All of them as they were said, for those that may be said again. */
  readonly said: readonly (readonly [name: string, value: string | true])[];
  readonly rest: readonly string[];
}

export function readArguments(table: OptionTable, argv: readonly string[]): Result<Arguments, string> {
  const byWord = new Map(
    Object.entries(table).flatMap(([name, [kind, ...words]]) => words.map((word) => [word, { name, kind }] as const)),
  );
  const options = new Map<string, string | true>();
  const said: (readonly [string, string | true])[] = [];
  const set = (name: string, value: string | true): void => {
    said.push([name, value]);
    options.delete(name); // a map keeps the place of its first time
    options.set(name, value);
  };
  const rest: string[] = [];
  const left = [...argv];
  for (let word = left.shift(); word !== undefined; word = left.shift()) {
    if (word === '--') {
      rest.push(...left);
      break;
    }
    if (!word.startsWith('-') || word === '-') {
      rest.push(word);
      continue;
    }
    const equals = word.indexOf('=');
    const isLong = word.startsWith('--');
    const name = isLong ? (equals === -1 ? word : word.slice(0, equals)) : word.slice(0, 2);
    const option = isLong ? (byWord.get(name) ?? abbreviated(byWord, name)) : byWord.get(name);
    if (option === undefined) return fail(`unknown option ${name}`);
    const attached = isLong ? (equals === -1 ? undefined : word.slice(equals + 1)) : word.slice(2) || undefined;
    switch (option.kind) {
      case 'flag':
        set(option.name, true);
        // -VV, -QG: more letters may hang on one that takes nothing.
        if (!isLong && attached !== undefined) left.unshift(`-${attached}`);
        break;
      case 'maybe': {
        // `-p RSC` and `--promotion=RSC` name it; the next word is taken only if it is none of our options.
        const next = left[0];
        const isNext = attached === undefined && !isLong && next !== undefined && !next.startsWith('-');
        set(option.name, attached ?? (isNext ? (left.shift() ?? true) : true));
        break;
      }
      case 'value': {
        const value = attached ?? left.shift();
        if (value === undefined) return fail(`option ${name} needs a value`);
        set(option.name, value);
        break;
      }
    }
  }
  return ok({ options, said, rest });
}

/** An option's value; nothing for one that was said without. */
export function textOf(options: Arguments['options'], name: string): string | undefined {
  const value = options.get(name);
  return typeof value === 'string' ? value : undefined;
}

/** Of several that each say what is to be done the last one counts: `attrd_updater -Q … -U yes` (fence_compute) sets. */
export const lastOf = ({ options }: Arguments, names: readonly string[]): string | undefined =>
  [...options.keys()].findLast((name) => names.includes(name));

function abbreviated<T>(byWord: ReadonlyMap<string, T>, name: string): T | undefined {
  const fitting = [...byWord].filter(([word]) => word.startsWith(name) && word.startsWith('--'));
  return fitting.length === 1 ? fitting[0]?.[1] : undefined;
}

/** A duration in milliseconds, read as Pacemaker's programs read it. */
export function durationArgument(written: string): Result<number, string> {
  const reading = readDuration(written);
  return reading === undefined ? fail(`"${written}" is not a duration; write ${durationExamples}`) : ok(reading.ms);
}
