import { expect, test } from 'vitest';
import { absolutePaths } from '../src/options/value-types.ts';

test.for([
  [' /etc/a  /etc/b/,/etc/c, /etc/d\n/etc/e', ['/etc/a', '/etc/b', '/etc/c', '/etc/d', '/etc/e']],
  ['/srv/My Shop/app.conf /etc/two  words', ['/srv/My Shop/app.conf', '/etc/two  words']],
] as const)('%j is a list of paths', ([text, value]) => {
  expect(absolutePaths.parse(text)).toEqual({ value });
});

test.for(['etc/a /etc/b', '/etc/a,b', '/etc/*.conf'])('%j is not a list of paths', (text) => {
  expect(absolutePaths.parse(text).problem?.level).toBe('error');
});
