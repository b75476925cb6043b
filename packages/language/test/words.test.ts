import { describe, expect, test } from 'vitest';
import { isUnfinished, readText } from '../src/text/words.ts';

const words = (text: string): readonly (readonly string[])[] =>
  readText(text).statements.map((statement) => statement.words.map((word) => word.text));

describe('statements and words', () => {
  test('a backslash at the end of a line continues the statement', () => {
    expect(words('a b \\\n\tc\\\n d\ne')).toEqual([['a', 'b', 'c', 'd'], ['e']]);
  });

  test('quotes preserve spaces anywhere in a word', () => {
    expect(words(`a="b c" 'd e'f "g\\"h" i\\ j`)).toEqual([['a=b c', 'd ef', 'g"h', 'i j']]);
  });

  test('single quotes are literal, and in double quotes a backslash escapes only quotes and itself', () => {
    expect(words(String.raw`'a\b$c' "d\e\\f"`)).toEqual([[String.raw`a\b$c`, String.raw`d\e\f`]]);
  });

  test('a line that begins with # is a comment on the next statement; within a word # is literal', () => {
    const text = readText('# one\n  # two\na #uname b#c\n# last');
    expect(text.statements.map(({ comments }) => comments)).toEqual([['one', 'two']]);
    expect(text.statements[0]?.words.map((word) => word.text)).toEqual(['a', '#uname', 'b#c']);
    expect(text.comments).toEqual(['last']);
  });

  test('every word has its line and column, also after a quoted line break', () => {
    const [first, second] = readText('a "b\nc" d\ne').statements;
    expect(first?.words.map(({ line, column }) => [line, column])).toEqual([
      [1, 1],
      [1, 3],
      [2, 4],
    ]);
    expect(second?.words[0]).toMatchObject({ line: 3, column: 1 });
  });

  test('the rest of an xml statement is one literal word', () => {
    expect(words('xml <a b="c d"> \\\n  <e/> \\\n</a>\nnext')).toEqual([['xml', '<a b="c d">   <e/> </a>'], ['next']]);
  });

  test('an unclosed quote is reported at its start', () => {
    expect(() => readText('a\nb "c\nd')).toThrow(
      expect.objectContaining({ place: expect.objectContaining({ line: 2, column: 3 }) as unknown }),
    );
  });

  test('a statement is incomplete if it has an open quote or ends with a backslash', () => {
    expect([isUnfinished('a "b'), isUnfinished('a \\'), isUnfinished('a "b"')]).toEqual([true, true, false]);
  });
});

test.for([
  ['a x=1 # y=2\nb', [['a', 'x=1'], ['b']]],
  ['a x=1 #y=2', [['a', 'x=1']]],
  ["a x=1 #it's off", [['a', 'x=1']]],
  ['a \\\n#  x=1 \\\n  y=2', [['a', 'y=2']]],
  ['a \\\n  #x=1 \\\n  y=2', [['a', 'y=2']]],
  ['a \\\n  # why\n  y=2', [['a', 'y=2']]],
  ['  a \\\n  # x=1\n  b', [['a'], ['b']]],
  ['a x=1 \\ # why\n  y=2', [['a', 'x=1', 'y=2']]],
  ['a x=#1 y="# 2" "#z=3"', [['a', 'x=#1', 'y=# 2', '#z=3']]],
  ['rule $id=r \\\n  #uname eq n1 or #own eq 1', [['rule', '$id=r', '#uname', 'eq', 'n1', 'or', '#own', 'eq', '1']]],
  [
    'node n1 attributes a=1 #own=2 #health-disk=red',
    [['node', 'n1', 'attributes', 'a=1', '#own=2', '#health-disk=red']],
  ],
  ['resource param db set password #secret', [['resource', 'param', 'db', 'set', 'password', '#secret']]],
] as const)(
  'a # inside a statement starts a comment unless it starts a name or an argument: %j',
  ([text, expected]) => {
    expect(words(text)).toEqual(expected);
  },
);
