/**
 * Runs scripts with one shell command per line. A level name on its own enters that level; `up` and `end` leave it.
 * Edits are committed by `commit`, on leaving the level, or at the end. The first failure aborts the script and
 * discards uncommitted edits.
 */
import { readFileSync } from 'node:fs';
import { decodeText } from '@systole/language/text/decode';
import { LanguageProblem } from '@systole/language/text/problem';
import { withoutPrompt } from '@systole/language/session';
import { placeOf, readText, type Statement } from '@systole/language/text/words';
import { findEntry, isLevel, isOffered, type Level, nameOf, type Position, topOf } from './command-tree.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';
import { leaveConfigure, confirmLeaving } from '../editing/uncommitted.ts';
import { readOnlyEquivalent } from './other-tools.ts';
import { find, isHelp } from './find.ts';
import { runWords } from './run.ts';

const leaving = new Set(['up', 'end', 'back', '..']);
export const quitting = new Set(['quit', 'bye', 'exit']);

/** Whether a line, ignoring a pasted prompt, exits the script or shell. */
export function isQuitting(statement: Statement): boolean {
  const { words } = withoutPrompt(statement).statement;
  return words.length === 1 && quitting.has(words[0]?.text ?? '');
}

/** @returns the exit status. */
export async function runScript(context: Context, root: Level, file: string): Promise<number> {
  const text = file === '-' ? context.terminal.readInput() : readFile(file);
  const { collectEdits } = await import('../editing/editing-session.ts');
  collectEdits(context);
  let position = topOf(root);
  for (const statement of readText(text, file === '-' ? '' : file).statements) {
    const { words } = statement;
    if (isQuitting(statement)) break;
    try {
      const next = await step(
        context,
        position,
        words.map((word) => word.text),
        statement,
      );
      if (typeof next === 'number') return next;
      position = next;
    } catch (error) {
      throw withPlace(error, statement);
    }
  }
  await leaveConfigure(context);
  return exitStatus.done;
}

function readFile(path: string): string {
  try {
    return decodeText(readFileSync(path), path);
  } catch (error) {
    if (error instanceof LanguageProblem) throw error;
    throw new UsageError(`cannot read ${path}: ${(error as Error).message}`);
  }
}

/**
 * Runs one line: a change of level, a configuration statement or a command. @returns the new position, or a non-zero
 * exit status.
 */
export async function step(
  context: Context,
  position: Position,
  given: readonly string[],
  written?: Statement,
): Promise<Position | number> {
  const { root } = position;
  const { words, statement } = withoutGuidesPrompt(position, given, written);
  const [first, second] = words;
  // The line was only a pasted prompt, or the command that starts the shell.
  if (first === undefined) return position;
  const looking = readOnlyEquivalent(words);
  if (looking !== undefined) return await step(context, position, [looking]);
  if (leaving.has(first) && words.length === 1) return await upFrom(context, position);
  if (first === 'cd')
    return second === undefined || second === '..'
      ? await upFrom(context, position)
      : await change(context, position, topOf(root), second);
  if (first === 'pwd') {
    context.out(position.path.join(' ') || 'systole');
    return position;
  }
  if (first === 'ls') {
    context.out(position.level.children.filter(isOffered).map(nameOf).join('\n'));
    return position;
  }
  if (isHelp(first) && position.level !== root) {
    const isOwnWord = second === undefined || typeof findEntry(position.level, second) === 'object';
    await runWords(context, topOf(root), ['help', ...(isOwnWord ? position.path : []), ...words.slice(1)]);
    return position;
  }
  if (words.length === 2 && isHelp(second) && typeof findEntry(position.level, first) === 'object') {
    await runWords(context, position, words);
    return position;
  }
  // Top-level commands work at every level, but the current level's commands take precedence.
  const own = findEntry(position.level, first);
  const from = typeof own !== 'object' && typeof findEntry(root, first) === 'object' ? topOf(root) : position;
  const entry = findEntry(from.level, first);
  if (words.length === 1 && entry !== undefined && entry !== 'ambiguous' && isLevel(entry))
    return await change(context, position, from, first);
  const edit = editIn(from, statement);
  if (edit !== undefined) {
    const { executeStatement } = await import('../editing/execute-statement.ts');
    if (await executeStatement(context, edit)) return position;
  }
  // In a script, commands of other levels must see the edits made before them. In the interactive shell the user decides.
  if (!context.isShell && from.level.word !== 'configure' && typeof entry === 'object' && entry.word !== 'configure')
    await leaveConfigure(context);
  const status = await runWords(context, from, words);
  if (status === exitStatus.done) return position;
  const { entry: ran } = find(from, words);
  return !isLevel(ran) && ran.answers === true ? position : status;
}

/** Strips the prompt from a line copied from a guide, and runs the line in the level that the prompt names. */
function withoutGuidesPrompt(
  position: Position,
  given: readonly string[],
  written: Statement | undefined,
): { readonly words: readonly string[]; readonly statement: Statement | undefined } {
  if (written === undefined) return { words: given, statement: undefined };
  const { statement, level } = withoutPrompt(written);
  if (statement === written) return { words: given, statement };
  const words = statement.words.map((word) => word.text);
  const entry = level === undefined ? undefined : findEntry(position.root, level);
  if (level === undefined || level === position.level.word || entry === undefined || entry === 'ambiguous')
    return { words, statement };
  const [first] = statement.words;
  const prefix = { text: level, line: first?.line ?? 1, column: first?.column ?? 1, length: 0 };
  return { words: [level, ...words], statement: { ...statement, words: [prefix, ...statement.words] } };
}

/**
 * Returns the possible configuration statement in a line: the whole line inside `configure`, or the text after that
 * word outside it.
 */
function editIn({ root, level }: Position, statement: Statement | undefined): Statement | undefined {
  if (statement === undefined || level.word === 'configure') return statement;
  const entry = level === root ? findEntry(root, statement.words[0]?.text ?? '') : undefined;
  const isConfigure = typeof entry === 'object' && entry.word === 'configure';
  return isConfigure ? { ...statement, words: statement.words.slice(1) } : undefined;
}

function enter(from: Position, word: string): Position {
  const entry = findEntry(from.level, word);
  if (entry === undefined || entry === 'ambiguous' || !isLevel(entry)) throw new UsageError(`unknown level "${word}"`);
  return { root: from.root, level: entry, path: [...from.path, entry.word] };
}

/** Enters another level. Leaving `configure` first requires a decision about uncommitted edits. */
async function change(context: Context, position: Position, from: Position, word: string): Promise<Position> {
  const next = enter(from, word);
  if (position.level.word !== 'configure' || next.level.word === 'configure') return next;
  return (await confirmLeaving(context)) ? next : position;
}

async function upFrom(context: Context, position: Position): Promise<Position> {
  if (position.level.word === 'configure' && !(await confirmLeaving(context))) return position;
  return topOf(position.root);
}

/** Adds the script's line number to a usage error. */
export function withPlace(error: unknown, statement: Statement): unknown {
  const [first] = statement.words;
  if (!(error instanceof UsageError) || first === undefined) return error;
  return new LanguageProblem(error.message, { place: placeOf(statement.source, first), hint: error.hint?.trim() });
}
