/** Splits text into shell words, and replaces some of them. A quote that is not closed extends to the end of the text. */
import { sh } from '@systole/kernel';

const word = /(?:[^\s'"\\]+|\\.?|'[^']*'?|"(?:[^"\\]|\\.?)*"?)+/gs;
const quotedPart = /\\(.)|'([^']*)'?|"((?:[^"\\]|\\.?)*)"?/gs;

const unquoted = (text: string): string =>
  text.replace(
    quotedPart,
    (_, escaped?: string, single?: string, double?: string) =>
      escaped ?? single ?? (double ?? '').replaceAll(/\\(["\\$`])/g, '$1'),
  );

/** The words as they are written, with their quotes. */
export const writtenWords = (text: string): readonly string[] => text.match(word) ?? [];

/** The words without their quotes. */
export const shellWords = (text: string): readonly string[] => writtenWords(text).map(unquoted);

/** Quotes a word for display, if it would not be read as one word otherwise. Of `NAME=VALUE`, only the value is quoted. */
export function quotedWord(text: string): string {
  if (text !== '' && !/[\s'"\\]/.test(text)) return text;
  const name = /^[\w.-]+=/.exec(text)?.[0] ?? '';
  return name + sh`${text.slice(name.length)}`;
}

/** `change` receives the words without their quotes, and returns as many. `spell` writes the changed ones. */
export function mapWords(
  text: string,
  change: (words: readonly string[]) => readonly string[],
  spell: (changed: string, written: string) => string = quotedWord,
): string {
  const before = shellWords(text);
  const after = change(before);
  let index = -1;
  return text.replace(word, (written) => {
    index += 1;
    return after[index] === before[index] ? written : spell(after[index] ?? '', written);
  });
}
