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

/** A shell at a cluster without anything; what it says to its user is collected. */
function openShell(): { readonly context: Context; readonly shell: Shell; readonly said: string[] } {
  const said: string[] = [];
  const terminal: Terminal = {
    ...quietTerminal,
    error: (text) => void said.push(text),
  };
  const context = new Context(readOptions([]).options, terminal, '/nowhere');
  const client = { cib: () => Promise.resolve(emptyCib), status: () => Promise.resolve({ quorate: true }) };
  Object.defineProperty(context, 'client', { value: client });
  context.isShell = true;
  collectEdits(context);
  return { context, shell: { position: topOf(root), isLeaving: false, isRunning: false }, said };
}

test('a paste that fails takes back all that it edited, from its first line on', async () => {
  const { context, shell, said } = openShell();
  const text = 'crm configure primitive a Dummy\ncrm configure primitive b Dummy\nnonsense';
  expect(await runPaste(context, shell, text, () => '')).not.toBe(0);
  expect(said.at(-1)).toBe('the paste was aborted at line 3: the edits of lines 1-2 were rolled back\n');
  expect(context.session?.session.isChanged ?? false).toBe(false);
});

test('a paste of nothing but commands behind a # is told to have done nothing', async () => {
  const { context, shell, said } = openShell();
  expect(await runPaste(context, shell, '# crm configure primitive a Dummy\n# crm status', () => '')).toBe(0);
  expect(said).toEqual(['lines starting with # are comments, so nothing was done; remove the # to run the command\n']);
});
