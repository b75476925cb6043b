/** The manual mentions only commands that exist, and converts to man pages. `test/netns/manual.test.ts` runs its examples. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { manPages } from '../../packaging/man-pages.ts';
import { isLevel, type Level, wordsOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { needs, skipIf } from '../support/needs.ts';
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

test('man formats every page without warnings or leftover Markdown', skipIf(needs('/usr/bin/man').unmet), () => {
  const pages = manPages('1.2.3');
  expect([...pages.keys()]).toEqual(
    expect.arrayContaining(['man8/systole.8', 'man8/systoled.8', 'man5/systole.yaml.5']),
  );
  for (const [path, input] of pages) {
    const env = { PATH: '/usr/bin:/bin', LC_ALL: 'C.UTF-8', MANWIDTH: '100' };
    const { stdout, stderr } = spawnSync('/usr/bin/man', ['--warnings', '--local-file', '-'], {
      input,
      env,
      encoding: 'utf8',
    });
    expect(stderr, path).toBe('');
    expect(stdout, path).toMatch(/^NAME\n +systole[\s\S]+^DESCRIPTION$[\s\S]+^SEE ALSO$/mu);
    expect(stdout, path).not.toMatch(/\]\(|<!--|```|\| --- /u);
  }
});
