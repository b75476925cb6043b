import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { collectEdits } from '../../src/editing/editing-session.ts';
import { runPaste, type Shell } from '../../src/prompt/run-input.ts';
import { Context } from '../../src/shell/context.ts';
import type { Terminal } from '../../src/shell/terminal.ts';
import { readOptions } from '../../src/shell/options.ts';
import { topOf } from '../../src/interpreter/command-tree.ts';
import { root } from '../../src/tree/root.ts';
import { quietTerminal } from '../support.ts';

/** A shell on an empty cluster that captures its output. */
function openShell(): { readonly context: Context; readonly shell: Shell; readonly said: string[] } {
  const output: string[] = [];
  const terminal: Terminal = {
    ...quietTerminal,
    error: (text) => void output.push(text),
  };
  const context = new Context(readOptions([]).options, terminal, '/nowhere');
  const client = { cib: () => Promise.resolve(emptyCib), status: () => Promise.resolve({ quorate: true }) };
  Object.defineProperty(context, 'client', { value: client });
  context.isShell = true;
  collectEdits(context);
  return { context, shell: { position: topOf(root), isLeaving: false, isRunning: false }, said: output };
}

test('a failed paste rolls back all of its edits', async () => {
  const { context, shell, said: output } = openShell();
  const text = 'crm configure primitive a Dummy\ncrm configure primitive b Dummy\nnonsense';
  expect(await runPaste(context, shell, text, () => '')).not.toBe(0);
  expect(output.at(-1)).toBe('the paste was aborted at line 3: the edits of lines 1-2 were rolled back\n');
  expect(context.session?.session.isChanged ?? false).toBe(false);
});

test('a paste with only commented-out commands reports that it did nothing', async () => {
  const { context, shell, said: output } = openShell();
  expect(await runPaste(context, shell, '# crm configure primitive a Dummy\n# crm status', () => '')).toBe(0);
  expect(output).toEqual([
    'lines starting with # are comments, so nothing was done; remove the # to run the command\n',
  ]);
});
