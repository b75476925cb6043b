/** Completes a statement by parsing what has been typed, and asking the grammar what may come next. */
import { statements } from './grammar.ts';
import { type CompletionScope, type Expectation, Input } from './syntax.ts';
import { LanguageProblem } from '../text/problem.ts';
import { Source, type Word } from '../text/words.ts';

/**
 * Returns the terminals that may follow the words. Words that do not fit are skipped, because shells pass a quoted
 * value with spaces as several words.
 */
function expectedAfter(words: readonly Word[]): readonly Expectation[] {
  const production = statements.get(words[0]?.text ?? '');
  if (production === undefined) return [];
  const input = new Input({ words, comments: [], source: new Source('', '') }, { mode: 'typed', nodes: () => [] });
  try {
    production.syntax(input);
  } catch (error) {
    // An unfinished statement is usually invalid. What matters is whether all of its words were read.
    if (!(error instanceof LanguageProblem)) throw error;
  }
  return input.peek() === undefined ? input.expected : expectedAfter(input.words.toSpliced(input.position, 1));
}

/** Returns the candidates that begin with the partial word. */
export async function completeStatement(scope: CompletionScope): Promise<readonly string[]> {
  const words = scope.words.map((text) => ({ text, line: 1, column: 1, length: text.length }));
  const lists = await Promise.all(
    expectedAfter(words).map(async ({ words: fixed = [], candidates }) => [
      ...fixed,
      ...((await candidates?.(scope)) ?? []),
    ]),
  );
  const { partial } = scope;
  return lists.flat().filter((word) => word.startsWith(partial) && !(word === partial && word.endsWith('=')));
}
