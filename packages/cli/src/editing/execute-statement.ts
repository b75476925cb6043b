/** Executes a configuration statement in the current editing session. */
import { definitionWords, editingWords } from '@systole/language/grammar/parse';
import { completeWord } from '@systole/language/session';
import type { Statement } from '@systole/language/text/words';
import type { Context } from '../shell/context.ts';
import { openSession, printRemarks } from './editing-session.ts';

/**
 * `commit` and `refresh` are language keywords too, but the shell handles them as commands because they contact the
 * cluster.
 */
const statementWords: ReadonlySet<string> = new Set(
  [...definitionWords, ...editingWords].filter((word) => word !== 'commit' && word !== 'refresh'),
);

/** @returns false, without doing anything, if the first word is not a language keyword. */
export async function executeStatement(context: Context, statement: Statement): Promise<boolean> {
  const [first, ...rest] = statement.words.map(({ text }) => text);
  const word = completeWord(first ?? '');
  if (word === undefined || !statementWords.has(word)) return false;
  const session = await openSession(context);
  const before = session.draft.remarks.length;
  if (word === 'rename') await checkRename(context, rest);
  session.execute(statement);
  printRemarks(context, session, before);
  return true;
}

/** @throws SystoleError if the resource to be renamed is running. */
async function checkRename(context: Context, [from, to]: readonly string[]): Promise<void> {
  if (from === undefined || to === undefined || context.session === undefined) return;
  const { refuseRename } = await import('@systole/language/edits/renamed-resources');
  refuseRename(context.session.cib, from, to, Date.now());
}
