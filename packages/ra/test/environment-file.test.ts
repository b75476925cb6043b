import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import {
  checkedEnvironment,
  formatEnvironment,
  literalValue,
  parseCommandEnvironment,
  parseEnvironment,
  possibleValues,
} from '../src/environment-file.ts';

const valuesOf = (text: string) => parseEnvironment(text).assignments.map(({ name, value }) => `${name}=${value}`);

test.for([
  ['A =  two  words \t', 'two  words'],
  ['A=a#b # c', 'a#b # c'],
  ['A= #c', '#c'],
  ['A="b c" # d "e" ', 'b c# d "e"'],
  ["A='b'#c", 'b#c'],
  [String.raw`A="a" # c\d`, 'a# cd'],
  ['A=say "hi"', 'say "hi"'],
  ['A=', ''],
  [String.raw`A=a\ \$\\\"\ `, String.raw`a $\" `],
  ['A=one \\\n  two', 'one   two'],
  [String.raw`A= 'a\$"\' `, 'a\\$"\\'],
  [String.raw`A="Xk9\$m\"\\\n"`, String.raw`Xk9$m"\\n`],
  ['A="one\\\ntwo"', 'onetwo'],
  ['A="one\r\n# two\nB=three"', 'one\n# two\nB=three'],
  ["A='one\\\ntwo'", 'one\\\ntwo'],
])("%j follows systemd's rules", ([text, value]) => {
  expect(valuesOf(`${text}\nZ=z`)).toEqual([`A=${value}`, 'Z=z']);
});

test.for([
  ['\uFEFFexport A=1', '1'],
  [String.raw`A=C:\temp\.x`, String.raw`C:\temp\.x`],
  ['A="{"a":1}"', '{"a":1}'],
  ["A='it's'", "it's"],
  ['A="open', '"open'],
  ['# not continued \\\nA=1', '1'],
])('%j keeps the meaning that it has in existing files', ([text, value]) => {
  expect(valuesOf(`${text}\nZ="z"`)).toEqual([`A=${value}`, 'Z=z']);
});

test.for([
  ['A=pass\\\nB=2', ['pass\\', '2']],
  ['A=pass\\ \nexport B=2', ['pass\\', '2']],
  ['A=pass\\\n# comment\nB=C:\\\n\n', ['pass\\', 'C:\\']],
  ['A=pass\\\n', ['pass\\']],
  ['A=-Xmx1g \\\n  -Dmode=fast\nB=2', ['-Xmx1g   -Dmode=fast', '2']],
] as const)('for a command, a backslash joins only a line that means nothing by itself: %j', ([text, values]) => {
  expect(parseCommandEnvironment(text).assignments.map(literalValue)).toEqual(values);
});

test('masking covers the assignment after a trailing backslash', () => {
  expect(possibleValues('DIR=C:\\\nPASSWORD=secret')).toContainEqual({ name: 'PASSWORD', value: 'secret' });
});

test('an invalid name is ignored with all lines of its value', () => {
  const { assignments, ignored } = parseEnvironment('a.b="x\nB=y"\nwords\nC=\0\nD=1');
  expect(assignments).toMatchObject([{ name: 'D', line: 5 }]);
  expect(ignored.map(({ line }) => line)).toEqual([1, 3, 4]);
});

test('a settings file may have comments, quotes and any line endings', () => {
  const text =
    '\uFEFF# proxy\r\nexport https_proxy=http://u:p#1@proxy:3128\r\n\r\nA="x \\"y\\""\r\nB = \'$z\'\r\nC=\r\nD=a\\$b';
  expect(checkedEnvironment(text)).toEqual({
    variables: { https_proxy: 'http://u:p#1@proxy:3128', A: 'x "y"', B: '$z', C: '', D: String.raw`a\$b` },
    invalidLines: [],
  });
});

test('a line of a settings file that is not an assignment is reported by its number', () => {
  const text = [
    'A=1',
    'no assignment',
    'B="open',
    'C=“typographic”',
    'D=continued \\',
    'here',
    '1E=x',
    'F="a" # b',
  ].join('\n');
  expect(checkedEnvironment(text)).toEqual({
    variables: { A: '1', D: 'continued here' },
    invalidLines: [2, 3, 4, 7, 8],
  });
});

test('formatted variables are read back unchanged', () => {
  const variables = { A: 'a "b" \\ $c `d` #e', B: '', C: ' padded ', D: 'two\nlines' };
  expect(checkedEnvironment(formatEnvironment(variables)).variables).toEqual(variables);
});

test.for([
  [String.raw`A="Xk9\$m"`, ['Xk9$m', String.raw`Xk9\$m`]],
  [String.raw`A=pa\ss`, ['pass', String.raw`pa\ss`]],
  ['A=first\\\nsecond', ['firstsecond', 'first']],
  ['A="first\nsecond"', ['first', 'second']],
  [String.raw`A="first\nsecond"`, ['first', 'second']],
  ['A=secret # comment', ['secret', 'secret # comment']],
  ['A="secret" # comment', ['secret']],
  ['db.password = "secret"', ['secret']],
] as const)('masking covers every reading of %j', ([text, values]) => {
  expect(possibleValues(text).map(({ value }) => value)).toEqual(expect.arrayContaining([...values]));
});

test('the command agent reads a # after a value as systemd does', () => {
  const reader = join(import.meta.dirname, '../agents/command/read-environment.ts');
  const input = 'A=b # note\nB=x#y\nC="a" # b\n';
  const { stdout, stderr } = spawnSync(process.execPath, [reader], { input, encoding: 'utf8' });
  expect({ stdout, stderr }).toEqual({ stdout: "export A='b # note'\nexport B='x#y'\nexport C='a# b'\n", stderr: '' });
});
