import { describe, expect, test } from 'vitest';
import { refuseRepeatedOptions } from '../../src/shell/command-options.ts';
import { UsageError } from '../../src/shell/failure.ts';
import { readOptions } from '../../src/shell/options.ts';

describe('options', () => {
  test('may appear anywhere among the arguments', () => {
    const { options, words } = readOptions([
      '--wait=30',
      'node',
      '--socket',
      '/s',
      'standby',
      '-F',
      'n1',
      '--format=json',
    ]);
    expect(words).toEqual(['node', 'standby', 'n1']);
    expect(options).toMatchObject({ waitMs: 30_000, socket: '/s', isForced: true, format: 'json' });
  });

  test("include crmsh's options for shadow copies and colour", () => {
    const { options, words } = readOptions(['-c', 'trial', '-D', 'plain', 'configure', 'show']);
    expect(words).toEqual(['configure', 'show']);
    expect(options).toMatchObject({ cib: 'trial', display: 'plain' });
    expect(() => readOptions(['-D', 'red'])).toThrow('--display must be plain or color');
  });

  test('cause a usage error if a required value is missing', () => {
    expect(() => readOptions(['--socket'])).toThrow(UsageError);
    expect(() => readOptions(['--wait=soon'])).toThrow(UsageError);
    expect(() => readOptions(['--format', 'html'])).toThrow(UsageError);
  });
});

test('an option that takes one value is refused with two different values', () => {
  const table = [
    ['--check URL', ''],
    ['--env PAIR', '', 'repeatable'],
    ['--stateless', ''],
  ] as const;
  const check = (line: string) => () => refuseRepeatedOptions(line.split(' '), table);
  expect(check('web --check a --check=b --unknown')).toThrow('--check takes one value, but is given 2 times');
  expect(check('web --check a --check=a --env A=1 --env B=2 --stateless --stateless -inf: n1')).not.toThrow();
  expect(() => readOptions(['-c', 'a', '--cib', 'b'])).toThrow('--cib takes one value');
});
