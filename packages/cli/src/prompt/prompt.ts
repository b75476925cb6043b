/**
 * The interactive shell: levels, completion, history, help, and a prompt that shows the cluster name and uncommitted
 * edits.
 */
import process from 'node:process';
import { styleText } from 'node:util';
import { printable } from '@systole/kernel';
import { collectEdits } from '../editing/editing-session.ts';
import { isUnfinished } from '@systole/language/text/words';
import { onOneLine, readHistory, remember } from './history-file.ts';
import { type Input, LineReader } from './line-reader.ts';
import { runPaste, runTyped, type Shell } from './run-input.ts';
import { complete } from '../interpreter/complete.ts';
import { namesOf } from '../interpreter/completion-names.ts';
import type { Context } from '../shell/context.ts';
import type { Terminal } from '../shell/terminal.ts';
import { exitStatus, expectedFailure } from '../shell/failure.ts';
import { wantsColours } from '../shell/settings.ts';
import { interrupt } from '../shell/interrupt.ts';
import { confirmLeaving } from '../editing/uncommitted.ts';
import { type Level, type Position, topOf } from '../interpreter/command-tree.ts';
import { quitting, step } from '../interpreter/script.ts';

/** Runs the interactive shell until the user exits, starting in `level`. @returns the exit status. */
export async function interact(context: Context, root: Level, level?: string): Promise<number> {
  collectEdits(context);
  context.isShell = true;
  const names = namesOf(context);
  const shell: Shell = { position: topOf(root), isLeaving: false, isRunning: false };
  if (level !== undefined) {
    const entered = await step(context, shell.position, [level]);
    if (typeof entered !== 'number') shell.position = entered;
  }
  const reader = new LineReader({
    history: readHistory(),
    completer: (line) => completeLine(line, shell.position, names),
    onInterrupt: () => {
      const isTaken = interrupt();
      if (!isTaken && shell.isRunning)
        context.remark("\n(the request was already sent and cannot be cancelled; waiting for the daemon's response)");
      return isTaken;
    },
  });
  // While another program has the terminal, Ctrl-C is meant for that program.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  shareLineReader(context, reader);
  try {
    return await loop(context, reader, shell);
  } finally {
    reader.close();
    process.off('SIGINT', ignore);
  }
}

/** Routes confirmation prompts through the shell's line editor, because a second editor would compete for input. */
function shareLineReader(context: Context, reader: LineReader): void {
  const ask: Terminal['ask'] = async (question, answers) => {
    for (;;) {
      const input = await reader.ask(`${question} (${answers.join('/')}) `);
      // An interrupted prompt gets the first answer, which is always the safe one.
      if (input.kind === 'interrupted' || input.kind === 'end') return answers[0] ?? '';
      const given = input.text.trim().toLowerCase();
      if (given === '') return answers[0] ?? '';
      const answer = answers.find((each) => each.startsWith(given));
      if (answer !== undefined) return answer;
    }
  };
  const suspend: Terminal['suspend'] = (run) => reader.suspended(run);
  Object.assign(context, { terminal: { ...context.terminal, ask, suspend } });
}

async function completeLine(
  line: string,
  position: Position,
  names: ReturnType<typeof namesOf>,
): Promise<[string[], string]> {
  const words = line.trimStart().split(/\s+/);
  const last = words.at(-1) ?? '';
  const found = await complete(position, words, names);
  // Append a space to a unique candidate, unless the word is expected to continue.
  return [found.length === 1 ? found.map((word) => (/[=:./]$/.test(word) ? word : `${word} `)) : [...found], last];
}

/** @returns the exit status of the last command. */
async function loop(context: Context, reader: LineReader, shell: Shell): Promise<number> {
  let cluster = await clusterName(context, true);
  let status: number = exitStatus.done;
  let typed = '';
  for (;;) {
    const shown = (): string => prompt(context, context.renamedTo ?? cluster ?? 'no daemon', shell.position);
    const unit = await readUnit(reader, shown(), typed);
    ({ typed } = unit);
    shell.isRunning = true;
    if (unit.isPaste) status = await runPaste(context, shell, unit.text, shown);
    else if (!unit.isEnd && !quitting.has(unit.text.trim())) {
      remember(onOneLine(unit.text));
      status = await runTyped(context, shell, unit.text);
    } else shell.isLeaving = true;
    shell.isRunning = false;
    if (shell.isLeaving) {
      shell.isLeaving = false;
      if ((await maySafelyLeave(context)) || reader.isEnded) return status;
    }
    if (status !== exitStatus.done) printDropped(context, reader.drop());
    cluster ??= await clusterName(context, false);
  }
}

interface Unit {
  readonly text: string;
  readonly isPaste: boolean;
  readonly isEnd: boolean;
  /** Text after the last complete line of a paste. It is prefilled at the next prompt. */
  readonly typed: string;
}

/** Reads one statement, which a backslash or an open quote may continue over several lines, or one paste. */
async function readUnit(reader: LineReader, promptText: string, typed: string): Promise<Unit> {
  let text = '';
  let lines = 0;
  let isPaste = false;
  let rest = typed;
  for (;;) {
    const input: Input = await reader.read(lines === 0 ? promptText : '> ', rest);
    rest = '';
    if (input.kind === 'interrupted') return { text: '', isPaste: false, isEnd: false, typed: '' };
    if (input.kind === 'end') return { text: '', isPaste: false, isEnd: true, typed: '' };
    let more = input.text;
    if (input.kind === 'paste') {
      const end = more.lastIndexOf('\n');
      rest = more.slice(end + 1);
      more = more.slice(0, end);
      isPaste = true;
      if (lines > 0 || isUnfinished(more)) process.stdout.write(`${more.replaceAll('\n', '\n> ')}\n`);
    }
    text = lines === 0 ? more : `${text}\n${more}`;
    lines += 1;
    if (isUnfinished(text)) continue;
    if (lines > 1 && !isPaste) reader.joinHistory(lines, text);
    return { text, isPaste, isEnd: false, typed: rest };
  }
}

/** Asks about uncommitted edits. On an error the shell stays open, so that the edits are not lost. */
async function maySafelyLeave(context: Context): Promise<boolean> {
  try {
    return await confirmLeaving(context);
  } catch (error) {
    context.terminal.error(`${expectedFailure(error).text}\n`);
    return false;
  }
}

function printDropped(context: Context, lines: number): void {
  if (lines > 0) context.remark(`discarded ${lines === 1 ? '1 line' : `${lines} lines`} of type-ahead`);
}

/** Returns the cluster name, or undefined if the daemon is unreachable. */
async function clusterName(context: Context, reportsErrors: boolean): Promise<string | undefined> {
  try {
    return (await context.client.status()).cluster;
  } catch (error) {
    const failure = expectedFailure(error);
    if (reportsErrors) context.terminal.error(`${failure.text}\n`);
    return undefined;
  }
}

function prompt(context: Context, cluster: string, { path }: Position): string {
  const changed = context.session?.session.isChanged === true ? '*' : '';
  const { copy } = context;
  const inUse = copy === undefined ? '' : `[${printable('shadow' in copy ? copy.shadow : copy.file)}]`;
  const text = `${printable(cluster)}${inUse}${path.length === 0 ? '' : ` ${path.join(' ')}`}${changed}# `;
  return wantsColours(context.terminal.isTerminal) ? styleText('bold', text) : text;
}
