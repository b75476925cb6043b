import { emptyConfiguration, plainIds } from '@systole/cib';
import { expect, test } from 'vitest';
import { diffItems } from '../src/decision/diff.ts';
import { cleanUp, manage, switchOn } from '../../language/src/edits/remedies.ts';
import { fromConfiguration } from '../../language/src/model/items.ts';
import { configured } from './support.ts';

test('a diff marks a changed password without showing it', () => {
  const withPassword = (value: string) =>
    fromConfiguration({ ...emptyConfiguration, options: [{ id: 'o', pairs: [{ name: 'db_pass', value }] }] });
  const lines = diffItems(withPassword('a b'), withPassword('c')).trimEnd().split('\n');
  expect(lines.filter((line) => line.includes('db_pass')).map((line) => line.replace(/ .*db_pass/, ''))).toEqual([
    '-=******',
    '+=******NEW',
  ]);
});

test('a diff says which secrets are kept, and which are replaced', () => {
  const items = (parameters: string) => fromConfiguration(configured(`primitive db Dummy params ${parameters}`));
  const before = items('passwd=postgres token=one environment="A=1 B=2" user=postgres');
  expect(diffItems(before, items('passwd=postgres token=postgres environment="A=1 B=1" user=postgres'))).toMatch(
    /\+\s+params passwd=\*{6} token=\*{6}NEW environment="A=\*{6} B=\*{6}NEW" user=postgres\n/,
  );
});

test('suggested commands quote names for the shell', () => {
  expect([manage('b$(id)'), switchOn('a;id'), cleanUp(plainIds, 'web', 'a b')].map(({ command }) => command)).toEqual([
    `systole resource manage 'b$(id)'`,
    `systole node power on 'a;id'`,
    `systole resource cleanup web 'a b'`,
  ]);
});
