/** `systole configure` with a script: runs the script in the `configure` level and commits at the end. */
import { collectEdits, host } from '../editing/editing-session.ts';
import { leaveConfigure } from '../editing/uncommitted.ts';
import { readText } from '@systole/language/text/words';
import type { Context } from '../shell/context.ts';
import { type Level, topOf } from './command-tree.ts';
import { isQuitting, step } from './script.ts';

/** Reads standard input if `file` is `-` or undefined. @returns the exit status, or nothing for 0. */
export async function runConfigureScript(
  context: Context,
  root: Level,
  file: string | undefined,
): Promise<number | void> {
  collectEdits(context);
  const text = file === undefined || file === '-' ? context.terminal.readInput() : host(context).readFile(file);
  let position = await step(context, topOf(root), ['configure']);
  for (const line of readText(text, file ?? '').statements) {
    if (typeof position === 'number') return position;
    const words = line.words.map((word) => word.text);
    if (isQuitting(line) || ['end', 'up'].includes(words[0] ?? '')) break;
    position = await step(context, position, words, line);
  }
  if (typeof position === 'number') return position;
  await leaveConfigure(context);
  return undefined;
}
