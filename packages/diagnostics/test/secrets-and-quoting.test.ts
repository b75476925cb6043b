import { emptyConfiguration, withoutSecrets } from '@systole/cib';
import { expect, test } from 'vitest';
import { diffItems } from '../src/decision/diff.ts';
import { cleanUp, manage, switchOn } from '../../language/src/edits/remedies.ts';
import { fromConfiguration } from '../../language/src/model/items.ts';

test('a diff marks a changed password without showing it', () => {
  const withPassword = (value: string) =>
    fromConfiguration({ ...emptyConfiguration, options: [{ id: 'o', pairs: [{ name: 'db_pass', value }] }] });
  const lines = diffItems(withPassword('a b'), withPassword('c')).trimEnd().split('\n');
  expect(lines.filter((line) => line.includes('db_pass')).map((line) => line.replace(/ .*db_pass/, ''))).toEqual([
    '-=******',
    '+=******',
  ]);
});

test('a password that contains a space is fully redacted from a command', () => {
  expect(withoutSecrets('params passwd=two Zebra4 op monitor', ['two Zebra4'])).toBe('params passwd=****** op monitor');
});

test('suggested commands quote names for the shell', () => {
  expect([manage('b$(id)'), switchOn('a;id'), cleanUp('web', 'a b')].map(({ command }) => command)).toEqual([
    `systole resource manage 'b$(id)'`,
    `systole node power on 'a;id'`,
    `systole resource cleanup web 'a b'`,
  ]);
});
