/** Reads the parts that `pcs` command lines have in common: `--options`, `NAME=VALUE` pairs and sections. */
import { pairText } from '@systole/language/text/quote';

/** The commands of this shell that do the same; undefined if there are none. */
export type Translation = readonly string[] | undefined;

export interface Arguments {
  readonly words: readonly string[];
  /** The options that change the meaning, with their values. */
  readonly options: ReadonlyMap<string, string>;
}

const takesValue = /^(?:-f|--(?:group|before|after))$/;
/** These affect only where `pcs` writes the change, how it checks it, or what it prints. */
const insignificant = /^(?:-f|--(?:wait|force|full|config|no-default-ops|agent-validation|future))$/;

export function readArguments(all: readonly string[]): Arguments {
  const rest = [...all];
  const words: string[] = [];
  const options = new Map<string, string>();
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (!word.startsWith('-') || isScore(word)) {
      words.push(word);
      continue;
    }
    const [name, value] = splitPair(word);
    const given = takesValue.test(word) ? (rest.shift() ?? '') : value;
    if (!insignificant.test(name)) options.set(name, given);
  }
  return { words, options };
}

export const isScore = (word: string): boolean => /^[+-]?(?:\d+|inf|infinity)$/i.test(word);

export const isPair = (word: string): boolean => word.includes('=');

export function splitPair(word: string): readonly [name: string, value: string] {
  const [name = '', ...value] = word.split('=');
  return [name, value.join('=')];
}

export const formatPair = (word: string): string => pairText(...splitPair(word));

/** Separates the pairs with these names from the other words. */
export function takePairs(
  words: readonly string[],
  ...names: readonly string[]
): { readonly values: Readonly<Record<string, string>>; readonly rest: readonly string[] } {
  const isTaken = (word: string): boolean => isPair(word) && names.includes(splitPair(word)[0]);
  return {
    values: Object.fromEntries(words.filter(isTaken).map(splitPair)),
    rest: words.filter((word) => !isTaken(word)),
  };
}

/** Splits the words before each keyword. The first section holds the words before any keyword, and may be empty. */
export function sections(words: readonly string[], isKeyword: (word: string) => boolean): readonly string[][] {
  const found: string[][] = [[]];
  for (const word of words)
    if (isKeyword(word)) found.push([word]);
    else found.at(-1)?.push(word);
  return found;
}

/** Joins the parts of a command that are present. */
export const line = (...parts: readonly (string | false | undefined | readonly string[])[]): string =>
  parts.flat().filter(Boolean).join(' ');
