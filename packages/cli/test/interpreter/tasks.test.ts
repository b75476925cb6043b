import { expect, test } from 'vitest';
import { isLevel, isOffered, topOf } from '../../src/interpreter/command-tree.ts';
import { find } from '../../src/interpreter/find.ts';
import { helpText } from '../../src/interpreter/help.ts';
import { taskGroups } from '../../src/interpreter/tasks.ts';
import { root } from '../../src/tree/root.ts';

const paths = taskGroups.flatMap(({ commands }) => commands);

test('the index stays short, and lists each command once', () => {
  expect(paths.length).toBeLessThanOrEqual(65);
  expect(new Set(paths).size).toBe(paths.length);
});

test('each entry is the full name of a command', () => {
  const found = paths.map((path) => find(topOf(root), path.split(' ')));
  expect(found.map(({ entry, path }) => (isLevel(entry) ? '' : [...path, entry.word].join(' ')))).toEqual(paths);
});

test('the help names every top-level word at the start of a line or in a list', () => {
  const text = helpText(root, []);
  const words = root.children.filter(isOffered).map(({ word }) => word);
  expect(words.filter((word) => !new RegExp(`(?:^  |, |has )${word}\\b`, 'm').test(text))).toEqual([]);
});
