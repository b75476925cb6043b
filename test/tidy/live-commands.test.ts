/** A new shell command must be added to `test/netns/shell-commands.ts`, which runs it on a real cluster. */
import { expect, test } from 'vitest';
import { find } from '../../packages/cli/src/interpreter/find.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { isLevel, topOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { commands } from '../netns/shell-commands.ts';
import { offeredCommands } from './offered-commands.ts';

/** Commands that cannot run in the middle of a shared list, and have their own tests. */
const testedSeparately: ReadonlySet<string> = new Set([
  ...['init', 'join', 'start', 'restart', 'enable', 'disable'].map((word) => `cluster ${word}`),
  ...['add', 'update', 'remove'].map((word) => `net link ${word}`),
  ...['enable', 'disable'].map((word) => `metrics ${word}`),
  ...['enable', 'disable', 'end', 'link'].map((word) => `console ${word}`),
  ...['key', 'add', 'check'].map((word) => `remote ${word}`),
  ...['begin', 'watch', 'switch', 'finish', 'back', 'forget', 'keepalived'].map((word) => `takeover ${word}`),
  'key rotate',
  'configure edit',
  'cd',
  'up',
  'pwd',
  'quit',
]);

/** The command that a row runs, without its leading options; undefined if it is deliberately invalid. */
function commandOf(words: readonly string[]): string | undefined {
  const first = words.findIndex((word, at) => !word.startsWith('-') && words[at - 1] !== '--format');
  if (first === -1) return undefined;
  try {
    const { entry, path } = find(topOf(root), words.slice(first));
    return [...path, ...(isLevel(entry) ? [] : [entry.word])].join(' ');
  } catch {
    return undefined;
  }
}

test('every shell command is listed for the real-cluster test, or exempt from it', () => {
  const rows = commands('/directory');
  const scripts = rows.flatMap(({ input = '' }) => {
    const lines = input.split('\n').map((line) => line.split(' '));
    const [[level = ''] = []] = lines;
    return lines.flatMap((words) => [words, [level, ...words]]);
  });
  const listed = new Set([...rows.map(({ words }) => words), ...scripts].map(commandOf));
  expect(offeredCommands.filter((command) => !listed.has(command) && !testedSeparately.has(command))).toEqual([]);
});
