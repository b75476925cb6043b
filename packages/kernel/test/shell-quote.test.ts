import { expect, test } from 'vitest';
import { sh } from '../src/index.ts';

test.each([
  ['db:0', 'db:0'],
  ['b$(id)', `'b$(id)'`],
  ['a;id', `'a;id'`],
  ["it's", `'it'\\''s'`],
  ['', `''`],
])('%s becomes the shell word %s', (name, word) => {
  expect(sh`systole explain ${name} now`).toBe(`systole explain ${word} now`);
});
