/** Executes interactive input: typed statements one by one, and a paste as a unit. */
import { readText, type Statement, type Text } from '@systole/language/text/words';
import type { Context } from '../shell/context.ts';
import { exitStatus, reportFailure } from '../shell/failure.ts';
import { findEntry, type Position } from '../interpreter/command-tree.ts';
import { isQuitting, step, withPlace } from '../interpreter/script.ts';

export interface Shell {
  position: Position;
  /** Whether `quit` was entered. */
  isLeaving: boolean;
  /** Whether a command is running. */
  isRunning: boolean;
}

/** Runs typed input and prints any error. @returns the exit status. */
export async function runTyped(context: Context, shell: Shell, text: string): Promise<number> {
  let status: number = exitStatus.done;
  try {
    const read = readText(text);
    printCommented(context, read);
    for (const statement of read.statements) status = await runStatement(context, shell, statement);
    return status;
  } catch (error) {
    // Internal errors are caught too, so that a bug does not cost the user their uncommitted edits.
    return reportFailure(context.terminal, error);
  }
}

/**
 * Runs the statements of a paste in sequence. The first failure aborts the paste and rolls back the uncommitted edits
 * that it made. Each statement is echoed after `prompt`.
 */
export async function runPaste(context: Context, shell: Shell, text: string, prompt: () => string): Promise<number> {
  let status: number = exitStatus.done;
  let before = begin(context);
  let firstEdit = 1;
  let firstLeft = 1;
  const { position } = shell;
  let line = 1;
  let ends = 0;
  try {
    const read = readText(text, 'pasted');
    const { statements } = read;
    printCommented(context, read);
    const lines = text.split('\n');
    for (const [index, statement] of statements.entries()) {
      line = statement.words[0]?.line ?? line;
      const next = statements[index + 1]?.words[0]?.line ?? lines.length + 1;
      const shown = lines.slice(ends, next - 1);
      while (shown.length > 1 && shown.at(-1)?.trim() === '') shown.pop();
      ends = next - 1;
      // The first prompt has already been printed.
      context.terminal.out(`${index === 0 ? '' : prompt()}${shown.join('\n> ')}\n`, true);
      const hadEdits = context.session?.session.isChanged === true;
      status = await runStatement(context, shell, statement).catch((error: unknown) => {
        throw withPlace(error, statement);
      });
      if (shell.isLeaving) break;
      if (context.session?.session.isChanged === true) continue;
      // The paste committed or discarded its edits, so this is the new rollback point.
      before = begin(context);
      firstEdit = next;
      if (hadEdits && context.committed !== undefined) firstLeft = next;
    }
    return status;
  } catch (error) {
    status = reportFailure(context.terminal, error);
    const hadEdits = context.session?.session.isChanged === true;
    context.session = before;
    shell.position = position;
    const dropped = hadEdits && line > firstEdit ? `the edits of lines ${firstEdit}-${line - 1} were rolled back` : '';
    const committed = firstLeft > 1 ? `everything before line ${firstLeft} was committed` : '';
    const reasons = [dropped, committed].filter((part) => part !== '').join('; ');
    context.remark(`the paste was aborted at line ${line}${reasons === '' ? '' : `: ${reasons}`}`);
    return status;
  }
}

/** Some guides show the root prompt as a lone #, which turns their commands into comments. */
function printCommented(context: Context, { statements, comments }: Text): void {
  if (statements.length > 0 || !comments.some((comment) => /^(?:sudo )?(?:crm|systole)\s/.test(comment))) return;
  context.remark('lines starting with # are comments, so nothing was done; remove the # to run the command');
}

/** Switches the session to a copy for subsequent edits. @returns the original, for rollback. */
function begin(context: Context): Context['session'] {
  const before = context.session;
  if (before !== undefined) context.session = { ...before, session: before.session.copy() };
  return before;
}

async function runStatement(context: Context, shell: Shell, statement: Statement): Promise<number> {
  const words = statement.words.map((word) => word.text);
  if (isQuitting(statement)) {
    shell.isLeaving = true;
    return exitStatus.done;
  }
  if (words[0] === '?' || words[0] === 'h') words[0] = 'help';
  if (words[0] === 'help') words.splice(1, words.length - 1, ...topicOf(words.slice(1), shell.position));
  const next = await step(context, shell.position, words, statement);
  if (typeof next === 'number') return next;
  shell.position = next;
  return exitStatus.done;
}

/** Resolves a help topic relative to the current level first. */
function topicOf(words: readonly string[], { level, path }: Position): readonly string[] {
  const entry = words[0] === undefined ? level : findEntry(level, words[0]);
  return entry === undefined || entry === 'ambiguous' ? words : [...path, ...words];
}
