import { expect, test } from 'vitest';
import { describeOutcome, printable, printableJson, printableLines, printableValues } from '../src/index.ts';

test.each([
  ['clears the screen', '\u001b[2Jgone', '\\x1b[2Jgone'],
  ['clears the screen with one byte', '\u009b2Jgone', '\\x9b2Jgone'],
  ['overwrites the line', 'failed\rok', 'failed\\rok'],
  ['starts a new line', 'a\nEverything is fine', 'a\\nEverything is fine'],
  ['contains Unicode line separators', 'a\u2028b\u0085c', 'a\\u2028b\\x85c'],
  ['reverses the text direction', 'a\u202eb\u2066c\u200fd', 'a\\u202eb\\u2066c\\u200fd'],
  ['contains other control characters', '\u0007\u007f\u0000', '\\x07\\x7f\\x00'],
])('text that %s is escaped', (_, text, shown) => {
  expect(printable(text)).toBe(shown);
  expect(printable(shown)).toBe(shown);
});

test('printable text is unchanged', () => {
  const text = 'Größe 10 µm, база данных, 数据库, 👩‍💻, C:\\temp';
  expect(printable(text)).toBe(text);
});

test('multi-line text keeps its newlines and tabs', () => {
  expect(printableLines('a\n\tb\r\u001b[31m')).toBe('a\n\tb\\r\\x1b[31m');
});

test('values keep their structure, and JSON stays equivalent', () => {
  expect(printableValues({ a: ['x\u001b'], n: 1 })).toEqual({ a: ['x\\x1b'], n: 1 });
  const json = JSON.stringify({ a: '\u009b\u202e\n' }, undefined, 1);
  expect(printableJson(json)).not.toMatch(/[\u009b\u202e]/u);
  expect(JSON.parse(printableJson(json))).toEqual({ a: '\u009b\u202e\n' });
});

test("an agent's exit reason becomes one printable line", () => {
  expect(describeOutcome({ exitCode: 1, status: 0, exitReason: 'no\r\u001b[32mok' })).toBe('error (no\\r\\x1b[32mok)');
});
