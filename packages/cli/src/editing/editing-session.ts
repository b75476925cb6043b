/** The editing session. It starts with the first edit and stays in the context until it is committed or discarded. */
import { readFileSync } from 'node:fs';
import { decodeText } from '@systole/language/text/decode';
import { LanguageProblem } from '@systole/language/text/problem';
import { quote } from '@systole/language/text/quote';
import { Session, type SessionHost } from '@systole/language/session';
import { placeOf, printedQuote, Source, type Statement } from '@systole/language/text/words';
import { runFileSync } from '@systole/machine/system/run-file';
import { liveCib } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';

export const host = (context: Context): SessionHost => ({
  isOffline: context.copy !== undefined && 'file' in context.copy,
  readFile: (path) => {
    if (path === '-') return context.terminal.readInput();
    try {
      return decodeText(readFileSync(path), path);
    } catch (error) {
      if (error instanceof LanguageProblem) throw error;
      throw new LanguageProblem(`cannot read ${path}: ${(error as Error).message}`, { code: 'notFound' });
    }
  },
  runFilter: (program, text) => {
    const { status, stdout, stderr, error } = runFileSync('/bin/sh', ['-c', program], {
      input: text,
      maxBuffer: 64 * 1024 * 1024,
    });
    if (error !== undefined) throw new LanguageProblem(`cannot run ${program}: ${error.message}`, { code: 'refused' });
    if (status !== 0)
      throw new LanguageProblem(
        `${program} failed (exit status ${status ?? 'none, killed by a signal'}): ${stderr.trim()}`,
        { code: 'refused' },
      );
    return stdout;
  },
});

/** Returns the current session if it has pending edits; otherwise starts a new one from the latest configuration. */
export async function openSession(context: Context): Promise<Session> {
  if (context.session?.session.isChanged === true) return context.session.session;
  const cib = await liveCib(context);
  const session = new Session(cib.configuration, host(context));
  context.session = { session, cib };
  return session;
}

export const printRemarks = (context: Context, session: Session, from = 0): void => {
  for (const remark of session.draft.remarks.slice(from)) context.remark(remark);
};

/**
 * Contexts that collect edits until `commit`: those of scripts and the interactive shell, but not of one-shot commands.
 */
const collecting = new WeakSet<Context>();
export const isCollecting = (context: Context): boolean => collecting.has(context);

/** Makes subsequent edits wait for `commit`. */
export const collectEdits = (context: Context): void => {
  collecting.add(context);
};

/**
 * Strips quotes that survived the system shell, as in `'ip="10.0.0.1"'` or over ssh. They were meant for this parser
 * and are not part of the value.
 */
const withoutQuotes = (word: string): string => word.replace(/^([^\s"'=]+=)?(["'])((?:(?!\2).)*)\2$/s, '$1$3');

/** Builds a statement from command-line arguments that the system shell has already split. */
export function asStatement(given: readonly string[]): Statement {
  const words = given.map(withoutQuotes);
  let column = 1;
  const quoted = words.map((text) => (/^[^\s"'\\]+$/.test(text) ? text : quote(text)));
  const placed = words.map((text, index) => {
    const length = quoted[index]?.length ?? 0;
    const word = { text, line: 1, column, length };
    column += length + 1;
    return word;
  });
  const source = new Source('', quoted.join(' '));
  for (const word of placed) {
    const wrong = printedQuote(word.text);
    if (wrong !== undefined) throw new LanguageProblem(wrong, { place: placeOf(source, word) });
  }
  return { words: placed, comments: [], source };
}
