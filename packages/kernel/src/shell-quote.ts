/** Commands that are offered for pasting into a shell. Names in them come from the configuration, and may contain anything. */

const needsNoQuotes = /^[\w.,:/@%+=-]+$/;

const shellWord = (text: string): string => (needsNoQuotes.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`);

/** A template in which every value becomes one word of a POSIX shell: sh`systole explain ${resource}`. */
export const sh = (parts: TemplateStringsArray, ...values: readonly (string | number)[]): string =>
  parts.reduce((text, part, index) => `${text}${shellWord(String(values[index - 1]))}${part}`);
