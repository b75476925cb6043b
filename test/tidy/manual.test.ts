/** The manual stays short, describes only the present, and names only commands that exist. `test/netns/manual.test.ts` runs its examples. */
import { describe, expect, test } from 'vitest';
import { isLevel, type Level, wordsOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { filesBelow, read } from '../support/repository.ts';

const firstPages = ['README.md', 'docs/README.md', ...filesBelow('docs/getting-started', ['.md'])];

const guides = [...firstPages, ...filesBelow('docs/how-to', ['.md']), ...filesBelow('examples', ['.md'])];

/** What it takes to run an application with a database, files and a nightly job. */
const newcomerPages = guides.filter(
  (page) => firstPages.includes(page) || /how-to\/(?:postgresql|files|jobs)\.md$/u.test(page),
);

/** Commands and their output count as words, but the borders of tables and diagrams do not. */
const wordsIn = (pages: readonly string[]): number =>
  pages.flatMap((page) => read(page).split(/\s+/u)).filter((word) => /[\p{L}\p{N}]/u.test(word)).length;

test('a newcomer reads at most 4,000 words', () => {
  expect(wordsIn(newcomerPages)).toBeLessThanOrEqual(4000);
});

test('all guides together have at most 25,000 words', () => {
  expect(wordsIn(guides)).toBeLessThanOrEqual(25_000);
});

test('the index links every guide', () => {
  const index = read('docs/README.md');
  const pages = [...filesBelow('docs/getting-started', ['.md']), ...filesBelow('docs/how-to', ['.md'])];
  expect(pages.filter((page) => !index.includes(`(${page.slice('docs/'.length)})`))).toEqual([]);
});

test('no guide names a release', () => {
  const releases = [...read('CHANGELOG.md').matchAll(/^## (\d+\.\d+)\.\d+/gmu)].map(([, minor = '']) =>
    RegExp.escape(minor),
  );
  // An IP address is no release number.
  const release = new RegExp(
    `(?<![\\d.])(?:${releases.join('|')})\\.\\d+(?!\\.?\\d)|(?:release|version|Systole) v?\\d+\\.\\d`,
    'giu',
  );
  const found = guides.flatMap((page) => [...read(page).matchAll(release)].map(([text]) => `${page}: ${text}`));
  expect(found, 'Upgrade steps belong in the changelog').toEqual([]);
});

/** Whether the words lead through the command tree, without abbreviations. Words after a command are its arguments. */
function exists(level: Level, [word, ...rest]: readonly string[]): boolean {
  if (word === undefined) return true;
  const entry = level.children.find((child) => wordsOf(child).includes(word));
  return entry !== undefined && (!isLevel(entry) || exists(entry, rest));
}

describe.for(guides)('%s', (page) => {
  test('uses only commands that exist', () => {
    const commands = [...read(page).matchAll(/(?:^ *|`)systole(?: --[\w-]+)*((?: [a-z][\w-]*)+)/gmu)].map(
      ([, words = '']) => words.trim(),
    );
    expect(commands.filter((command) => !exists(root, command.split(' ')))).toEqual([]);
  });

  test('uses only options that exist', () => {
    const documented = new Set(read('docs/reference/commands.md').match(/--[\w-]+/gu));
    // Quoted arguments and the rest of a pipeline belong to other programs.
    const lines = [...read(page).matchAll(/(?:^ *|`)systole ([^`\n|;&]*)/gmu)].map(([, line = '']) =>
      line.replaceAll(/"[^"]*"?|'[^']*'?/gu, ''),
    );
    expect(lines.flatMap((line) => line.match(/--[\w-]+/gu) ?? []).filter((option) => !documented.has(option))).toEqual(
      [],
    );
  });
});

describe('the reading guide', () => {
  const files = [...read('docs/reading-guide.md').matchAll(/^\d+\. \[.*?\]\(\.\.\/(.*?)\)/gmu)].map(
    ([, file = '']) => file,
  );

  test('can be finished', () => {
    expect(files).toHaveLength(15);
    expect(files.flatMap((file) => read(file).split('\n')).length).toBeLessThanOrEqual(3200);
  });

  test('names only functions that its files have', () => {
    const items = [...read('docs/reading-guide.md').matchAll(/^\d+\. \[.*?\]\(\.\.\/(.*?)\)(.*(?:\n +\S.*)*)/gmu)];
    const missing = items.flatMap(([, file = '', text = '']) =>
      [...text.matchAll(/`(#?[a-z][A-Za-z]+)`/gu)]
        .map(([, name = '']) => name)
        .filter((name) => !read(file).includes(name)),
    );
    expect(missing).toEqual([]);
  });

  test('has no file that names an agent', () => {
    const agent = /\b(?:ocf:|fence_[a-z]|redis|valkey|pgsql|postgres|mariadb|mysql|drbd|nginx)/iu;
    expect(files.filter((file) => agent.test(read(file)))).toEqual([]);
  });
});
