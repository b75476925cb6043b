/** Completes a statement by parsing what has been typed, and asking the grammar what may come next. */
import { statements } from './grammar/statements.ts';
import { type CompletionScope, Input } from './grammar/syntax.ts';
import { LanguageProblem } from './problem.ts';
import { Source } from './words.ts';

/** Returns the candidates for the partial word. There are none after a syntax error. */
export async function completeStatement(scope: CompletionScope): Promise<readonly string[]> {
  const words = scope.words.map((text) => ({ text, line: 1, column: 1, length: text.length }));
  const input = new Input({ words, comments: [], source: new Source('', '') }, { mode: 'typed', nodes: () => [] });
  try {
    statements.get(scope.words[0] ?? '')?.syntax(input);
  } catch (error) {
    // An unfinished statement is usually invalid. What matters is whether all of its words were read.
    if (!(error instanceof LanguageProblem)) throw error;
  }
  if (input.peek() !== undefined) return [];
  const lists = await Promise.all(
    input.expected.map(async ({ words: fixed = [], candidates }) => [...fixed, ...((await candidates?.(scope)) ?? [])]),
  );
  const { partial } = scope;
  return lists.flat().filter((word) => word.startsWith(partial) && !(word === partial && word.endsWith('=')));
}
