/** Splits a ruleset into statements and words, and parses numbers and durations. */

/** A syntax error in a ruleset. Lines are numbered from 1. */
export class RulesError extends Error {
  override readonly name = 'RulesError';
  /** The message without the line number. */
  readonly problem: string;

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`);
    this.problem = problem;
  }
}

export function wholeNumber(text: string, line: number): number {
  if (!/^\d{1,9}$/u.test(text)) throw new RulesError(line, `"${text}" is not a whole number`);
  return Number(text);
}

export function milliseconds(text: string, line: number): number {
  const match = /^(\d{1,9}(?:\.\d+)?)(ms|s|min)?$/u.exec(text);
  if (match === null) throw new RulesError(line, `"${text}" is not a time; write 500ms, 5s or 1min`);
  const factor = match[2] === 'ms' ? 1 : match[2] === 'min' ? 60_000 : 1000;
  return Math.round(Number(match[1]) * factor);
}

/** Text in double quotes, or a whole word or value in single or typographic quotes. */
const quoted = /"([^"]*)"|(?<=^|[\s=])(?:'([^']*)'|“([^”]*)”)(?=\s|$)/gu;
const word = new RegExp(`(?:${quoted.source}|[^\\s"])+`, 'gu');

/** Splits at white space outside quotes, and removes the quotes. */
export const splitWords = (line: string): readonly string[] =>
  Array.from(line.matchAll(word), ([text]) => text.replaceAll(quoted, '$1$2$3'));

/** Splits at line ends, and at semicolons outside double quotes. Comment lines become empty. */
export const splitStatements = (text: string): readonly string[] =>
  text.split('\n').flatMap((line) => line.replace(/^\s*#.*/su, '').match(/(?:"[^"]*"|[^;])+/gu) ?? ['']);
