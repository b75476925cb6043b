import { expect, test } from 'vitest';
import { describeOutcome, printable, printableJson, printableLines, printableValues } from '../src/index.ts';

test.each([
  ['clears a screen', '\u001b[2Jgone', '\\x1b[2Jgone'],
  ['clears it in one byte', '\u009b2Jgone', '\\x9b2Jgone'],
  ['writes over the line', 'failed\rok', 'failed\\rok'],
  ['begins a line of its own', 'a\nEverything is fine', 'a\\nEverything is fine'],
  ['ends a line for some readers', 'a\u2028b\u0085c', 'a\\u2028b\\x85c'],
  ['turns the order of words around', 'a\u202eb\u2066c\u200fd', 'a\\u202eb\\u2066c\\u200fd'],
  ['rings, deletes, or is nothing', '\u0007\u007f\u0000', '\\x07\\x7f\\x00'],
])('what %s is shown', (_, text, shown) => {
  expect(printable(text)).toBe(shown);
  expect(printable(shown)).toBe(shown);
});

test('what can be read stays as it is', () => {
  const text = 'Größe 10 µm, база данных, 数据库, 👩‍💻, C:\\temp';
  expect(printable(text)).toBe(text);
});

test('a text keeps its own lines and tabs', () => {
  expect(printableLines('a\n\tb\r\u001b[31m')).toBe('a\n\tb\\r\\x1b[31m');
});

test('values keep their form, and JSON its meaning', () => {
  expect(printableValues({ a: ['x\u001b'], n: 1 })).toEqual({ a: ['x\\x1b'], n: 1 });
  const json = JSON.stringify({ a: '\u009b\u202e\n' }, undefined, 1);
  expect(printableJson(json)).not.toMatch(/[\u009b\u202e]/u);
  expect(JSON.parse(printableJson(json))).toEqual({ a: '\u009b\u202e\n' });
});

test('the reason that an agent gives is one line that can be read', () => {
  expect(describeOutcome({ exitCode: 1, status: 0, exitReason: 'no\r\u001b[32mok' })).toBe('error (no\\r\\x1b[32mok)');
});
