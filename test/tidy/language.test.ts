/** One word for one thing: words that the glossary has replaced do not come back, neither in names nor in comments. */
import { expect, test } from 'vitest';
import { filesBelow, read } from '../support/repository.ts';

/** Each with what is said now; `docs/reference/glossary.md` explains it. A word leaves this list only with a row there. */
const retired: Readonly<Record<string, string>> = {
  asker: 'caller, or who asks by name',
  breath: 'backoff',
  deed: 'action',
  desk: 'router, context or service',
  doom: 'reset',
  door: 'receiver (datagrams), caller access (HTTP)',
  errand: 'disk command',
  farewell: 'clean departure',
  hearing: 'heartbeat receiver',
  heed: 'mailbox action',
  'in vain': 'failed attempt',
  lens: 'filter',
  likeness: 'node profile',
  outlet: 'context',
  paper: 'CIB file',
  pardon: 'clear a message',
  pulse: 'heartbeat',
  seat: 'node slot',
  wish: 'request, or decision',
};

/** Public names and ordinary meanings. */
const allowed: readonly RegExp[] = [
  /\blikeness\b/g, // a field of the cluster query
  /\bdeeds\b(?=[?:.,)]| (?:=|\?|\}))/g, // a field that the shell prints as JSON
];

/** Examples of configurations, in which resources may be called anything; and what has real outlets. */
const isSample = (file: string): boolean =>
  file.endsWith('/examples.ts') || file.endsWith('/power-switch.ts') || file.startsWith('test/tidy/');

const sources = ['packages', 'test', 'examples', 'packaging']
  .flatMap((folder) => filesBelow(folder, ['.ts']))
  .filter((file) => !isSample(file));

/** `packages/crm/src`, `test/lab`, … */
const partOf = (file: string): string =>
  file
    .split('/')
    .slice(0, file.startsWith('packages/') ? 3 : 2)
    .join('/');

const patterns = Object.keys(retired).map((word) => [word, new RegExp(`\\b${word}s?\\b`, 'i')] as const);

/** Lines with a retired word, each with what is said now. */
function findings(file: string): readonly string[] {
  const text = allowed.reduce((left, each) => left.replaceAll(each, ''), read(file));
  const lines = text.replaceAll(/([a-z])([A-Z])/g, '$1 $2').split('\n');
  return lines.flatMap((line, index) =>
    patterns.flatMap(([word, pattern]) =>
      pattern.test(line) ? [`${file}:${index + 1}: ${word} is now ${retired[word]}`] : [],
    ),
  );
}

test.for([...new Set(sources.map(partOf))])('%s uses the words of the glossary', (part) => {
  expect(sources.filter((file) => partOf(file) === part).flatMap(findings)).toEqual([]);
});

test('comments cite no section of a text that is not here', () => {
  const citing = sources.filter((file) => /§\s?\d|\bSpec:|\bthe specification\b/.test(read(file)));
  expect(citing, 'Say in the comment what the section says, or cite a page of this repository').toEqual([]);
});
