/** Names, comments and messages use the field's standard terms. Strings on the wire, on disk and in JSON keep their released names. */
import { expect, test } from 'vitest';
import { filesBelow, read } from '../support/repository.ts';

/** Nonstandard terms, and what to use instead. */
const retired: Readonly<Record<string, string>> = {
  anew: 'again, restart, recreate',
  asker: 'caller',
  'circle of orders': 'ordering cycle',
  errand: 'command',
  farewell: 'graceful departure',
  'gave way to': 'was superseded by',
  'he|him': 'the caller, the user',
  'in vain': 'failed attempt',
  'leaves? in order': 'shut down gracefully',
  likeness: 'node profile',
  loan: 'lease',
  news: 'event, change',
  patience: 'timeout',
  story: 'timeline',
};

/** Released names. */
const allowed: readonly RegExp[] = [
  /\blikeness\b/g, // a field of the cluster query
  /\bsystole-loan\b/g, // an attribute of a ticket
  /\bslotsAnew\b/g, // a fault in saved simulator plans
];

/** Sample configurations may use any resource names. */
const isSample = (file: string): boolean => file.endsWith('/examples.ts') || file.startsWith('test/tidy/');

const sources = ['packages', 'test', 'examples', 'packaging']
  .flatMap((directory) => filesBelow(directory, ['.ts']))
  .filter((file) => !isSample(file));

/** `packages/crm/src`, `test/lab`, … */
const partOf = (file: string): string =>
  file
    .split('/')
    .slice(0, file.startsWith('packages/') ? 3 : 2)
    .join('/');

const patterns = Object.keys(retired).map((word) => [word, new RegExp(`\\b(?:${word})s?\\b`, 'i')] as const);

/** The lines that contain a nonstandard term, each with its replacement. */
function findings(file: string): readonly string[] {
  const text = allowed.reduce((left, each) => left.replaceAll(each, ''), read(file));
  const lines = text.replaceAll(/([a-z])([A-Z])/g, '$1 $2').split('\n');
  return lines.flatMap((line, index) =>
    patterns.flatMap(([word, pattern]) =>
      pattern.test(line) ? [`${file}:${index + 1}: instead of "${word}", use: ${retired[word]}`] : [],
    ),
  );
}

test.for([...new Set(sources.map(partOf))])('%s uses standard terms', (part) => {
  expect(sources.filter((file) => partOf(file) === part).flatMap(findings)).toEqual([]);
});

test('comments do not cite sections of external documents', () => {
  const citing = sources.filter((file) => /§\s?\d|\bSpec:|\bthe specification\b/.test(read(file)));
  expect(citing, 'State the rule in the comment, or cite a page in this repository').toEqual([]);
});
