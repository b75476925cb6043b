/** The configuration being edited: begun with the first edit, kept by the context until it is committed or dropped. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { decodeText } from '@systole/language/decode';
import { LanguageProblem } from '@systole/language/problem';
import { quote } from '@systole/language/quote';
import { Session, type SessionHost } from '@systole/language/session';
import { placeOf, printedQuote, Source, type Statement } from '@systole/language/words';
import { liveCib } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';

export const host = (context: Context): SessionHost => ({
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
    const { status, stdout, stderr, error } = spawnSync('/bin/sh', ['-c', program], {
      input: text,
      encoding: 'utf8',
      maxBuffer: 64 * 1024 * 1024,
    });
    if (error !== undefined) throw new LanguageProblem(`cannot run ${program}: ${error.message}`, { code: 'refused' });
    if (status !== 0)
      throw new LanguageProblem(`${program} ended with ${status ?? 'a signal'}: ${stderr.trim()}`, { code: 'refused' });
    return stdout;
  },
});

/** The session of a script or shell; begun, or begun again with the newest configuration if nothing is edited. */
export async function openSession(context: Context): Promise<Session> {
  if (context.session?.session.isChanged === true) return context.session.session;
  const cib = await liveCib(context);
  const session = new Session(cib.configuration, host(context));
  context.session = { session, cib };
  return session;
}

export const tellRemarks = (context: Context, session: Session, from = 0): void => {
  for (const remark of session.draft.remarks.slice(from)) context.remark(remark);
};

/** A session that was begun by the shell collects edits; a one-shot command has none yet. */
const collecting = new WeakSet<Context>();
export const isCollecting = (context: Context): boolean => collecting.has(context);

/** From now on edits wait for `commit`. */
export const collectEdits = (context: Context): void => {
  collecting.add(context);
};

/**
 * Quotes that came through the system's shell, as in `'ip="10.0.0.1"'` or over ssh, were written for this one: they are no part of
 * a value.
 */
const withoutQuotes = (word: string): string => word.replace(/^([^\s"'=]+=)?(["'])((?:(?!\2).)*)\2$/s, '$1$3');

/** Words of a command line, which the system's shell has split already. */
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
