import { expect, test } from 'vitest';
import { table } from '../../src/render/table.ts';

test('a table that is too wide continues its widest cells on further lines, and splits no word', () => {
  const rows = [
    ['web', '10.0.0.100, fd00::100 on n1', 'n1, n2'],
    ['db', '-', 'n3'],
  ];
  expect(table(rows, '', 30).split('\n')).toEqual([
    'web  10.0.0.100,      n1, n2',
    '     fd00::100 on n1',
    'db   -                n3',
  ]);
  expect(table([['unbreakable', 'words']], '', 5)).toBe('unbreakable  words');
});
