import { describe, expect, it } from 'vitest';
import { compilePosixRegex } from '../src/posix-regex.ts';

function match(pattern: string, text: string): readonly (string | undefined)[] | undefined {
  const regex = compilePosixRegex(pattern);
  if (!regex.ok) throw new Error(regex.error);
  return regex.value.match(text);
}

describe('a POSIX extended regular expression', () => {
  it.each([
    ['^web-([[:digit:]]+)$', 'web-12', ['web-12', '12']],
    ['a|ab|abc', 'xabcd', ['abc']],
    ['(a)|(b)', 'b', ['b', undefined, 'b']],
    ['^a{,2}b', 'aab', ['aab']],
    ['^(ab)+?c', 'c', ['c', undefined]],
    ['^a**$', 'aaa', ['aaa']],
    ['[]a]+', 'x]a', [']a']],
    ['[^]a]+', ']axy', ['xy']],
    ['[a-c-]+', 'xa-cd', ['a-c']],
    ['[a\\-z]+', 'b-az', ['-az']],
    ['[[=a=][.-.]]+', 'ba-', ['a-']],
    ['[[]', 'a[', ['[']],
    ['a)', 'a)', ['a)']],
    ['\\d', '1d', ['d']],
    ['\\<db\\>', 'my-db-1', ['db']],
    ['\\w+\\.\\w+', 'n1.example', ['n1.example']],
    ['^(?:a|b)(c)', 'bc', ['bc', 'c']],
    ['^(?!db)', 'web', ['']],
    ['^(?!db|mail)(.*)', 'db1', undefined],
    ['^((?!test|old).)*$', 'web', ['web', 'b']],
    ['(?<=-)[[:digit:]]+', 'web-12', ['12']],
    ['(a)\\1', 'baa', ['aa', 'a']],
    ['(|a)b', 'ab', ['ab', 'a']],
    ['Web', 'web', undefined],
  ])('%s matches %s as %j', (pattern, text, expected) => {
    expect(match(pattern, text)).toEqual(expected);
  });

  it('does not backtrack on nested repetition', () => {
    expect(match('^([a-z]+-?)+-ip$', 'a'.repeat(5000))).toBeUndefined();
  });

  it('reads \\d as a digit if that option is set', () => {
    const regex = compilePosixRegex('^n\\d[\\d]$', { hasDigitEscapes: true });
    expect(regex.ok && regex.value.match('n12')).toEqual(['n12']);
  });

  it.each([
    ['*-ip', 'nothing to repeat'],
    ['(a', '"(" is not closed'],
    ['[a', '"[" is not closed'],
    ['a\\', 'ends with a backslash'],
    ['^(?!db)(a+)+$', 'too many repetitions'],
    ['(?=a).*.*.*.*b', 'too many repetitions'],
    ['(a|aa)*\\1b', 'too many repetitions'],
    ['^(?!db', 'unterminated group'],
    ['(?i)a', 'flags'],
    ['[z-a]', 'invalid character class range'],
    ['[[:digits:]]', 'invalid character class range'],
    ['(a{1000}){1000}', 'invalid repeat count'],
  ])('%s is rejected: %s', (pattern, reason) => {
    expect(compilePosixRegex(pattern)).toEqual({ ok: false, error: expect.stringContaining(reason) });
  });
});
