/** Errors in configuration text, with their exact position and a hint. */

import { maskInPlace } from '@systole/cib';

/** A span of source text. Lines and columns start at 1, and columns count UTF-16 code units. */
export interface Place {
  /** The file name; empty for interactive input. */
  readonly source: string;
  readonly line: number;
  readonly column: number;
  readonly length: number;
  /** The whole line. */
  readonly text: string;
}

/** Thrown while text is parsed or applied. The caller then applies none of it. */
export class LanguageProblem extends Error {
  override readonly name = 'LanguageProblem';
  readonly place: Place | undefined;
  /** An additional sentence that says how to fix the problem. */
  readonly hint: string | undefined;
  readonly code: 'invalid' | 'notFound' | 'refused';

  constructor(
    message: string,
    options: { place?: Place | undefined; hint?: string | undefined; code?: LanguageProblem['code'] } = {},
  ) {
    super(message);
    this.place = options.place;
    this.hint = options.hint;
    this.code = options.code ?? 'invalid';
  }
}

/** Several problems from one file. */
export class LanguageProblems extends Error {
  override readonly name = 'LanguageProblems';
  readonly problems: readonly LanguageProblem[];

  constructor(problems: readonly LanguageProblem[]) {
    super(problems.map((problem) => problem.message).join('; '));
    this.problems = problems;
  }
}

/** Maximum number of characters shown of a long line, centred on the offending word. */
const WINDOW = 100;

/** Formats a problem like a compiler does: the message, the source line, and a caret under the word. */
export function formatProblem(problem: LanguageProblem): string {
  const { place } = problem;
  const hint = problem.hint === undefined ? '' : `\n  ${problem.hint}`;
  if (place === undefined) return `error: ${problem.message}${hint}`;
  const where = `${place.source === '' ? '' : `${place.source}:`}${place.line}:${place.column}`;
  const start = Math.max(0, Math.min(place.column - 1 - WINDOW / 2, place.text.length - WINDOW));
  // Replace control and zero-width characters with spaces, so that the caret lines up and the terminal interprets
  // nothing.
  const shown = maskInPlace(place.text)
    .slice(start, start + WINDOW)
    .replace(/[\p{Cc}\u00ad\u200b\u2060\ufeff]/gu, ' ');
  const mark = ' '.repeat(place.column - 1 - start) + '^'.repeat(Math.max(1, Math.min(place.length, WINDOW)));
  return `${where}: error: ${problem.message}\n  ${shown}\n  ${mark}${hint}`;
}
