import { describe, expect, test } from 'vitest';
import { repeatedOptions } from '../../src/shell/command-options.ts';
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

test('an option that takes one value warns when it is repeated, and the last value is used', () => {
  const table = [
    ['--check URL', ''],
    ['--env PAIR', '', 'repeatable'],
    ['--stateless', ''],
  ] as const;
  const warnings = (line: string) => repeatedOptions(line.split(' '), table);
  expect(warnings('web --check a --check=b --unknown')).toEqual([
    'warning: --check takes one value, but is given 2 times; the last value is used',
  ]);
  expect(warnings('web --check a --env A=1 --env B=2 --stateless --stateless -inf: n1')).toEqual([]);
  expect(readOptions(['-c', 'a', '--cib', 'b'])).toMatchObject({
    options: { cib: 'b' },
    warnings: [expect.stringContaining('--cib takes one value')],
  });
});
