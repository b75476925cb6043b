/** No word of the shell is forgotten: each has a live row in the rooted test, or a test of its own that is named here. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { find } from '../../packages/cli/src/interpreter/find.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { isLevel, isOffered, type Level, topOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { commands } from '../netns/shell-commands.ts';
import { root as repository } from '../support/repository.ts';

/** What cannot be done in the middle of a list of commands, and the words by which its own test does it. */
const elsewhere: Readonly<Record<string, readonly [file: string, words: string]>> = {
  'cluster init': ['test/netns/sandbox/systemd-cases.ts', "'cluster', 'init'"],
  'cluster join': ['packages/cli/test/commands/cluster/join.test.ts', 'cluster join'],
  'cluster start': ['test/netns/sandbox/systemd-cases.ts', "'cluster', 'start'"],
  'cluster restart': ['test/netns/sandbox/systemd-cases.ts', "'cluster', 'restart'"],
  'cluster enable': ['test/netns/sandbox/systemd-cases.ts', "'cluster', 'enable'"],
  'cluster disable': ['test/netns/sandbox/systemd-cases.ts', "'cluster', 'disable'"],
  'configure edit': ['test/terminal/shell.test.ts', 'edit d1'],
  'net link add': ['test/netns/links.test.ts', "'link', 'add'"],
  'net link update': ['test/netns/links.test.ts', "'link', 'update'"],
  'net link remove': ['test/netns/links.test.ts', "'link', 'remove'"],
  'metrics enable': ['test/netns/metrics.test.ts', "'metrics', 'enable'"],
  'metrics disable': ['test/netns/metrics.test.ts', "'metrics', 'disable'"],
  'console enable': ['test/netns/metrics.test.ts', "'console', 'enable'"],
  'console disable': ['test/netns/metrics.test.ts', "'console', 'disable'"],
  'console end': ['test/netns/console.test.ts', "'console', 'end'"],
  'console link': ['test/netns/metrics.test.ts', "'console', 'link'"],
  'remote key': ['test/netns/guest-nodes.test.ts', "'remote', 'key'"],
  'remote add': ['test/netns/remote-nodes.test.ts', "'remote', 'add'"],
  'remote check': ['test/netns/remote-nodes.test.ts', "'remote', 'check'"],
  'key rotate': ['test/netns/key-rotation.test.ts', "'key', 'rotate'"],
  ...Object.fromEntries(
    ['begin', 'watch', 'switch', 'finish', 'back', 'forget'].map((word) => [
      `takeover ${word}`,
      ['test/netns/takeover.test.ts', `'takeover', '${word}'`] as const,
    ]),
  ),
  'takeover keepalived': ['test/netns/takeover-keepalived.test.ts', "'takeover', 'keepalived'"],
  cd: ['test/terminal/shell.test.ts', "'cd "],
  up: ['test/terminal/shell.test.ts', "'up'"],
  pwd: ['test/terminal/shell.test.ts', "'pwd'"],
  quit: ['test/terminal/shell.test.ts', "'quit'"],
};

const offered = (level: Level, path: readonly string[]): readonly string[] =>
  level.children.filter(isOffered).flatMap((entry) => {
    const here = [...path, entry.word];
    return isLevel(entry) ? offered(entry, here) : [here.join(' ')];
  });

/** The command that a row runs, without the options before it; undefined for one that is wrong on purpose. */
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

test('every command of the shell is tried on a live cluster', () => {
  const rows = commands('/folder');
  const scripts = rows.flatMap(({ input = '' }) => {
    const lines = input.split('\n').map((line) => line.split(' '));
    const [[level = ''] = []] = lines;
    return lines.flatMap((words) => [words, [level, ...words]]);
  });
  const tried = new Set([...rows.map(({ words }) => words), ...scripts].map(commandOf));
  expect(offered(root, []).filter((command) => !tried.has(command) && elsewhere[command] === undefined)).toEqual([]);
});

test.for(Object.entries(elsewhere))('%s is tried by its own test', ([, [file, words]]) => {
  expect(readFileSync(join(repository, file), 'utf8')).toContain(words);
});
