/** Which changes count as additions, and which as breaking. */
import { expect, test } from 'vitest';
import { compare } from './compare.ts';

const before = { name: 'string', 'size?': 'number', list: { each: { id: 'string' } } };

test.for([
  ['nothing', before, [], []],
  ['one more field', { ...before, more: 'string' }, [], ['/more is new: "string"']],
  ['a field less', { name: 'string', list: before.list }, ['/size? was removed; it was "number"'], []],
  [
    'another name',
    { ...before, list: { each: { key: 'string' } } },
    ['/list/each/id was removed; it was "string"'],
    ['/list/each/key is new: "string"'],
  ],
  ['another type', { ...before, name: 'number' }, ['/name was "string" and is "number"'], []],
] as const)('%s', ([, now, broken, added]) => {
  expect(compare(before, now)).toEqual({ broken, added });
});

test('a new input field must be optional, and a required one may become optional', () => {
  const now = { 'name?': 'string', 'size?': 'number', list: before.list, more: 'string', 'other?': 'string' };
  expect(compare(before, now, { isInput: true })).toEqual({
    broken: ['/more is new and required: "string"'],
    added: ['/name is optional now', '/other? is new: "string"'],
  });
});
