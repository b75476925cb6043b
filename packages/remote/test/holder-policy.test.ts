import { instant } from '@systole/kernel';
import { expect, test } from 'vitest';
import { HolderPolicy } from '../src/holder-policy.ts';
import { compareTerms } from '../src/protocol.ts';

const hello = (by: string, term: string, previous?: string) =>
  ({ type: 'hello', protocol: 1, node: 'r1', by, term, ...(previous === undefined ? {} : { previous }) }) as const;
const at = (ms: number) => instant(100_000 + ms);

test('terms are compared numerically, not as strings', () => {
  expect(['10.2', '9.30', '9.4'].toSorted(compareTerms)).toEqual(['9.4', '9.30', '10.2']);
});

test('a node without a previous holder accepts the first member', () => {
  expect(new HolderPolicy(undefined).judge(hello('n1', '1.1'), at(0))).toBe('new');
});

test("a higher term displaces a live holder only if it names that holder's term", () => {
  const obedience = new HolderPolicy(undefined);
  obedience.obey({ by: 'n1', term: '4.10' }, at(0));

  expect(obedience.judge(hello('n2', '5.1', '4.10'), at(100))).toBe('new');
  expect(obedience.judge(hello('n2', '5.1', '3.7'), at(100))).toBe('refused');
  expect(obedience.judge(hello('n2', '5.1'), at(4999))).toBe('refused');
  expect(obedience.judge(hello('n2', '5.1'), at(5000))).toBe('new');
});

test('an older term is rejected, however long the holder has been silent', () => {
  const obedience = new HolderPolicy({ by: 'n1', term: '4.10' });

  expect(obedience.judge(hello('n2', '4.9', '4.10'), at(1_000_000))).toBe('refused');
  expect(obedience.judge(hello('n2', '4.10'), at(1_000_000))).toBe('refused');
  expect(obedience.judge(hello('n1', '4.10'), at(0))).toBe('again');
});
