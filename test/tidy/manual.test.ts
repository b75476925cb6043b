/** The manual mentions only commands that exist. `test/netns/manual.test.ts` runs its examples. */
import { expect, test } from 'vitest';
import { isLevel, type Level, wordsOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { filesBelow, read } from '../support/repository.ts';

/** Whether the words lead through the command tree, without abbreviations. Words after a command are its arguments. */
function exists(level: Level, [word, ...rest]: readonly string[]): boolean {
  if (word === undefined) return true;
  const entry = level.children.find((child) => wordsOf(child).includes(word));
  return entry !== undefined && (!isLevel(entry) || exists(entry, rest));
}

test.for(['README.md', ...filesBelow('docs/getting-started', ['.md']), ...filesBelow('docs/how-to', ['.md'])])(
  '%s uses only commands that exist',
  (page) => {
    const commands = [...read(page).matchAll(/(?:^ *|`)systole(?: --[\w-]+)*((?: [a-z][\w-]*)+)/gmu)].map(
      ([, words = '']) => words.trim(),
    );
    expect(commands.filter((command) => !exists(root, command.split(' ')))).toEqual([]);
  },
);
