/**
 * Quoting for suggested shell commands. The names in them come from the configuration and may contain any character.
 */

const needsNoQuotes = /^[\w.,:/@%+=-]+$/;

const shellWord = (text: string): string => (needsNoQuotes.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`);

/** A template tag that quotes each value as one POSIX shell word: sh`systole explain ${resource}`. */
export const sh = (parts: TemplateStringsArray, ...values: readonly (string | number)[]): string =>
  parts.reduce((text, part, index) => `${text}${shellWord(String(values[index - 1]))}${part}`);
